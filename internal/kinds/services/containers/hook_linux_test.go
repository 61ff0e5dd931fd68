package containers

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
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

func TestContainersInheritARaisedOOMScore(t *testing.T) {
	t.Parallel()
	const config = `{"process":{"cwd":"/","oomScoreAdj":0}}`
	for name, tc := range map[string]struct{ score, want string }{
		"the unit of a service":  {"500\n", `{"process":{"cwd":"/","oomScoreAdj":500}}`},
		"a command of the agent": {"-500\n", config},
		"another unit":           {"0\n", config},
	} {
		root := fstest.MapFS{"proc/self/oom_score_adj": {Data: []byte(tc.score)}}
		if got, err := withOOMScore([]byte(config), root); err != nil || string(got) != tc.want {
			t.Errorf("%s: got %s, %v", name, got, err)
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
