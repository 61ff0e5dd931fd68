package alarms

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// history makes passes over a stack. Each has only the stored record, as a new leader would.
type history struct {
	t      *testing.T
	d      api.Target
	state  kind.State
	record Record
}

func newHistory(t *testing.T) *history {
	h := &history{t: t, d: monitored()}
	h.state = kind.State{Time: time.Unix(1e9, 0), Deployment: &h.d.Deployment, Target: func() api.Target { return h.d }}
	h.d.Nodes = []api.Identity{{Name: "main-1", Role: api.RoleMain}, {Name: "worker-1", Role: api.RoleWorker}}
	for _, id := range h.d.Nodes {
		h.state.Nodes = append(h.state.Nodes, api.NodeRecord{Identity: id, ID: "old-" + id.Name, Started: h.state.Time})
	}
	h.pass(0, nil)
	h.pass(time.Hour, nil)
	return h
}

// pass returns the events and the resizes.
func (h *history) pass(after time.Duration, heard *hearing) string {
	h.state.Time = h.state.Time.Add(after)
	next, o := h.record.next(h.state, heard)
	text, _ := json.Marshal(next)
	h.record = Record{}
	if err := json.Unmarshal(text, &h.record); err != nil {
		h.t.Fatal(err)
	}
	var lines []string
	for _, e := range o.news {
		lines = append(lines, e.Message)
	}
	for _, step := range o.resizes {
		lines = append(lines, fmt.Sprint(step))
	}
	return strings.Join(lines, "; ")
}

func (h *history) expect(after time.Duration, heard hearing, want string) {
	h.t.Helper()
	if got := h.pass(after, &heard); got != want {
		h.t.Errorf("got %q, want %q", got, want)
	}
}

