package statuscmd_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
)

// busyWorld has nodes whose counters advance by a second with each reading. fail can refuse a reading.
func busyWorld(t *testing.T, fail func(reading int) error) *clitest.World {
	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{{
		Nodes:   []api.NodeStatus{{Name: "main-1", Units: []api.UnitStatus{{Name: "etcd.service"}}}, {Name: "worker-1"}, {Name: "worker-2"}},
		Missing: []api.NodeStatus{{Name: "data-1"}},
	}}
	reading := 0
	w.Cluster.OnUsage = func() (map[string]api.NodeUsage, error) {
		reading++
		uptime := time.Duration(reading) * time.Second
		use := func(percent time.Duration, mib int64) api.Usage {
			return api.Usage{CPU: uptime * percent / 100, Memory: mib << 20}
		}
		restarted := api.Usage{CPU: time.Hour - uptime, Memory: 900 << 20}
		return map[string]api.NodeUsage{
			"main-1": {Usage: use(25, 200), Uptime: uptime, Processors: 2, Units: map[string]api.Usage{
				"etcd.service": use(5, 60), "dbus.service": use(1, 1),
			}},
			"worker-1": {
				Usage: use(150, 1536), Uptime: uptime, Processors: 4, MemorySize: 4 << 30,
				Disks: []api.DiskUsage{{Name: "system", Used: 3 << 30, Size: 20 << 30}},
				Units: map[string]api.Usage{"app-web-1.service": use(125, 30), "app-db-1.service": restarted},
			},
		}, fail(reading)
	}
	return w
}

func TestTopOnce(t *testing.T) {
	t.Parallel()
	world := func() *clitest.World { return busyWorld(t, func(int) error { return nil }) }
	clitest.Golden(t, "top/cpu.txt", world().Run("top").Want(t, 0).Out)
	clitest.Golden(t, "top/memory.txt", world().Terminal().Run("top", "--once", "--sort", "memory").Want(t, 0).Out)
	clitest.Golden(t, "top/name.json", world().Terminal().Run("top", "-o", "json", "--sort", "name").Want(t, 0).Out)
	world().Run("top", "--sort", "size").Want(t, cmdutil.ExitUsage, "use one of cpu, memory, name")
}

func TestTopKeepsTheLastAnswerOnATerminal(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	w := busyWorld(t, func(reading int) error {
		switch reading {
		case 3:
			return errors.New("no quorum")
		case 5:
			cancel()
		}
		return nil
	})
	frames := strings.Split(w.Terminal().RunContext(ctx, "top").Want(t, 0).Out, "\x1b[H")[1:]
	if len(frames) != 4 {
		t.Fatalf("the frames are %q", frames)
	}
	for i, frame := range frames {
		if strings.Contains(frame, "125.0%") != (i > 0) || strings.Contains(frame, "no answer: no quorum") != (i == 2) {
			t.Errorf("frame %d:\n%s", i, frame)
		}
	}
}
