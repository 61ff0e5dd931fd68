package status_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/internal/planner"
	"devctl/units"
)

const webUnit = "app-web-1.service"

// settle lets everything run that should.
func settle(s *state.State) {
	for ops := planner.Assignments(s.Target(), s.Assignments); len(ops) > 0; ops = planner.Assignments(s.Target(), s.Assignments) {
		for _, op := range ops {
			s.Apply(op)
			a := op.Assignment
			s.Units[a.Node][a.Unit] = api.UnitStatus{Name: a.Unit, Active: "active", Hash: a.Hash}
		}
	}
}

// serving returns a healthy stack with one instance of a site, on worker-1. That node has the endpoint.
func serving() state.State {
	s := controllertest.WholeState()
	s.Deployment.Services = []api.Service{{
		Name: "web", Instances: 1, Image: "web:1",
		Ports: []api.ServicePort{{Target: 8080}}, Sites: []api.Site{{Host: "shop.test", Port: 8080}},
	}}
	settle(&s)
	return s
}

func crash(s *state.State, node, unit string) {
	u := s.Units[node][unit]
	u.Active, u.Sub = "failed", "failed"
	s.Units[node][unit] = u
}

// unreach lets the proxy of a node report the instance.
func unreach(s *state.State, node string) {
	at := slices.IndexFunc(s.Assignments, func(a api.Assignment) bool { return a.Unit == webUnit })
	address := kind.HostPort(controllertest.Record(s, "worker-1").Address, s.Assignments[at].Instance.Ports[8080])
	controllertest.Record(s, node).Unreached = []string{address}
}

func withPostgres(s *state.State, states ...string) {
	server := api.PostgresServer{Name: "shop", ID: "abcdefgh", Replicas: len(states) - 1}
	for i, state := range states {
		server.Copies = append(server.Copies, api.PostgresCopy{Number: i + 1, Node: []string{"worker-1", "worker-2"}[i], State: state})
	}
	postgresservers.Key.Set(s.Values, postgresservers.List{All: []postgresservers.Server{{PostgresServer: server}}})
	settle(s)
}

