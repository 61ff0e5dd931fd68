package alarmcmd_test

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
)

func TestCommands(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	expect := func(args string, code int, want string) {
		t.Helper()
		r := w.Run(strings.Fields("alarms " + args)...)
		if r.Want(t, code); !strings.Contains(r.Out+r.Err, want) {
			t.Errorf("%s: got %+v, want %q", args, r, want)
		}
	}
	expect("", 1, "add a receiver")
	w.Cluster.AlarmList = api.Alarms{Enabled: true, Problem: "no Alertmanager responds"}
	expect("", 1, "no Alertmanager responds")
	expect("test", 1, "Waiting for Alertmanager")
	w.Cluster.AlarmList = api.Alarms{Enabled: true}
	expect("", 0, "No alarm is firing.")
	expect("test", 0, "no receiver")

	w.Cluster.AlarmList = api.Alarms{Enabled: true, Receivers: []string{"mail"}, Grown: map[string]int{"web": 3},
		Firing: []api.Alarm{{Name: "NodeDown", Summary: "data-1 went down", Since: clitest.Time}}}
	expect("", 0, "data-1 went down")
	expect("-o json", 0, `"web": 3`)
	for _, c := range []struct {
		accepted, failed, code int
		want                   string
	}{
		{4, 0, 0, "gone@example.com: accepted"},
		{4, 2, 0, "gone@example.com: accepted"},
		{3, 2, 1, "gone@example.com: refused, or cannot be reached\nops@example.com: accepted"},
		{3, 0, 1, "gone@example.com: no result"},
		{0, 0, 1, "has not reached gone@example.com"},
	} {
		w.Cluster.AlarmList.Deliveries = []api.Delivery{{Receiver: "ops@example.com"}, {Receiver: "gone@example.com", Accepted: 3}}
		w.Cluster.AfterTest = []api.Delivery{
			{Receiver: "ops@example.com", Accepted: 1}, {Receiver: "gone@example.com", Accepted: c.accepted, Failed: c.failed},
		}
		expect("test", c.code, c.want)
	}
	w.Cluster.AlarmList.Recent = []api.PastAlarm{{Alarm: api.Alarm{Name: "TaskFailed", Summary: "task nightly failed"}, Until: clitest.Time}}
	expect("", 0, "task nightly failed")
	expect("silense", 2, `"silence"`)
	expect("silence", 2, "NAME")
	expect("silence NodeDown data-1", 2, "must be like node=worker-1")
	expect("silence NodeDown node=a node=b", 2, "given twice")
	expect("silence NodeDown --for -1h", 2, "--for")
	expect("silence NodeDown node=data-1 --comment repair", 0, "NodeDown node=data-1 is silenced until")
	expect("", 0, "repair")
	expect("unsilence NodeDown node=data-2", 1, "is not silenced")
	expect("unsilence NodeDown", 0, "NodeDown node=data-1 is no longer silenced")
	expect("shrink web", 0, "web returns")
	if left := w.Cluster.AlarmList; len(left.Silences)+len(left.Grown) > 0 {
		t.Errorf("the controllers still have %+v", left)
	}
}
