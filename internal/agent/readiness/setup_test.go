package readiness

import (
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"devctl/api"
)

var database = api.Assignment{
	Unit:     "app-db-1.service",
	Service:  "db",
	Instance: &api.Instance{Setup: &api.Setup{Volumes: []string{"db"}, Servers: []string{"postgres", "clickhouse-server"}}},
}

func TestWhenADatabaseIsSetUp(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		programs  string
		listeners []Listener
		lasted    time.Duration
		busy      bool
	}{
		"its script begins":      {programs: "bash chown", busy: true},
		"it loads a dump":        {programs: "bash postgres psql", lasted: 9 * time.Hour, busy: true},
		"the same on loopback":   {programs: "bash clickhouse-serv", listeners: listenOn("127.0.0.1:9000"), lasted: time.Hour, busy: true},
		"the same with an init":  {programs: "podman-init bash postgres", lasted: time.Hour, busy: true},
		"it only has a socket":   {programs: "postgres postgres"},
		"a socket and an init":   {programs: "podman-init postgres"},
		"a wrapper stays":        {programs: "sh postgres", listeners: listenOn("0.0.0.0:5432")},
		"it never runs a server": {programs: "sh sleep", lasted: time.Minute},
	} {
		w := New(&container{Crashes: Crashes(t.TempDir()), programs: strings.Fields(tc.programs), listeners: tc.listeners})
		w.Judge(t.Context(), database, running, noon, noon)
		if got := w.Judge(t.Context(), database, running, noon, noon.Add(tc.lasted)).Setup; got.Busy != tc.busy {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestOnlyACrashThatLeavesFilesIsReported(t *testing.T) {
	t.Parallel()
	node := &container{Crashes: Crashes(t.TempDir()), programs: []string{"postgres"}, output: []string{"ERROR: syntax error"}}
	w := New(node)
	crash := func(invocation string) {
		if err := node.Add(database.Unit, Attempt{Invocation: invocation, Ended: noon}, "exited with code 1"); err != nil {
			t.Fatal(err)
		}
	}
	look := func() api.SetupStatus {
		return w.Judge(t.Context(), database, running, noon, noon.Add(time.Second)).Setup
	}

	crash("first")
	if got := look(); got != (api.SetupStatus{}) {
		t.Errorf("with an empty volume: %+v", got)
	}

	node.filled = true
	if got := look(); got != (api.SetupStatus{Started: noon}) {
		t.Errorf("when the next container fills it: %+v", got)
	}

	crash("second")
	if got := look(); got.Crash != "ERROR: syntax error\ndb exited with code 1" {
		t.Errorf("after that one has crashed: %+v", got)
	}
}

func TestProgramsOfRealProcesses(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/proc/self/status"); err != nil {
		t.Skip("only Linux has /proc")
	}
	sleep := exec.CommandContext(t.Context(), "sleep", "infinity")
	if err := sleep.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sleep.Wait() })

	if got := programsOf([]string{"/proc/" + strconv.Itoa(sleep.Process.Pid), "/proc/0"}); !slices.Equal(got, []string{"sleep"}) {
		t.Errorf("got %q", got)
	}
}