func TestVerdict(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	for name, c := range map[string]struct {
		change  func(*state.State)
		verdict api.Verdict
		first   string // the start of the first problem
		blocks  bool   // changes of machines wait
	}{
		"nothing": {change: func(*state.State) {}, verdict: api.VerdictHealthy},
		"a rollback": {change: func(s *state.State) {
			s.Worked = &state.Worked{Services: s.Deployment.Services, Undone: &api.Rollback{Deployed: "old", Service: "web"}}
		}, verdict: api.VerdictHealthy, first: "your services run as before"},
		"a lost node": {
			change:  func(s *state.State) { controllertest.Lose(s, "main-1") },
			verdict: api.VerdictDegraded, first: "main-1 stopped sending heartbeats", blocks: true,
		},
		"a crashed service": {
			change:  func(s *state.State) { crash(s, "worker-1", webUnit) },
			verdict: api.VerdictDown, first: "service web is down",
		},
		"a new app starts": {change: func(s *state.State) {
			s.Worked = &state.Worked{Services: s.Deployment.Services}
			s.Deployment.Apps.Names = []string{"wiki"}
			s.Deployment.Services = append(s.Deployment.Services, api.Service{Name: "wiki-web", Instances: 1, Image: "wiki:1"})
			settle(s)
			for _, reported := range s.Units {
				delete(reported, "app-wiki-web-1.service")
			}
		}, verdict: api.VerdictHealthy, first: "service wiki-web is starting"},
		"a service that has worked crashes": {change: func(s *state.State) {
			s.Worked = &state.Worked{Services: s.Deployment.Services}
			crash(s, "worker-1", webUnit)
		}, verdict: api.VerdictDown, first: "service web is down"},
		"the endpoint's proxy is down": {
			change:  func(s *state.State) { crash(s, "worker-1", units.ServicesProxyName) },
			verdict: api.VerdictDown, first: "no proxy serves", blocks: true,
		},
		"the first proxy starts": {change: func(s *state.State) {
			s.Worked = &state.Worked{}
			delete(s.Units["worker-1"], units.ServicesProxyName)
		}, verdict: api.VerdictHealthy, first: units.ServicesProxyName, blocks: true},
		"a user has stopped it": {
			change: func(s *state.State) {
				s.Deployment.Services[0].Control.Stopped = true
				settle(s)
			},
			verdict: api.VerdictHealthy, first: "service web is stopped",
		},
		"another proxy is down": {
			change:  func(s *state.State) { crash(s, "worker-2", units.ServicesProxyName) },
			verdict: api.VerdictDegraded, first: "services-proxy.service on worker-2", blocks: true,
		},
		"the endpoint's proxy does not reach it": {
			change:  func(s *state.State) { unreach(s, "worker-1") },
			verdict: api.VerdictDown, first: "service web is down",
		},
		"another proxy does not reach it": {
			change:  func(s *state.State) { unreach(s, "worker-2") },
			verdict: api.VerdictDegraded, first: "the proxy on worker-2 does not reach web on worker-1",
		},
		"no node has the endpoint": {
			change:  func(s *state.State) { controllertest.Record(s, "worker-1").HoldsEndpoint = false },
			verdict: api.VerdictDown, first: "no node holds", blocks: true,
		},
		"a shard is lost": {
			change:  func(s *state.State) { controllertest.See(s, api.RedisStatus{State: "fail"}) },
			verdict: api.VerdictDown, first: "the Redis Cluster is incomplete", blocks: true,
		},
		"a replica catches up": {
			change:  func(s *state.State) { withPostgres(s, api.CopyPrimary, api.CopySyncing) },
			verdict: api.VerdictDegraded, first: "PostgreSQL server shop: its member on worker-2 is syncing",
		},
		"no primary": {
			change:  func(s *state.State) { withPostgres(s, api.CopyDown, api.CopySyncing) },
			verdict: api.VerdictDown, first: "PostgreSQL server shop: it has no primary",
		},
		"a Redis server has crashed": {change: func(s *state.State) {
			const stored = `{"all": [{"name": "cache", "port": 30000, "memory": 1048576}]}`
			if err := redisservers.Key.Decode(s.Values, []byte(stored)); err != nil {
				panic(err)
			}
			settle(s)
			for _, a := range s.Assignments {
				if a.Service == "cache_redis" {
					crash(s, a.Node, a.Unit)
				}
			}
		}, verdict: api.VerdictDown, first: "Redis server cache is down: its primary on worker-"},
		"old states": {change: func(s *state.State) {
			controllertest.Record(s, "data-1").UnitsSeen = controllertest.Noon.Add(-90 * time.Second)
		}, verdict: api.VerdictDegraded, first: "the states of the units on data-1 are 1m30s old"},
		"a disk fills": {change: func(s *state.State) {
			for _, node := range []string{"worker-1", "worker-2"} { // local nodes share it
				controllertest.Record(s, node).FullDisks = []api.FullDisk{{
					Folder: "/var/lib/devctl", Size: 20 * gib, Free: gib, Used: 19 * gib,
					Parts: []api.DiskPart{
						{Kind: api.DiskVolume, Size: gib}, {Kind: api.DiskImages, Size: 5 * gib}, {Kind: api.DiskLogs, Size: 1 << 20},
					},
				}}
			}
		}, verdict: api.VerdictDegraded, first: "the disk of worker-1, worker-2 is nearly full: 1.0 GiB of 20.0 GiB free in " +
			"/var/lib/devctl (images 10.0 GiB, other files 7.0 GiB, other volumes 2.0 GiB); find the other files: " +
			"devctl exec worker-1 -- sh -c 'du -xh --threshold=100M $(stat -c %m /var/lib/devctl)'"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serving()
			c.change(&s)
			st := status.WithVerdict(status.Of(s, controllertest.Stack, controllertest.Noon), s, controllertest.Noon, nil)
			first := append(st.Problems, "")[0]
			if st.Verdict != c.verdict || st.Healthy == c.blocks || !strings.HasPrefix(first, c.first) {
				t.Errorf("the verdict is %s, healthy is %v, and the problems are %q", st.Verdict, st.Healthy, st.Problems)
			}
			if down := c.verdict == api.VerdictDown; down != slices.Contains(st.Outages, first) {
				t.Errorf("the outages are %q", st.Outages)
			}
		})
	}
}

func TestLastBackupInAnOldPlace(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	s.Deployment.Backups.Folder = "s3://new/shop"
	for place, moved := range map[string]bool{"s3://new/shop": false, "s3://old/shop": true, "": false} {
		kind.Backups.Set(s.Values, api.BackupStatus{Last: &api.Backup{Place: place}})
		if got := status.Of(s, controllertest.Stack, controllertest.Noon).Backups.Moved; got != moved {
			t.Errorf("a backup in %q: moved is %v", place, got)
		}
	}
}

func TestOwnersSettleApart(t *testing.T) {
	t.Parallel()
	s := serving()
	s.Deployment.Apps.Names = []string{"shop", "wiki"}
	s.Worked = &state.Worked{Services: s.Deployment.Services}
	const leaving = "app-wiki-web-1.service"
	s.Units["worker-1"][leaving] = api.UnitStatus{Name: leaving, Active: "deactivating", Hash: "old"}
	const loading = "devctl-image-wiki-web-0123456789ab.service"
	s.Units["worker-2"][loading] = api.UnitStatus{Name: loading, Active: "activating"}
	for app, want := range map[string]bool{"": true, "shop": true, "wiki": false} {
		if st := status.Of(s.Of(app), "dev", time.Now()); st.Settled != want {
			t.Errorf("while the wiki stops, app %q is settled: %v %v", app, st.Settled, st.Problems)
		}
	}
}
