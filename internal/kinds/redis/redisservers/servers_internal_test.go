package redisservers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis/getaredis"
)

func TestPageLimits(t *testing.T) {
	t.Parallel()
	limits := api.PageSpec{PerCaller: 2, Total: 3}
	var all List
	for i, tc := range []struct {
		caller string
		want   error
	}{
		{"198.18.0.1", nil}, {"198.18.0.1", nil}, {"198.18.0.1", getaredis.ErrCallerLimit}, {"198.18.0.2", nil}, {"198.18.0.3", getaredis.ErrNoRoom},
	} {
		one := newServer(api.RedisServerRequest{Name: fmt.Sprintf("page-%d", i)}, time.Now())
		one.Caller = tc.caller
		if err := all.grant(&one, limits); !errors.Is(err, tc.want) {
			t.Errorf("request %d of %s: %v, want %v", i+1, tc.caller, err, tc.want)
		}
	}
	if err := all.discard("page-0"); err != nil {
		t.Fatal(err)
	}
	one := newServer(api.RedisServerRequest{Name: "page-9"}, time.Now())
	one.Caller = "198.18.0.1"
	if err := all.grant(&one, limits); err != nil || all.Started != 4 {
		t.Errorf("after one has ended: %v, and %d were started", err, all.Started)
	}
}

func TestFreePort(t *testing.T) {
	t.Parallel()
	upTo := func(last int) (all []server) {
		for port := api.FirstServerPort; port <= last; port++ {
			all = append(all, server{RedisServer: api.RedisServer{Port: port}})
		}
		return all
	}
	for name, tc := range map[string]struct {
		all             List
		preferred, want int
	}{
		"the first":                        {List{}, 0, 30000},
		"not that of a deleted server":     {List{LastPort: 30000}, 0, 30001},
		"no new block while one is free":   {List{All: upTo(30001), LastPort: 30099}, 0, 30002},
		"a new block":                      {List{All: upTo(30099), LastPort: 30099}, 0, 30100},
		"a block that has closed again":    {List{LastPort: 30150}, 0, 30000},
		"the port of a restored server":    {List{LastPort: 30005}, 30002, 30002},
		"unless another server has it now": {List{All: upTo(30005), LastPort: 30005}, 30002, 30006},
		"all are taken":                    {List{All: upTo(api.LastServerPort)}, 0, 0},
	} {
		if got := tc.all.freePort(tc.preferred); got != tc.want {
			t.Errorf("%s: port %d, want %d", name, got, tc.want)
		}
	}
}

// TestUpdateServer changes a server that another request has changed since the state was read.
func TestUpdateServer(t *testing.T) {
	t.Parallel()
	seen := newServer(api.RedisServerRequest{Name: "cache", Memory: 16 << 20}, time.Now())
	stored := List{All: []server{seen}}
	stored.All[0].Replicas, stored.All[0].Group = 2, "cache-a"
	text, _ := json.Marshal(stored) // it is plain data
	k := &keeper{Controller: kind.Controller{Store: func(_ context.Context, _ string, change func([]byte) ([]byte, error)) (err error) {
		text, err = change(text)
		return err
	}}}
	d := api.Target{StackFacts: api.StackFacts{Sizes: map[string]int64{"worker-1": 1 << 30}}}
	s := state{manager: "secret", State: kind.State{Deployment: &d.Deployment, Target: func() api.Target { return d }}}
	one := seen
	if err := k.updateServer(t.Context(), s, &one, api.RedisServerRequest{Memory: 32 << 20}); err != nil {
		t.Fatal(err)
	}
	if one.Memory != 32<<20 || one.Replicas != 2 || one.Group != "cache-a" {
		t.Errorf("one of the changes is lost: %+v", one)
	}
	s.Assignments = []api.Assignment{{Node: "worker-1", Service: one.Service(), Instance: &api.Instance{Number: 1}}}
	for _, memory := range []int64{1 << 40, 8 << 20} {
		if err := k.updateServer(t.Context(), s, &one, api.RedisServerRequest{Memory: memory}); err == nil || !strings.Contains(err.Error(), "worker-1, which does not respond") {
			t.Errorf("%d bytes on a silent node: %v", memory, err)
		}
	}
	if s.hasSuccessor(one.RedisServer) {
		t.Error("a copy on a silent node counts as a successor")
	}
	s.Assignments[0].Instance.Run = -1 // only the data of a removed copy is left there
	d.Sizes["worker-1"] = 1 << 20
	if err := k.updateServer(t.Context(), s, &one, api.RedisServerRequest{Memory: 8 << 20}); err != nil {
		t.Errorf("less memory on a full node: %v", err)
	}
}

