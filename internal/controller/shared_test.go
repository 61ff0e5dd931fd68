package controller

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/plan"
	"devctl/test/poll"
	"devctl/units"
)

// steppedLeader returns a leader whose passes the test makes. Only worker-1 has an agent that fetches shared files.
func steppedLeader(t *testing.T) *leader {
	c := newCluster(t, 1)
	con := &controller{etcd: c.etcd(c.load("controller")), log: slog.New(slog.DiscardHandler)}
	for n := 1; n <= 2; n++ {
		id := testNode(api.RoleWorker, n, 20)
		putJSON(t, con.etcd, discovery.NodeKey(id.Name), api.NodeRecord{Identity: id, Shares: n == 1})
	}
	main := testNode(api.RoleMain, 1, 10)
	putJSON(t, con.etcd, discovery.NodeKey(main.Name), api.NodeRecord{Identity: main, Shares: true})
	return &leader{controller: con, elected: clientv3.Compare(clientv3.Version("none"), "=", 0)}
}

func readState(t *testing.T, l *leader) state {
	t.Helper()
	s, err := l.read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSharedFiles(t *testing.T) {
	t.Parallel()
	l := steppedLeader(t)
	var mu sync.Mutex
	var followed api.Assignment
	go discovery.FollowAssignments(t.Context(), l.etcd, "worker-1", l.log, func(all map[string]api.Assignment, _ int64) {
		mu.Lock()
		defer mu.Unlock()
		followed = all[units.ServicesProxyName]
	})
	stored := func(node string) (a api.Assignment) {
		if err := json.Unmarshal([]byte(get(t, l.etcd, discovery.AssignmentKey(node, units.ServicesProxyName))), &a); err != nil {
			t.Fatal(err)
		}
		return a
	}
	deploy := func(instances int) state {
		d := testDeployment(2, 0)
		d.Redis, d.Balancer = api.RedisSpec{}, api.BalancerSpec{}
		d.Services = []api.Service{{Name: "web", Instances: instances, Image: "web:1", Ports: []api.ServicePort{{Target: 80, HTTP: true}}}}
		putJSON(t, l.etcd, discovery.DeploymentKey, d)
		s := readState(t, l)
		if _, err := l.assign(t.Context(), &s); err != nil {
			t.Fatal(err)
		}
		return readState(t, l)
	}
	check := func(when string, s state) {
		bare, whole := stored("worker-1"), stored("worker-2")
		if sharedSize(bare) > 0 || sharedSize(whole) == 0 || len(s.shared) != len(bare.Shared) {
			t.Fatalf("%s: the assignments have %d and %d shared bytes, and etcd has %v", when, sharedSize(bare), sharedSize(whole), s.shared)
		}
		if a := s.assignments[0]; a.Hash != bare.Hash || !slices.Equal(a.Files, whole.Files) {
			t.Errorf("%s: the controller reads another assignment", when)
		}
		poll.Until(t, when+": both agents have the same files", func() error {
			mu.Lock()
			defer mu.Unlock()
			if !slices.Equal(followed.Files, whole.Files) {
				return fmt.Errorf("worker-1 has %v", followed.Shared)
			}
			return nil
		})
	}
	check("at first", deploy(100))
	check("after a change", deploy(101))

	if _, err := l.etcd.Delete(t.Context(), discovery.SharedPrefix, clientv3.WithPrefix()); err != nil {
		t.Fatal(err)
	}
	l.assignments.Store(nil) // as after a restart
	check("after a loss", deploy(101))

	before := stored("worker-2")
	problems := deploy(api.MaxInstances).sizeProblems()
	if len(problems) != 1 || !strings.HasPrefix(problems[0], "worker-2 runs an older") || stored("worker-2").Hash != before.Hash || maps.Equal(stored("worker-1").Shared, before.Shared) {
		t.Errorf("only worker-2 must wait for the largest routes: %q", problems)
	}
}

func TestSendAssigned(t *testing.T) {
	t.Parallel()
	files := []api.File{{Path: "/routes", Content: strings.Repeat("x", 1<<20)}}
	for _, tc := range []struct {
		url           string
		nodes, copies int
	}{{"/", 2, 2}, {"/?shared", 300, 1}, {"/", 300, 0}} {
		w := httptest.NewRecorder()
		all := slices.Repeat([]api.Assignment{{Files: files, Shared: api.Share(files)}}, tc.nodes)
		err := sendAssigned(w, httptest.NewRequest(http.MethodGet, tc.url, nil), api.Assigned{Assignments: all})
		if copies := w.Body.Len() >> 20; copies != tc.copies || (err != nil) != (copies == 0) {
			t.Errorf("%+v: got %d copies and %v", tc, copies, err)
		}
	}
}

// TestToldUnits starts with what an older controller has stored. Each unit must be reported once.
func TestToldUnits(t *testing.T) {
	t.Parallel()
	l := steppedLeader(t)
	putJSON(t, l.etcd, discovery.ToldKey, told{Seq: 7, Units: map[string]toldUnit{"worker-0/a": {Hash: "1", Active: true}}})
	for _, step := range []struct{ nodes, seq int }{{250, 256}, {250, 256}, {3, 256}, {4, 257}} {
		s, want := readState(t, l), map[string]toldUnit{}
		s.deployment, s.nodes = &api.Deployment{}, nil
		for n := range step.nodes {
			node := fmt.Sprint("worker-", n)
			s.apply(plan.Operation{Kind: plan.Put, Assignment: api.Assignment{Node: node, Unit: "a", Hash: "1"}})
			s.units[node], want[node+"/a"] = map[string]api.UnitStatus{"a": {Active: "active", Hash: "1"}}, toldUnit{Hash: "1", Active: true}
		}
		if err := l.tell(t.Context(), s, api.Status{}, nil); err != nil {
			t.Fatal(err)
		}
		if s = readState(t, l); int(s.told.Seq) != step.seq || !reflect.DeepEqual(s.told.Units, want) || len(s.toldParts) != step.nodes {
			t.Errorf("%+v: got event %d, and %d units in %d keys", step, s.told.Seq, len(s.told.Units), len(s.toldParts))
		}
	}
}

func TestCheckSize(t *testing.T) {
	t.Parallel()
	for want, d := range map[string]api.Deployment{
		"<nil>":          testDeployment(500, 200),
		"501 workers":    testDeployment(501, 0),
		"702 nodes":      testDeployment(500, 201),
		"5001 instances": {Services: []api.Service{{Instances: 5001}}},
		"1000 workers":   {Workers: &api.ElasticWorkers{Min: 1000}},
	} {
		if got := fmt.Sprint(checkSize(nil, d)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestLargerStackCannotGrow(t *testing.T) {
	t.Parallel()
	before := testDeployment(500, 210)
	for data, refused := range map[int]bool{205: false, 210: false, 211: true} {
		if err := checkSize(&before, testDeployment(500, data)); (err != nil) != refused {
			t.Errorf("%d data nodes: %v", data, err)
		}
	}
}

func TestOlderLeaderFindsFiles(t *testing.T) {
	t.Parallel()
	d, main := testDeployment(1, 0), testNode(api.RoleMain, 1, 10)
	worker := api.NodeRecord{Identity: testNode(api.RoleWorker, 1, 20), Shares: true}
	files := []api.File{{Path: "/routes", Content: strings.Repeat("x", 1<<14)}}
	for name, tc := range map[string]struct {
		mains  []api.NodeRecord
		shared map[string]bool
		whole  bool
	}{
		"old":                      {[]api.NodeRecord{{Identity: main}}, nil, true},
		"new":                      {[]api.NodeRecord{{Identity: main, Shares: true}}, nil, false},
		"silent":                   {nil, nil, true},
		"silent after its upgrade": {nil, map[string]bool{"file": true}, false},
	} {
		s := state{deployment: &d, nodes: append(tc.mains, worker), shared: tc.shared}
		a := s.forEtcd(api.Assignment{Node: worker.Name, Files: files, Shared: api.Share(files)}, api.Contents{})
		if slices.Equal(a.Files, files) != tc.whole {
			t.Errorf("the main node is %s: the assignment has %d bytes", name, sharedSize(a))
		}
	}
}
