package containers

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"devctl/internal/network/mesh"
)

func TestProgramsSeeTheLimitsOfTheirUnit(t *testing.T) {
	t.Parallel()
	const unit, slice = "app-web-1.service", "/app.slice/app-web.slice/"
	const config = `{"linux":{"resources":{"pids":{"limit":18446744073709551615}}}}`
	const both = `{"linux":{"resources":{"cpu":{"period":100000,"quota":150000},"memory":{"limit":167772160},` +
		`"pids":{"limit":18446744073709551615}}}}`
	for name, tc := range map[string]struct{ cgroup, memory, cpu, want string }{
		"in the unit":       {"0::" + slice + unit, "167772160", "150000 100000", both},
		"below the unit":    {"0::" + slice + unit + "/runtime", "167772160", "150000 100000", both},
		"without limits":    {"0::" + slice + unit, "max", "max 100000", config},
		"a single command":  {"0::/system.slice/run-1.scope", "167772160", "150000 100000", config},
		"cgroups version 1": {"4:memory:" + slice + unit + "\n0::" + slice + unit, "167772160", "150000 100000", config},
	} {
		root := fstest.MapFS{
			"proc/self/cgroup": {Data: []byte(tc.cgroup + "\n")},
			"sys/fs/cgroup" + slice + unit + "/memory.max": {Data: []byte(tc.memory + "\n")},
			"sys/fs/cgroup" + slice + unit + "/cpu.max":    {Data: []byte(tc.cpu + "\n")},
		}
		if got, err := withLimits([]byte(config), limitsOf(root, unit)); err != nil || string(got) != tc.want {
			t.Errorf("%s: got %s, %v", name, got, err)
		}
	}
}

func TestTheKernelPicksServicesFirst(t *testing.T) {
	t.Parallel()
	const config, first = `{"process":{"cwd":"/","oomScoreAdj":0}}`, `{"process":{"cwd":"/","oomScoreAdj":1000}}`
	for container, want := range map[string]string{
		"app-web-1": first, "app-web-1-3fa92b": first, "app-migrate_run-17": first, "app-web-1_once-7": first,
		"app-shop_postgres-1": config, "app-cache_redis-2": config, "redis-1": config, "haproxy": config,
	} {
		_, ofService := mesh.UnitOf([]string{"podman", "run", "--name=" + container})
		if got, err := withOOMScore([]byte(config), ofService); err != nil || string(got) != want {
			t.Errorf("%s: got %s, %v", container, got, err)
		}
	}
}

func TestWorkingDirStaysInTheContainer(t *testing.T) {
	t.Parallel()
	root, outside := t.TempDir(), t.TempDir()
	if err := os.MkdirAll(filepath.Join(root, outside), 0o755); err != nil {
		t.Fatal(err)
	}
	for link, target := range map[string]string{"absolute": outside, "up": "../../../.."} {
		if err := os.Symlink(target, filepath.Join(root, link)); err != nil {
			t.Fatal(err)
		}
	}
	for dir, want := range map[string]string{
		"/": "/", "/srv/my site/": "/srv/my site", "/absolute/app": outside + "/app", "/up/a": "/a", "/../b": "/b",
	} {
		err := createWorkingDir(fmt.Appendf(nil, `{"root": {"path": %q}, "process": {"cwd": %q}}`, root, dir))
		if _, missing := os.Stat(filepath.Join(root, want)); err != nil || missing != nil {
			t.Errorf("%s: %v, %v", dir, err, missing)
		}
	}
	if created, _ := os.ReadDir(outside); len(created) > 0 {
		t.Errorf("it has created %v outside", created)
	}
}