// TestDataOnRemovedNode checks that a deletion does not wait for a node that has left the stack.
func TestDataOnRemovedNode(t *testing.T) {
	t.Parallel()
	d := api.Target{Deployment: api.Deployment{Nodes: []api.Identity{{Name: "worker-1"}}}}
	s := state{State: kind.State{
		Deployment: &d.Deployment, Target: func() api.Target { return d },
		Volumes: map[string]string{"a_redis": "worker-2", "a_redis-2": "worker-2", "b_redis": "worker-1", "b_redis-2": "worker-2"},
	}}
	s.servers.All = []server{{RedisServer: api.RedisServer{Name: "a"}}, {RedisServer: api.RedisServer{Name: "b", Replicas: 1, Deleted: true}}}
	s.servers.All[0].Manager, s.servers.All[1].Manager = "hash", "hash"
	var forgotten []string
	l := kind.Leader{Now: time.Now, ForgetVolume: func(_ context.Context, name string) error {
		forgotten = append(forgotten, name)
		return nil
	}}
	if err := keepServers(t.Context(), l, &s); err != nil || strings.Join(forgotten, " ") != "a_redis-2 b_redis-2" {
		t.Errorf("it forgets %v: %v", forgotten, err)
	}
}

func TestLogOfMemberThatJoinsIsNoProblem(t *testing.T) {
	t.Parallel()
	const log = "Connecting to MASTER 127.0.0.1:1\nConnection refused"
	one := api.RedisServer{Name: "a"}
	member := api.Assignment{Node: "worker-1", Unit: "app-a_redis-1.service", Service: one.Service(), Instance: &api.Instance{Number: 1}}
	for sub, want := range map[string]string{"start-post": "it starts on worker-1", "auto-restart": log} {
		d := api.Target{}
		s := state{State: kind.State{
			Deployment: &d.Deployment, Target: func() api.Target { return d },
			Nodes: []api.NodeRecord{{Name: "worker-1"}}, Assignments: []api.Assignment{member},
			Units: map[string]map[string]api.UnitStatus{"worker-1": {member.Unit: {Active: "activating", Sub: sub, Message: log}}},
		}}
		if got := s.serverStatus(one).Problem; got != want {
			t.Errorf("%s: the problem is %q, want %q", sub, got, want)
		}
	}
}

func TestCheckEmpty(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		info map[string]string
		want int
	}{
		{map[string]string{"loading": "0", "role": "master"}, 0},
		{map[string]string{"loading": "0", "role": "master", "db0": "keys=1"}, http.StatusPreconditionFailed},
		{map[string]string{"loading": "1", "role": "master"}, http.StatusConflict},
		{map[string]string{"loading": "0", "role": "slave"}, http.StatusConflict},
	} {
		refusal := &api.Error{}
		if err := checkEmpty("cache", "backup", tc.info); err != nil && !errors.As(err, &refusal) || refusal.Status != tc.want {
			t.Errorf("%v: status %d, want %d: %v", tc.info, refusal.Status, tc.want, err)
		}
	}
}

func TestAVisitorRepeatsARequest(t *testing.T) {
	t.Parallel()
	all := List{All: []server{newServer(api.RedisServerRequest{Name: "team", ID: "same"}, time.Now())}}
	for _, tc := range []struct{ name, caller, id, want string }{
		{"first", "198.18.0.1", "same", "first"},
		{"repeated", "198.18.0.1", "same", "first"},
		{"stranger", "198.18.0.2", "same", "stranger"},
		{"plain", "198.18.0.1", "", "plain"},
		{"another", "198.18.0.1", "", "another"},
		{"at-the-limit", "198.18.0.1", "same", "first"},
	} {
		one := newServer(api.RedisServerRequest{Name: tc.name, ID: tc.id}, time.Now())
		one.Caller = tc.caller
		if err := all.grant(&one, api.PageSpec{PerCaller: 3, Total: 9}); err != nil || one.Name != tc.want {
			t.Errorf("request %s gets %s, want %s: %v", tc.name, one.Name, tc.want, err)
		}
	}
}
