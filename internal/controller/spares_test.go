package controller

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
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
)

// spareStack is a state with two spares. Each node has 1000 MiB for Redis servers.
type spareStack struct {
	state
	t      *testing.T
	needed map[string]time.Time
	clock  time.Time
}

func newSpareStack(t *testing.T, platform api.Platform) *spareStack {
	d := testDeployment(2, 3)
	d.Endpoint.Platform, d.Redis.MaxMemory = platform, 0
	d.Spares = []api.Identity{testNode(api.RoleWorker, 3, 50), testNode(api.RoleWorker, 4, 50)}
	if platform.Cloud() {
		d.Spares, d.Disks = []api.Identity{testNode(api.RoleData, 4, 50), testNode(api.RoleData, 5, 50)}, map[string]api.Disk{}
		for n := range 5 {
			d.Disks[fmt.Sprint("data-", n+1)] = api.Disk{ID: fmt.Sprint("vol-", n+1)}
		}
	}
	s := &spareStack{state: state{deployment: &d, values: kind.Values{}, volumes: map[string]string{}}, t: t, needed: map[string]time.Time{}, clock: noon}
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
		s.nodes = append(s.nodes, api.NodeRecord{Identity: n, Memory: memory})
	}
}

// pass does what the leader does after some time, and checks which spares are on.
func (s *spareStack) pass(when string, after time.Duration, want ...string) {
	s.t.Helper()
	s.clock = s.clock.Add(after)
	if s.spares = s.nextSpares(s.needed, s.clock); !slices.Equal(s.spares, want) {
		s.t.Fatalf("%s: %v are on, want %v", when, s.spares, want)
	}
	for _, op := range plan.Assignments(s.target(), s.assignments) {
		s.apply(op)
		if a := op.Assignment; s.deployment.IsSpare(a.Node) && slices.Contains([]string{api.ServiceRedis, api.ServiceBalancer, api.ServiceSentinel, "web"}, a.Service) {
			s.t.Errorf("%s: %s", when, op)
		}
	}
}

func (s *spareStack) request(name string, mib int64, replicas int) api.RedisServerRequest {
	s.t.Helper()
	req := api.RedisServerRequest{Name: name, Memory: mib << 20, Replicas: &replicas}
	if err := s.create(req); err != nil {
		s.t.Fatal(err)
	}
	return req
}

func (s *spareStack) serverStatus(req api.RedisServerRequest) api.RedisServerStatus {
	s.t.Helper()
	var found []api.RedisServerStatus
	if err := askKeeper(s.serversKeeper(nil), http.MethodGet, req, &found); err != nil {
		s.t.Fatal(err)
	}
	return found[0]
}

func TestSparesStartAndStop(t *testing.T) {
	t.Parallel()
	for platform, key := range map[api.Platform]string{"": "nodes.worker.max", facts.AWS: "nodes.data.max"} {
		s := newSpareStack(t, platform)
		first, second := s.deployment.Spares[0], s.deployment.Spares[1]
		for _, n := range s.deployment.VolumeNodes() {
			s.pass("with room", 0)
			s.request(n.Name, 600, 0)
		}
		s.pass("without room for the next", 0, first.Name)
		early := s.request("early", 600, 0)
		s.pass("with a waiting server", 0, first.Name, second.Name)
		if st := s.serverStatus(early); st.Node != "" || !strings.Contains(st.Problem, "waiting for "+first.Name) || len(s.missing()) > 0 {
			t.Errorf("before the spare runs: %+v, and %v are missing", st, s.missing())
		}
		s.boot(first, second)
		s.request("last", 600, 0)
		s.deployment.Services = []api.Service{{Name: "web", Instances: 8}}
		s.pass("when all are full", time.Hour, first.Name, second.Name)
		if st := s.serverStatus(early); st.Node != first.Name {
			t.Errorf("when the spare runs: %+v", st)
		}
		var refusal *api.Error
		if err := s.refusal(api.RedisServerRequest{Name: "more", Memory: 600 << 20}); !errors.As(err, &refusal) || !strings.Contains(refusal.Hint, key) {
			t.Errorf("at the limit: %v", err)
		}

		s.values, s.volumes["left"] = nil, api.Location(second.Name, s.deployment.Disks[second.Name].ID)
		s.pass("while servers stop", time.Hour, first.Name, second.Name)
		s.pass("just empty", time.Second, first.Name, second.Name)
		clear(s.needed)
		s.pass("with a new leader", time.Hour, first.Name, second.Name)
		s.lose(second.Name)
		s.pass("with a silent node", time.Hour, first.Name, second.Name)
		s.boot(second)
		s.pass("long empty", time.Hour, second.Name)
		if got := s.spareMachines(true); len(got) != 2 || got[first.Name] || !got[second.Name] || len(s.spareMachines(false)) != 1 {
			t.Errorf("the machines are set to %v, and by a new leader to %v", got, s.spareMachines(false))
		}
	}
}

func TestSparesKeepCopiesApart(t *testing.T) {
	t.Parallel()
	s := newSpareStack(t, "")
	queue := s.request("queue", 10, 2)
	s.pass("with three copies", 0, "worker-3")
	s.boot(s.deployment.Spares[0])
	s.pass("when the spare runs", time.Hour, "worker-3")
	if st := s.serverStatus(queue); !slices.Equal(st.ReplicaNodes, []string{"worker-2", "worker-3"}) {
		t.Errorf("the replicas are on %v", st.ReplicaNodes)
	}
}

// TestNodeBecomesSpare lowers the number of data nodes, but not their maximum.
func TestNodeBecomesSpare(t *testing.T) {
	t.Parallel()
	s := wholeState()
	s.deployment.Spares = []api.Identity{s.record("data-3").Identity}
	if got := s.spareMachines(true); len(got) > 0 {
		t.Errorf("while it has members of the Redis Cluster, its machine is set to %v", got)
	}
}
