package patching

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/web/externalbalancer"
)

// threeServers returns a healthy stack with a moving address, and a window on Sundays.
func threeServers() kind.State {
	d := &api.Target{Deployment: api.Deployment{
		Endpoint: api.EndpointSpec{Platform: api.PlatformServers, Floating: "192.0.2.9", Servers: map[string]string{}},
		Settings: map[string]json.RawMessage{
			Setting: []byte("true"), Setting + ".days": []byte(`["sun"]`), Setting + ".hours": []byte(`"04:00-06:00"`),
			Setting + ".timeZone": []byte(`"Europe/Berlin"`),
		},
	}}
	s := kind.State{Time: sunday, Deployment: &d.Deployment, Values: kind.Values{}, Target: func() api.Target { return *d }}
	for n := range 3 {
		id := api.Identity{Name: fmt.Sprint("main-", n+1), Role: api.RoleMain, Works: true}
		d.Nodes, d.Endpoint.Servers[id.Name] = append(d.Nodes, id), fmt.Sprint("192.0.2.", n+1)
		s.Nodes = append(s.Nodes, api.NodeRecord{Identity: id, System: api.System{Release: "debian 13", Boot: "old"}})
	}
	return s
}

func TestWindowStartsOnce(t *testing.T) {
	t.Parallel()
	s := threeServers()
	for after, want := range map[time.Duration]bool{-time.Minute: false, 0: true, 119 * time.Minute: true, 2 * time.Hour: false, day: false, 7 * day: true} {
		if s.Time = sunday.Add(after); isDue(s, kind.Maintenance.In(s.Values)) != want {
			t.Errorf("after %s, it is due: %v", after, !want)
		}
	}
	kind.Maintenance.Set(s.Values, api.Maintenance{Window: sunday})
	for after, want := range map[time.Duration]bool{time.Hour: false, 7 * day: true} {
		if s.Time = sunday.Add(after); isDue(s, kind.Maintenance.In(s.Values)) != want {
			t.Errorf("%s after a maintenance, it is due: %v", after, !want)
		}
	}
}

func TestSchedulesFollowTheSpec(t *testing.T) {
	t.Parallel()
	s := threeServers()
	s.Time = sunday.Add(day)
	if hasWork(s) {
		t.Error("the leader has orders for older agents")
	}
	s.Nodes[0].System.Schedule = byServer
	s.Nodes[1].System.Schedule = byWindow
	check := func(server string, want action) {
		t.Helper()
		got, change := offSchedule(s)
		if len(got) != 1 || got[0].Name != server || change != want || !hasWork(s) {
			t.Errorf("%v must %s, want that %s must %s", got, change, server, want)
		}
	}
	check("main-1", followWindow)
	s.Deployment.Settings = nil
	check("main-2", leaveWindow)
}

