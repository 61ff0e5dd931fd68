package daemon

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/units"
)

// TestRestartDelays lists the failures after which systemd has to reload, with the settings that it then reads.
func TestRestartDelays(t *testing.T) {
	t.Parallel()
	const web, redis, steps = "app-web-1.service", "redis-1.service", " RestartSteps=5 RestartMaxDelaySec=30s"
	loop := slices.Repeat([]time.Duration{time.Second}, 20)
	for name, tc := range map[string]struct {
		failure
		runs []time.Duration
		want map[int]string
	}{
		"a server never starts":  {failure{unit: redis}, loop, map[int]string{1: "RestartSec=1s", 4: "RestartSec=8s", 7: "RestartSec=30s"}},
		"a service never starts": {failure{unit: web}, loop, map[int]string{0: "RestartSec=2s", 4: "RestartSec=8s", 7: "RestartSec=30s"}},
		"systemd has steps":      {failure{unit: web, hasSteps: true}, loop, map[int]string{0: "RestartSec=2s" + steps}},
		"a slow machine": {
			failure{unit: web, hasSteps: true}, slices.Repeat([]time.Duration{8 * time.Second, 12 * time.Second}, 20),
			map[int]string{0: "RestartSec=2s" + steps},
		},
		"rare crashes": {failure{unit: web, hasSteps: true}, []time.Duration{time.Hour, steady, time.Hour}, map[int]string{}},
		"a loop after rare crashes begins with short delays": {
			failure{unit: web, hasSteps: true, restarts: 40}, loop,
			map[int]string{0: "RestartSec=2s", 3: "RestartSec=8s", 6: "RestartSec=30s"},
		},
		"a service exits with 0 at once": {
			failure{unit: web, exited: true}, loop, map[int]string{0: "RestartSec=2s", 4: "RestartSec=8s", 7: "RestartSec=30s"},
		},
		"a worker exits with 0 after its jobs": {
			failure{unit: web, exited: true}, []time.Duration{0, 0, steady, steady}, map[int]string{0: "RestartSec=2s", 2: ""},
		},
		"it recovers": {failure{unit: redis}, []time.Duration{0, 0, recovered}, map[int]string{1: "RestartSec=1s", 2: ""}},
		"a task":      {failure{unit: units.RunName("tidy", "7"), limited: true}, []time.Duration{time.Hour}, map[int]string{0: "RestartSec=2s"}},
	} {
		dir, f, got := t.TempDir(), tc.failure, map[int]string{}
		for at, ran := range tc.runs {
			f.ran = ran
			changed, err := planRestart(dir, f)
			if err != nil {
				t.Fatal(err)
			}
			if changed {
				text, _ := os.ReadFile(filepath.Join(dir, "restart.conf"))
				_, settings, _ := strings.Cut(string(text), "[Service]")
				got[at] = strings.Join(strings.Fields(settings), " ")
			}
			f.restarts++
		}
		if diff := cmp.Diff(tc.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestForgetDelays(t *testing.T) {
	t.Parallel()
	dropIns, unitDir := t.TempDir(), t.TempDir()
	stays := map[string]bool{"app-web-1.service.d": true, "app-tick-7.service.d": false, "sshd.service.d": true}
	for dir := range stays {
		if _, err := setRestart(filepath.Join(dropIns, dir), "RestartSec=1s\n"); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(unitDir, "app-web-1.service"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	forgetDelays(dropIns, unitDir)
	for dir, want := range stays {
		if _, err := os.Stat(filepath.Join(dropIns, dir)); (err == nil) != want {
			t.Errorf("%s must stay: %v, got %v", dir, want, err)
		}
	}
}
