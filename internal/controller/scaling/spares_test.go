package scaling

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
)

// spareStack is a state with two spares. Each node has 1000 MiB for Redis servers.
type spareStack struct {
	state.State
	t      *testing.T
	needed map[string]time.Time
	clock  time.Time
}

func newSpareStack(t *testing.T, platform api.Platform) *spareStack {
	d := controllertest.Deployment(2, 3)
	d.Endpoint.Platform, d.Redis.MaxMemory = platform, 0
	d.Spares = []api.Identity{controllertest.Node(api.RoleWorker, 3, 50), controllertest.Node(api.RoleWorker, 4, 50)}
	if platform.Facts().Rented {
		d.Spares, d.Disks = []api.Identity{controllertest.Node(api.RoleData, 4, 50), controllertest.Node(api.RoleData, 5, 50)}, map[string]api.Disk{}
		for n := range 5 {
			d.Disks[fmt.Sprint("data-", n+1)] = api.Disk{ID: fmt.Sprint("vol-", n+1)}
		}
	}
	s := &spareStack{Deployment: &d, Values: kind.Values{}, Volumes: map[string]string{}, t: t, needed: map[string]time.Time{}, clock: controllertest.Noon}
	s.boot(d.Nodes...)
	s.pass("without servers", 0)
	return s
}

func (s *spareStack) boot(nodes ...api.Identity) {
	for _, n := range nodes {
		memory := uint64(1000 << 20)
		if n.Role == api.RoleData {
			memory *= 2
		}
		s.Nodes = append(s.Nodes, api.NodeRecord{Identity: n, Memory: memory})
	}
}

// pass does what the leader does after some time, and checks which spares are on.
func (s *spareStack) pass(when string, after time.Duration, want ...string) {
	s.t.Helper()
	s.clock = s.clock.Add(after)
	if s.Spares = nextSpares(s.State, s.needed, s.clock); !slices.Equal(s.Spares, want) {
		s.t.Fatalf("%s: %v are on, want %v", when, s.Spares, want)
	}
	for _, op := range planner.Assignments(s.Target(), s.Assignments) {
		s.Apply(op)
		if a := op.Assignment; s.Deployment.IsSpare(a.Node) && slices.Contains([]string{api.ServiceRedis, api.ServiceBalancer, api.ServiceSentinel, "web"}, a.Service) {
			s.t.Errorf("%s: %s", when, op)
		}
	}
}

func (s *spareStack) request(name string, mib int64, replicas int) api.RedisServerRequest {
	s.t.Helper()
	req := api.RedisServerRequest{Name: name, Memory: mib << 20, Replicas: &replicas}
	if err := controllertest.CreateServer(s.State, req); err != nil {
		s.t.Fatal(err)
	}
	return req
}

func (s *spareStack) serverStatus(req api.RedisServerRequest) api.RedisServerStatus {
	s.t.Helper()
	var found []api.RedisServerStatus
	if err := controllertest.AskKeeper(controllertest.ServersKeeper(s.State, nil), http.MethodGet, req, &found); err != nil {
		s.t.Fatal(err)
	}
	return found[0]
}

func TestSparesStartAndStop(t *testing.T) {
	t.Parallel()
	for platform, key := range map[api.Platform]string{"": "nodes.worker.max", facts.AWS: "nodes.data.max"} {
		s := newSpareStack(t, platform)
		first, second := s.Deployment.Spares[0], s.Deployment.Spares[1]
		for _, n := range s.Deployment.VolumeNodes() {
			s.pass("with room", 0)
			s.request(n.Name, 600, 0)
		}
		s.pass("without room for the next", 0, first.Name)
		early := s.request("early", 600, 0)
		s.pass("with a waiting server", 0, first.Name, second.Name)
		if st := s.serverStatus(early); st.Node != "" || !strings.Contains(st.Problem, "waiting for "+first.Name) || len(s.Missing()) > 0 {
			t.Errorf("before the spare runs: %+v, and %v are missing", st, s.Missing())
		}
		s.boot(first, second)
		s.request("last", 600, 0)
		s.Deployment.Services = []api.Service{{Name: "web", Instances: 8}}
		s.pass("when all are full", time.Hour, first.Name, second.Name)
		if st := s.serverStatus(early); st.Node != first.Name {
			t.Errorf("when the spare runs: %+v", st)
		}
		var refusal *api.Error
		if err := controllertest.ServerRefusal(s.State, api.RedisServerRequest{Name: "more", Memory: 600 << 20}); !errors.As(err, &refusal) || !strings.Contains(refusal.Hint, key) {
			t.Errorf("at the limit: %v", err)
		}

		s.Values, s.Volumes["left"] = nil, api.Location(second.Name, s.Deployment.Disks[second.Name].ID)
		s.pass("while servers stop", time.Hour, first.Name, second.Name)
		s.pass("just empty", time.Second, first.Name, second.Name)
		clear(s.needed)
		s.pass("with a new leader", time.Hour, first.Name, second.Name)
		controllertest.Lose(&s.State, second.Name)
		s.pass("with a silent node", time.Hour, first.Name, second.Name)
		s.boot(second)
		s.pass("long empty", time.Hour, second.Name)
		if got := spareMachines(s.State, true); len(got) != 2 || got[first.Name] || !got[second.Name] || len(spareMachines(s.State, false)) != 1 {
			t.Errorf("the machines are set to %v, and by a new leader to %v", got, spareMachines(s.State, false))
		}
	}
}

func TestSparesKeepCopiesApart(t *testing.T) {
	t.Parallel()
	s := newSpareStack(t, "")
	queue := s.request("queue", 10, 2)
	s.pass("with three copies", 0, "worker-3")
	s.boot(s.Deployment.Spares[0])
	s.pass("when the spare runs", time.Hour, "worker-3")
	if st := s.serverStatus(queue); !slices.Equal(st.ReplicaNodes, []string{"worker-2", "worker-3"}) {
		t.Errorf("the replicas are on %v", st.ReplicaNodes)
	}
}

// TestNodeBecomesSpare lowers the number of data nodes, but not their maximum.
func TestNodeBecomesSpare(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	s.Deployment.Spares = []api.Identity{controllertest.Record(&s, "data-3").Identity}
	if got := spareMachines(s, true); len(got) > 0 {
		t.Errorf("while it has members of the Redis Cluster, its machine is set to %v", got)
	}
}