func TestOverdue(t *testing.T) {
	t.Parallel()
	stopped := api.Maintenance{Queue: []string{"main-2"}, Step: api.StepReboot, Boot: "old", Ended: sunday, Problem: "main-2 has not come back"}
	for want, change := range map[string]func(s *kind.State){
		"": func(s *kind.State) { // all of this is recent, or over
			s.Nodes[0].System.SystemUpdates = api.SystemUpdates{Checked: sunday.Add(-day), Pending: 3, PendingSince: sunday.Add(-13 * day)}
			s.Nodes[1].System.Boot, s.Nodes[2].OS = "new", "44.20261201.3.0"
			kind.Maintenance.Set(s.Values, stopped)
		},
		"main-1 needs a reboot for its updates; run: devctl reboot main-1": func(s *kind.State) { s.Nodes[0].System.RebootDue = sunday },
		"only does that with devctl:updates.downtime: true, because no other server": func(s *kind.State) {
			s.Nodes[0].System.RebootDue, s.Deployment.Nodes = sunday, s.Deployment.Nodes[:1]
		},
		"main-1 has lacked security updates for 15 days": func(s *kind.State) {
			s.Nodes[0].System.Pending, s.Nodes[0].System.PendingSince = 3, sunday.Add(-15*day)
		},
		"main-1 has got no list of updates for 20 days": func(s *kind.State) { s.Nodes[0].System.Checked = sunday.Add(-20 * day) },
		"main-1 gets no updates from http://a.test old": func(s *kind.State) { s.Nodes[0].System.FailedSources = "http://a.test old" },
		"ubuntu 24.04, whose security updates end on 2029-05-31": func(s *kind.State) {
			s.Nodes[0].System.Release, s.Time = "ubuntu 24.04", sunday.AddDate(2, 0, 0)
		},
		"built on debian 12":                           func(s *kind.State) { s.Time = sunday.AddDate(1, 1, 0) },
		"Fedora CoreOS is up to 63 days old on 1 of 3": func(s *kind.State) { s.Nodes[0].OS = "44.20261101.3.0" },
		"from 2027-03-01 on, no machine can be replaced": func(s *kind.State) {
			s.Deployment.Endpoint.Platform = "aws"
			s.Nodes[0].OS = "41.20250101.3.0"
			s.Nodes[1].OS = "41.20250301.3.0"
		},
		"devctl's images of postgres are up to 61 days old": func(s *kind.State) {
			s.Deployment.Images = api.ServiceImages{HAProxy: "devctl/haproxy:2", Others: "devctl/postgres:1"}
			old := sunday.Add(-61 * day)
			imagesKey.Set(s.Values, imageAges{Built: map[string]time.Time{"devctl/haproxy:1": old, "devctl/postgres:1": old}})
		},
		"touches no other server: main-2 has not come back": func(s *kind.State) { kind.Maintenance.Set(s.Values, stopped) },
	} {
		s := threeServers()
		change(&s)
		if got := strings.Join(notes(s).Sentences(), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	s := threeServers()
	if kind.Maintenance.Set(s.Values, cancelled(stopped, sunday, "")); len(notes(s)) > 0 {
		t.Errorf("a cancelled maintenance has the notes %q", notes(s))
	}
}

func TestMachineImagesThatStay(t *testing.T) {
	t.Parallel()
	for platform, release := range map[api.Platform]string{"aws": "42.20250501.3.0", "digitalocean": "41.20250101.3.0"} {
		s := threeServers()
		s.Deployment.Endpoint.Platform = platform
		s.Nodes[0].OS = release
		if found := ofMachineImage(s); len(found) > 0 {
			t.Errorf("%s on %s: got %v", release, platform, found)
		}
	}
}

func TestEachImageHasItsEarliestTime(t *testing.T) {
	t.Parallel()
	images := api.ServiceImages{Redis: "redis:1", HAProxy: "haproxy:1", Keepalived: "keepalived:1", Others: "postgres:1 valkey:1"}
	used, built := sunday.Add(-10*day), sunday.Add(-70*day)
	var stored imageAges
	earlier := fmt.Sprintf(`{"images": %q, "since": %q}`, api.HashOf("redis:1 haproxy:1 keepalived:1"), used.Format(time.RFC3339))
	if err := json.Unmarshal([]byte(earlier), &stored); err != nil {
		t.Fatal(err)
	}

	got := stored.of(images, map[string]time.Time{"postgres:1": built, "redis:1": sunday, "other:1": built}, sunday).Built
	want := map[string]time.Time{"redis:1": used, "haproxy:1": used, "keepalived:1": used, "postgres:1": built, "valkey:1": sunday}
	if !maps.EqualFunc(got, want, time.Time.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDowntime(t *testing.T) {
	t.Parallel()
	site := []api.Site{{Host: "a.test"}}
	for want, change := range map[string]func(d *api.Target){
		"": func(d *api.Target) {
			d.Services = []api.Service{{Name: "web", Sites: site, Folders: []api.Volume{{Name: "files"}}}}
			d.Volumes = map[string]string{"unused": "main-1"}
		},
		"no other server can run its services": func(d *api.Target) { d.Drained, d.Silent = []string{"main-2"}, []string{"main-3"} },
		"DNS records still lead visitors to it without devctl:endpoint.balancers or devctl:dns": func(d *api.Target) {
			d.Endpoint.Floating, d.Services = "", []api.Service{{Name: "web", Sites: site}}
		},
		"the load balancer does not lead the clients of UDP ports away": func(d *api.Target) {
			behindBalancer(&d.Deployment)
			d.Services[0].UDP = []api.ServicePort{{Target: 53, Published: 53}}
		},
		"service web has a volume there that is not replicated": func(d *api.Target) {
			d.Services = []api.Service{{Name: "web", Volumes: []api.Volume{{Name: "files"}}}}
		},
		"Redis server cache has no replica": func(d *api.Target) {
			d.Servers = []api.RedisServer{{Name: "cache", Replicas: 1}}
			d.Volumes = map[string]string{"cache_redis": "main-1", "cache_redis-2": "main-1"}
		},
		"PostgreSQL server shop has no replica": func(d *api.Target) {
			d.Postgres = []api.PostgresServer{{Name: "shop", Copies: []api.PostgresCopy{{Node: "main-1"}}}}
		},
	} {
		s := threeServers()
		d := s.Target()
		change(&d)
		s.Deployment = &d.Deployment
		s.Target = func() api.Target { return d }
		s.Assignments = lists.Map(s.Deployment.Services, func(s api.Service) api.Assignment {
			return api.Assignment{Node: "main-1", Service: s.Name, Instance: &api.Instance{Number: 1}}
		})
		if got := strings.Join(downtime(s, "main-1"), "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func behindBalancer(d *api.Deployment) {
	d.Endpoint.Floating = ""
	d.Settings = map[string]json.RawMessage{externalbalancer.Setting: []byte(`["10.0.0.5/32"]`)}
	d.Services = []api.Service{{Name: "web", Sites: []api.Site{{Host: "a.test"}}}}
}

func TestOnlyABalancerThatChecksPreventsDowntime(t *testing.T) {
	t.Parallel()
	s := threeServers()
	behindBalancer(s.Deployment)
	if got := downtime(s, "main-1"); len(got) > 0 {
		t.Errorf("with checks: got %q", got)
	}

	s.Nodes[1].Unchecked = true
	const want = "the load balancer has not checked port 7030 of main-2 for over a minute"
	if got := strings.Join(downtime(s, "main-1"), "; "); got != want {
		t.Errorf("without checks: got %q, want %q", got, want)
	}
}

func TestWindowYieldsToAUser(t *testing.T) {
	t.Parallel()
	s := threeServers()
	s.Time = sunday.Add(time.Hour)
	for name, c := range map[string]struct {
		last api.Maintenance
		due  bool
	}{
		"it is in progress":                {api.Maintenance{Queue: []string{"main-1"}}, false},
		"it has just ended":                {api.Maintenance{Ended: s.Time.Add(-time.Second)}, false},
		"it has ended a minute ago":        {api.Maintenance{Ended: s.Time.Add(-time.Minute)}, true},
		"it has stopped in the window":     {api.Maintenance{Ended: sunday, Problem: "why"}, false},
		"it has stopped just before":       {api.Maintenance{Ended: sunday.Add(-time.Minute), Problem: "why"}, false},
		"it has stopped the day before":    {api.Maintenance{Ended: sunday.Add(-day), Problem: "why"}, true},
		"an earlier window's has just run": {api.Maintenance{Ended: s.Time, Problem: "why", Scheduled: true}, true},
	} {
		if got := isDue(s, c.last); got != c.due {
			t.Errorf("%s: the window is due: %v", name, got)
		}
	}
}
