package engine_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/internal/base/lists"
	"devctl/internal/clouds"
	"devctl/test/size"
)

func TestCopiesInAFolderArePruned(t *testing.T) {
	size.Long(t, "it runs the engine several times")
	t.Parallel()
	b := newKMSBench(t)
	dir := filepath.Join(b.options.Home, "state")

	write := func(name string) error {
		file := filepath.Join(dir, name)
		return errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte("{}"), 0o600))
	}
	list := func() []string {
		names, _ := fs.Glob(os.DirFS(dir), ".pulumi/*/test/*/*") // the pattern is valid
		return names
	}
	checkPruning(t, b, write, list)
}

func TestCopiesInABucketArePruned(t *testing.T) {
	size.Long(t, "it runs the engine several times")
	s3 := newBucket(t)
	b := newKMSBench(t)
	b.options.Backend = s3.url
	b.options.Bucket = clouds.StateBucket{}

	write := func(name string) error {
		_, err := s3.PutObject("states", "team/"+name, nil, strings.NewReader("{}"), 2, nil)
		return err
	}
	list := func() []string {
		return lists.Map(s3.keys(t), func(key string) string { return strings.TrimPrefix(key, "team/") })
	}
	checkPruning(t, b, write, list)
}

// checkPruning gives the stack alpha the copies of 30 earlier runs. write and list take paths in the backend.
func checkPruning(t *testing.T, b *bench, write func(name string) error, list func() []string) {
	const (
		history = ".pulumi/history/test/alpha/alpha-17000000000000000"
		backups = ".pulumi/backups/test/alpha/alpha.17000000000000000"
	)
	others := []string{".pulumi/backups/test/alpha/mine.json", ".pulumi/backups/test/alpha-2/alpha-2.1600000000000000000.json"}
	names := slices.Clone(others)
	for i := range 30 {
		n := fmt.Sprintf("%02d", i)
		names = append(names, history+n+".history.json", history+n+".checkpoint.json", backups+n+".json")
	}
	run(t, b.open(t, declare(thingNamed("a"))).Up)
	for _, name := range names {
		if err := write(name); err != nil {
			t.Fatal(err)
		}
	}
	count := func(prefix string) int {
		return lists.Count(list(), func(name string) bool { return strings.HasPrefix(name, prefix) })
	}

	if _, err := b.open(t, func(*pulumi.Context) error { return errors.New("broken") }).Up(t.Context(), nil); err == nil {
		t.Fatal("the broken program has passed")
	}
	want(t, "files that a failure has deleted", len(lists.Without(names, list())), 0)

	// The three real runs count too.
	s := b.open(t, declare(thingNamed("a")))
	run(t, s.Up)
	want(t, "files in the history", count(".pulumi/history/test/alpha/"), 2*20)
	want(t, "old files in the history", []int{count(history + "12"), count(history + "13")}, []int{0, 2})
	want(t, "backups", count(".pulumi/backups/test/alpha/alpha."), 20)
	want(t, "old backups", []int{count(backups + "09"), count(backups + "10")}, []int{0, 1})

	run(t, s.Destroy)
	if err := s.Remove(t.Context()); err != nil {
		t.Fatal(err)
	}
	want(t, "copies of a removed stack", count(".pulumi/history/")+count(".pulumi/backups/test/alpha/alpha."), 0)
	want(t, "other files", count(others[0])+count(others[1]), 2)
}