func TestPlannedWork(t *testing.T) {
	t.Parallel()
	boot := func(h *history, config string) {
		h.state.Nodes = append(h.state.Nodes[:1], api.NodeRecord{Identity: h.d.Nodes[1], Started: h.state.Time, Config: config})
	}
	steps := map[string]func(h *history){
		"shutdown": func(h *history) { h.state.Nodes[1].Leaving = true },
		"gone":     func(h *history) { h.state.Nodes = h.state.Nodes[:1] },
		"boot":     func(h *history) { boot(h, "") },
		"upgrade":  func(h *history) { boot(h, "new") },
		"main":     func(h *history) { h.state.Nodes[0].Started = h.state.Time },
		"drain":    func(h *history) { h.d.Drained = []string{"worker-1"} },
		"turn":     func(h *history) { h.state.HaveTurn = []string{"old-worker-1"} },
		"add":      func(h *history) { h.d.Nodes = append(h.d.Nodes, api.Identity{Name: "data-1"}) },
		"remove":   func(h *history) { h.d.Nodes, h.state.Nodes = h.d.Nodes[:1], h.state.Nodes[:1] },
		"deploy":   func(h *history) { h.d.Services = []api.Service{{Name: "web"}} },
		"setting":  func(h *history) { set(h.d, "devctl:acme.directory", "none") },
		"wait":     func(h *history) { h.state.Time = h.state.Time.Add(patience) },
		"elastic":  func(h *history) { h.d.Workers = &api.ElasticWorkers{Min: 1} },
		"cloud":    func(h *history) { h.d.Endpoint.Platform = "aws" },
		"droplets": func(h *history) { h.d.Endpoint.Platform = "digitalocean" },
		"agent":    func(h *history) { h.state.Nodes[1].Started = h.state.Time },
		"beat":     func(h *history) { h.state.Nodes[1].LastHeartbeat = h.state.Time },
		"successor": func(h *history) {
			h.d.Nodes = append(h.d.Nodes, api.Identity{Name: "worker-2", Role: api.RoleWorker})
			boot(h, "")
		},
	}
	for story, want := range map[string]string{
		"gone wait boot":                 "lost lost calm",
		"boot deploy wait":               "lost lost calm",
		"shutdown gone boot wait":        "planned planned planned calm",
		"shutdown gone wait":             "planned planned lost",
		"shutdown boot gone":             "planned planned lost",
		"drain gone":                     "calm planned",
		"turn gone":                      "calm planned",
		"setting":                        "calm",
		"upgrade main deploy":            "calm calm calm",
		"cloud wait main gone boot wait": "planned calm calm planned planned calm",
		"cloud wait main gone wait":      "planned calm calm planned lost",
		"cloud wait gone":                "planned calm lost",
		"cloud wait main beat gone":      "planned calm calm calm lost",
		"cloud beat agent":               "planned planned lost",
		"droplets beat agent":            "planned planned planned",
		"droplets wait agent":            "planned calm lost",
		"droplets beat gone":             "planned planned lost",
		"add wait":                       "planned lost",
		"remove wait":                    "planned calm",
		"elastic remove wait successor":  "planned lost lost planned",
		"elastic drain remove successor": "planned planned planned planned",
	} {
		h := newHistory(t)
		var got []string
		for step := range strings.FieldsSeq(story) {
			steps[step](h)
			switch h.pass(time.Second, nil); {
			case h.record.planned(h.state.Time):
				got = append(got, "planned")
			case len(h.record.outages()) > 0:
				got = append(got, "lost")
			default:
				got = append(got, "calm")
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %s, want %s", story, got, want)
		}
	}
}

func TestServiceGrows(t *testing.T) {
	t.Parallel()
	h := newHistory(t)
	h.d.Services = []api.Service{{Name: "web", Instances: 1}}
	set(h.d, SettingGrowServices, []ServiceGrowth{{Alarm: "Slow", Service: "web", By: 2, Max: 4, Cooldown: time.Minute}})
	slow := func(service string, silenced bool) hearing {
		a := api.Alarm{ID: service, Name: "Slow", Summary: service, Labels: api.Labels{"service": service}, Silenced: silenced}
		return hearing{firing: []api.Alarm{a}}
	}
	h.expect(0, slow("wiki", false), "alarm Slow is firing: wiki")
	h.expect(0, hearing{partial: true}, "")
	h.expect(0, slow("web", true), "alarm Slow is resolved: wiki; alarm Slow is firing: web")
	h.expect(0, slow("web", false), "alarm Slow grows web from 1 to 3 instances")
	h.expect(time.Second, slow("web", false), "")
	h.expect(time.Hour, hearing{failed: true}, "")
	h.expect(0, slow("web", false), "alarm Slow grows web from 3 to 4 instances")
	h.expect(time.Hour, slow("web", false), "alarm Slow cannot grow service web: it has reached its limit of 4")
	h.expect(time.Hour, slow("web", false), "")
	h.d.Services[0].Image = "new"
	h.expect(0, hearing{}, "alarm Slow is resolved: web")
	if count := Instances(h.d.Deployment, h.d.Services[0], h.record.Grown["web"]); count != 4 {
		t.Errorf("web has %d instances after a deployment, want 4", count)
	}
	delete(h.d.Settings, SettingGrowServices)
	h.expect(0, hearing{}, "web shrinks from 4 to 1 instances: the deployment lets alarms add no more")
}

func TestServerGrows(t *testing.T) {
	t.Parallel()
	h, full := newHistory(t), hearing{firing: []api.Alarm{{Name: "Full", Summary: "yes"}}}
	h.d.Servers = []api.RedisServer{{Name: "cache", Memory: 1000000}}
	set(h.d, SettingGrowRedis, []RedisGrowth{{Alarm: "Full", Server: "cache", By: 1 << 20, Max: 1 << 20, Cooldown: time.Minute}})
	h.expect(0, full, "alarm Full is firing: yes; {Full cache 1000000 1048576}")
	h.expect(time.Second, full, "")
	h.d.Servers[0].Memory = 1 << 20
	h.expect(time.Hour, full, "alarm Full cannot grow server cache: it has reached its limit of 1 MiB")
}

func TestTasks(t *testing.T) {
	t.Parallel()
	on := &api.AlarmTrigger{Names: []string{"NodeDown"}, Resolved: true, Cooldown: 60}
	d := api.Deployment{Services: []api.Service{{Name: "page", Trigger: &api.Trigger{Alarm: on}}}}
	a, b := api.Alarm{ID: "a", Name: "NodeDown"}, api.Alarm{ID: "b", Name: "NodeDown"}
	var calls []kind.TaskCall
	for _, step := range []struct {
		second, waiting int
		firing          []api.Alarm
		want            string
	}{
		{0, 0, []api.Alarm{a, {ID: "c", Name: "Other"}, {ID: "d", Name: "NodeDown", Silenced: true}}, "[a firing]"},
		{1, maxWaiting, []api.Alarm{a, b}, "[]"},
		{2, 0, []api.Alarm{b}, "[a resolved b firing]"},
		{3, 0, []api.Alarm{a, b}, "[]"},
		{99, 0, []api.Alarm{a, b}, "[a firing]"},
	} {
		var due []api.Run
		calls, due = NextCalls(calls, d, step.firing, step.waiting, time.Unix(int64(step.second), 0))
		var got []string
		for _, run := range due {
			got = append(got, run.Alarm.ID, run.Alarm.State())
		}
		if fmt.Sprint(got) != step.want {
			t.Errorf("second %d: got %s, want %s", step.second, got, step.want)
		}
	}
}

func TestObstacles(t *testing.T) {
	t.Parallel()
	d := monitored()
	d.Services = []api.Service{
		{Name: "page", Trigger: &api.Trigger{Alarm: &api.AlarmTrigger{Names: []string{"NodeDwn", "Test"}}}},
		{Name: "store", Instances: 1, Singleton: true}, {Name: "web", Instances: 1},
	}
	set(d, SettingGrowServices, []ServiceGrowth{{Service: "store", Max: 2}, {Service: "web", Max: 2}, {Service: "removed", Max: 2}})
	got := obstacles(d, nil)
	if len(got) != 2 || !strings.Contains(got[0], "did you mean NodeDown?") || !strings.Contains(got[1], "store, which cannot grow") {
		t.Errorf("got %q", got)
	}
}

func TestRecentAlarms(t *testing.T) {
	t.Parallel()
	h := newHistory(t)
	for i := range maxRecent + 2 {
		h.pass(time.Minute, &hearing{firing: []api.Alarm{{ID: fmt.Sprint(i)}}})
	}
	if got := h.record.Recent; len(got) != maxRecent || got[0].ID != fmt.Sprint(maxRecent) || !got[0].Until.Equal(h.state.Time) {
		t.Errorf("the recent alarms are %+v", got)
	}

	if h.pass(recentTime, &hearing{}); len(h.record.Recent) != 1 {
		t.Errorf("after a week, they are %+v", h.record.Recent)
	}
}
