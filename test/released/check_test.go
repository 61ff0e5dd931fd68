package released

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/images"
	"devctl/internal/backup"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/ops/backupcheck"
	"devctl/test/program"
	"devctl/test/size"
)

// savedBackup is the backup in the files of a release.
type savedBackup struct {
	backup.Info
	dir, folder string
}

func eachBackup(t *testing.T, test func(*testing.T, savedBackup)) {
	size.Long(t, "it runs the engines in Docker")
	eachRelease(t, first, func(t *testing.T, dir string) {
		if releaseOf(t) != latest {
			size.Repeat(t, "the latest release has the same test")
		}
		folder := dir + "/home/backups/" + stack
		all, err := backup.Dir(folder).List()
		check(t, err)
		test(t, savedBackup{all[0], dir, folder})
	})
}

// run runs a subcommand of "devctl backup" without a project, and returns its results by their parts.
func (b savedBackup) run(t *testing.T, exit int, args ...string) map[string]backupcheck.Result {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program.Built(t, "devctl"), "backup")
	cmd.Args = append(append(cmd.Args, args...), "--from", b.folder, "-o", "json")
	cmd.Dir, cmd.Env, cmd.Stderr = t.TempDir(), append(os.Environ(), "DEVCTL_HOME="+b.dir+"/home"), t.Output()
	out, err := cmd.Output()
	var report backupcheck.Report
	if json.Unmarshal(out, &report) != nil || cmd.ProcessState.ExitCode() != exit {
		t.Fatalf("%v: %v, want exit code %d:\n%s", args, err, exit, out)
	}
	results := map[string]backupcheck.Result{}
	for _, r := range report.Parts {
		results[r.Part] = r
	}
	return results
}

func TestBackupCheck(t *testing.T) {
	eachBackup(t, func(t *testing.T, b savedBackup) {
		want := map[string]string{"Redis shard 1": "1 key", "Redis shard 3": "1 key", "Redis server cache": "1 key"}
		if b.Secrets != nil { // since 0.2.0
			want["volume data"], want["volume pages"] = "1 file", "1 file"
			want["PostgreSQL server shop"] = "2 databases (postgres, shop)"
		}
		got := b.run(t, 0, "check")
		for part, contents := range want {
			if !strings.HasPrefix(got[part].Contents, contents) {
				t.Errorf("%s: got %+v, want %q", part, got[part], contents)
			}
		}

		files, _ := filepath.Glob(filepath.Join(b.folder, b.Name, "*"))
		pieces, _ := filepath.Glob(filepath.Join(b.folder, backup.LogDir, "*.piece.0"))
		for _, file := range append(files, pieces...) {
			data := read(t, file)
			data[len(data)/2] ^= 1
			check(t, os.WriteFile(file, data, 0o600))
		}
		got = b.run(t, 1, "check")
		for part := range want {
			if !strings.Contains(got[part].Error, "is damaged") {
				t.Errorf("%s with one wrong bit: got %+v", part, got[part])
			}
		}
	})
}

func TestBackupExport(t *testing.T) {
	eachBackup(t, func(t *testing.T, b savedBackup) {
		out := t.TempDir()
		b.run(t, 0, "export", "--to", out)
		prints := func(want, name string, args ...string) {
			t.Helper()
			if got := program.Must(t, name, args...); !strings.Contains(got, want) {
				t.Errorf("%s %v prints %q, want %q", name, args, got, want)
			}
		}
		prints("1 keys read", "redis-check-rdb", out+"/redis-cluster/shard-3.rdb")
		prints("1 keys read", "redis-check-rdb", out+"/redis/cache.rdb")
		if b.Secrets == nil { // before 0.2.0
			return
		}
		prints(api.SecretServiceKey, "cat", out+"/secrets.json")
		prints("kept", "tar", "-xOf", out+"/volumes/data.tar")
		prints("shared", "tar", "-xOf", out+"/volumes/pages.tar")

		wanted := postgreshost.Kind.Spec.Images(api.Deployment{Services: []api.Service{{Postgres: "shop"}}})[0]
		image, err := images.Standalone(images.Extra{Name: wanted.Name, Sources: wanted.Sources}, nil)
		check(t, err)
		const dump = `cp -a /export /tmp/shop && chown -R postgres: /tmp/shop &&
			runuser -u postgres -- sh -c 'pg_ctl -D /tmp/shop start && pg_dump shop'`
		prints("\nkept\n", "docker", "run", "--rm", "--pull=never", "--network=none", "--user=0", "--entrypoint=sh",
			"--volume="+out+"/postgres/shop:/export:ro", image.Ref, "-c", dump)
	})
}
