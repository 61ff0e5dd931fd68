package logshipping

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/observability/logshipping/sender"
	"devctl/units"
)

func shipping(url string) api.Target {
	return api.Target{Deployment: api.Deployment{
		Stack:    "prod",
		Settings: map[string]json.RawMessage{Setting: []byte("true"), SettingURL: fmt.Appendf(nil, "%q", url)},
		Nodes: []api.Identity{
			{Name: "main-1", Role: api.RoleMain}, {Name: "worker-1", Role: api.RoleWorker}, {Name: "worker-2", Role: api.RoleWorker},
		},
	}}
}

func TestSenders(t *testing.T) {
	t.Parallel()
	d := shipping(exampleURL)
	if diff := cmp.Diff(senders(d, nil), senders(shipping("https://other.example/v1/logs"), nil)); diff != "" {
		t.Errorf("another receiver changes the units:\n%s", diff)
	}

	d.Apps.Names = []string{"wiki"}
	d.Environments = []api.Environment{{Name: "pr7", Services: []api.Service{{Name: "pr7-web", Aliases: []string{"web", "www"}}}}}
	var labels []string
	for _, u := range senders(d, nil) {
		labels = append(labels, u.Files[0].Content)
	}
	want := []string{
		`{"stack":"prod","node":"main-1"}`,
		`{"stack":"prod","node":"worker-1","apps":["wiki"],"previews":{"pr7-web":{"environment":"pr7","service":"web"}}}`,
		`{"stack":"prod","node":"worker-2","apps":["wiki"],"previews":{"pr7-web":{"environment":"pr7","service":"web"}}}`,
	}
	if diff := cmp.Diff(want, labels); diff != "" {
		t.Errorf("labels (-want +got):\n%s", diff)
	}

	d.Settings = nil
	if all := senders(d, nil); len(all) > 0 {
		t.Errorf("a stack without the setting runs %v", all)
	}
}

func TestLeavingNodeKeepsItsSender(t *testing.T) {
	t.Parallel()
	d := shipping(exampleURL)
	d.Nodes = nil
	d.Releases = map[string]string{"shuts-down": version.Version}
	current := []api.Assignment{
		{Node: "shuts-down", Unit: units.LogSenderName}, {Node: "shuts-down", Unit: "app-web-1.service"},
		{Node: "gone", Unit: units.LogSenderName},
	}
	if diff := cmp.Diff([]kind.Unit{{Assignment: current[0]}}, senders(d, current)); diff != "" {
		t.Errorf("units (-want +got):\n%s", diff)
	}
}

// TestNotes follows the state of senders through the heartbeats of their nodes to the status.
func TestNotes(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	refused := sender.State{Waiting: ago(12 * time.Minute), Problem: "logs.example responds 401\nUnauthorized"}
	gap := api.LogGap{Lines: 5000, From: ago(2 * time.Hour), Until: ago(time.Hour), Reason: "deleted", Noticed: ago(time.Hour)}
	oldGap := api.LogGap{Lines: 1, Noticed: ago(25 * time.Hour)}

	for name, c := range map[string]struct {
		senders []sender.State
		stopped bool
		want    []string
		stuck   bool
	}{
		"up to date": {senders: []sender.State{{Position: sender.Position{Time: ago(time.Hour)}, Gap: oldGap}}},
		"a hiccup":   {senders: []sender.State{{Waiting: ago(time.Second), Problem: "timeout"}}},
		"catching up": {senders: []sender.State{{Waiting: ago(time.Hour)}},
			want: []string{"the logs of worker-1 are 1h0m0s behind: the sender is catching up"}},
		"wrong token": {senders: []sender.State{refused, refused, refused, refused, refused}, stuck: true,
			want: []string{"5 nodes (worker-1, worker-2, worker-3 and 2 more), for example: " +
				"the logs of worker-1 are 12m0s behind: logs.example responds 401 Unauthorized"}},
		"no sender": {senders: []sender.State{{Position: sender.Position{Time: ago(time.Minute)}}}, stopped: true,
			want: []string{"the logs of worker-1 are 1m0s behind: the sender does not run"}},
		"a gap": {senders: []sender.State{{Gap: gap}}, want: []string{
			"5000 of the log lines that worker-1 wrote from 2027-01-04 10:00:00 to 2027-01-04 11:00:00 UTC did not reach the receiver: deleted",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			running := []api.UnitStatus{{Name: units.LogSenderName, Active: "active"}}
			if c.stopped {
				running = nil
			}

			var s kind.State
			for i, state := range c.senders {
				n := api.NodeRecord{Identity: api.Identity{Name: fmt.Sprint("worker-", i+1)}, Logs: summarize(state, running, now)}
				correct(&n, []api.Assignment{{Node: n.Name, Unit: units.LogSenderName}})
				s.Nodes = append(s.Nodes, n)
			}

			if diff := cmp.Diff(c.want, notes(s).Grouped().Sentences()); diff != "" {
				t.Errorf("notes (-want +got):\n%s", diff)
			}
			if got := Stuck(s.Nodes[0]); got != c.stuck {
				t.Errorf("stuck: %v", got)
			}
		})
	}
}
