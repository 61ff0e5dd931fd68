package e2e

import (
	_ "embed" // the commit to upgrade from
	"maps"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

//go:embed testdata/upgrade-from
var upgradeFrom string

// TestUpgrade creates a stack with an older devctl, and lets this one replace all nodes under load. No request may fail, and
// no shard may pause for more than 2 s.
func TestUpgrade(t *testing.T) {
	if !soaking() {
		t.Skip("it builds an older devctl and needs the whole machine: run `make soak`")
	}
	s := newStack(t, "e2eupgrade", "198.18.64.0/24")
	const endpoint = "http://198.18.64.10"
	s.serve(t, strings.ReplaceAll(drained, "WARM_UP", "UNUSED")) // the old version sends clients to instances that warm up
	old := *s
	old.binary = buildCommit(t, strings.TrimSpace(upgradeFrom))
	old.must(t, "up", "--yes")
	old.must(t, "exec", "keeper", "--", "/app", "note", "kept")
	s.healthy(t, 8)

	// On clouds, this devctl deploys before the main nodes are replaced.
	started := s.started(t)
	s.must(t, "deploy")
	maps.DeleteFunc(started, func(unit, _ string) bool { return !strings.Contains(unit, " redis-") })
	if sameProcesses(t, started, s.started(t)); len(started) == 0 {
		t.Error("no node runs Redis")
	}

	writer := startTraffic(t, "a client of all shards", settingAndGetting(s.client(t), "upgrade-"))
	stop := mixedLoad(t, endpoint)
	s.allowKey(t, "one") // up then also replaces nodes whose programs have not changed
	s.roll(t)
	stop()
	if writer.faultless(t); writer.pause > 2*time.Second {
		t.Errorf("a shard paused for %v", writer.pause)
	}

	waitForPage(t, endpoint+":8082/note", "kept")
	s.unchanged(t)
	old.must(t, "status") // the new controllers accept the older devctl
}

// buildCommit builds a commit of this repository, and returns the path of its devctl.
func buildCommit(t *testing.T, commit string) string {
	t.Helper()
	dir := t.TempDir()
	for _, command := range [][]string{
		{"git", "clone", "--quiet", "--shared", "../..", dir},
		{"git", "-C", dir, "checkout", "--quiet", commit},
		{"make", "-C", dir, "build"},
	} {
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", strings.Join(command, " "), err, out)
		}
	}
	return filepath.Join(dir, "bin", "devctl")
}
