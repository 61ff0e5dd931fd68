package folders

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/capacity"
)

// sqliteFile returns the first page of a database after some commits.
func sqliteFile(commits byte) []byte {
	page := make([]byte, 4096)
	copy(page, sqliteMagic)
	page[sqliteCounter+3] = commits
	return page
}

func TestFindDatabase(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(file string) error
		want   string
	}{
		"it is only stored": {func(string) error { return nil }, ""},
		"a commit":          {func(file string) error { return os.WriteFile(file, sqliteFile(2), 0o644) }, "site/store"},
		"a write-ahead log": {func(file string) error { return os.WriteFile(file+"-wal", nil, 0o644) }, "site/store"},
		"another file changes": {
			func(file string) error { return os.WriteFile(file+".db", make([]byte, 4096), 0o644) }, "",
		},
		"it is replaced": {func(file string) error {
			if err := os.WriteFile(file+".new", sqliteFile(2), 0o644); err != nil {
				return err
			}
			return os.Rename(file+".new", file)
		}, ""},
	} {
		d := disk(t.TempDir())
		_, err := d.prepare()
		must(t, err)
		file := d.path(top + "/site/store")
		must(t, os.Mkdir(filepath.Dir(file), 0o755))
		must(t, os.WriteFile(file, sqliteFile(1), 0o644))
		before, err := d.findDatabase(nil)
		must(t, err)

		must(t, tc.change(file))
		_, err = d.findDatabase(before)
		must(t, err)
		if got := d.database(); got != tc.want {
			t.Errorf("%s: found %q, want %q", name, got, tc.want)
		}

		must(t, os.Remove(file))
		if got := d.database(); got != "" {
			t.Errorf("%s: it still finds the deleted %q", name, got)
		}
	}
}

func TestDatabaseKeepsItsServicesOnOneNode(t *testing.T) {
	t.Parallel()
	user := []api.Assignment{{Node: "worker-2", Instance: &api.Instance{Folders: []string{"uploads"}}}}
	for name, tc := range map[string]struct {
		writer, reports string
		database        bool
		silent          []string
		want            string // the copies, the nodes of the instances, and whether the folder is lost
	}{
		"no database":         {reports: "A+B B+A", want: "A+ B+ [worker-1 worker-2] false"},
		"a database in use":   {reports: "A+B B+A", database: true, want: "A+ B+ [worker-2 worker-2] false"},
		"its node is silent":  {writer: "worker-2", reports: "A+ .", silent: []string{"worker-2"}, want: "A+ B+? [worker-2 worker-2] false"},
		"its disk is lost":    {writer: "worker-2", reports: "A+C C", want: "A+ C [worker-2 worker-2] true"},
		"it has been deleted": {writer: "worker-2", reports: "A+B B+A", want: "A+ B+ [worker-1 worker-2] false"},
	} {
		d, before, nodes := sharing(2), folder(true, "A+ B+"), reporting(tc.reports)
		d.Services[0].Instances, d.Silent, before.Writer = 2, tc.silent, tc.writer
		if tc.database {
			nodes[0].Folders[0].Database, nodes[1].Folders[0].Database = "app.db", "app.db"
		}
		f, _, _ := round{d: d, current: user, nodes: nodes}.next(before)

		d.Folders = api.Folders{f}
		var placed []string
		for _, i := range capacity.Schedule(d, nil).Instances {
			placed = append(placed, i.Node.Name)
		}
		if got := fmt.Sprint(words(f), " ", placed, lost(f)); got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}
