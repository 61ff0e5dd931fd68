package controller

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/planner"
	"devctl/internal/redis"
	topology "devctl/internal/redis/cluster"
	"devctl/test/poll"
	"devctl/test/size"
)

// events follows the events of a cluster from the start until the test ends.
func (c *cluster) events(cli *api.Client) func() []api.Event {
	c.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var got []api.Event
	lock, done := make(chan struct{}, 1), make(chan struct{})
	go func() {
		defer close(done)
		_ = cli.Events(ctx, 0, func(e api.Event) error {
			lock <- struct{}{}
			defer func() { <-lock }()
			c.t.Logf("event %d: %s: %s", e.Seq, e.Level, e.Message)
			got = append(got, e)
			return nil
		})
	}()
	c.t.Cleanup(func() { cancel(); <-done })
	return func() []api.Event {
		lock <- struct{}{}
		defer func() { <-lock }()
		return slices.Clone(got)
	}
}

// waitEvent waits until an event contains the text.
func waitEvent(t *testing.T, events func() []api.Event, text string) api.Event {
	t.Helper()
	var found api.Event
	poll.Until(t, "an event says "+text, func() error {
		for _, e := range events() {
			if strings.Contains(e.Message, text) {
				found = e
				return nil
			}
		}
		return fmt.Errorf("no event says %q", text)
	})
	return found
}

func eventuallyStatus(t *testing.T, cli *api.Client, check func(api.Status) error) api.Status {
	t.Helper()
	var st api.Status
	poll.Until(t, "the status is as it should be", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		var err error
		if st, err = cli.Status(ctx); err != nil {
			return err
		}
		if err := check(st); err != nil {
			return fmt.Errorf("%w; problems: %s", err, strings.Join(st.Problems, "; "))
		}
		return nil
	})
	return st
}

func settled(st api.Status) error {
	if !st.Settled || !st.Healthy {
		return fmt.Errorf("settled %v, healthy %v", st.Settled, st.Healthy)
	}
	return nil
}

// TestDeployUntilSettled creates a whole stack of simulated nodes through the API and etcd, as in production.
func TestDeployUntilSettled(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	cli := c.admin()
	events := c.events(cli)
	d := api.Target{Deployment: controllertest.Deployment(2, 3)}
	agents := startAgents(t, c, d.Nodes)
	for _, n := range d.Nodes {
		waitEvent(t, events, n.Name+" joined (")
	}
	if st := eventuallyStatus(t, cli, func(api.Status) error { return nil }); st.Healthy || !slices.Contains(st.Problems, "nothing is deployed yet") {
		t.Errorf("before the deployment the status is healthy %v with problems %q", st.Healthy, st.Problems)
	}

	resp, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d.Deployment, Secrets: testSecrets})
	if err != nil {
		t.Fatal(err)
	}
	if !resp.Changed || resp.Seq == 0 {
		t.Errorf("the first deployment gives %+v", resp)
	}
	st := eventuallyStatus(t, cli, settled)
	if st.Deployed != resp.Revision || st.Endpoint.Holder != "worker-1" || !reflect.DeepEqual(st.Etcd, api.EtcdStatus{Members: 1, Healthy: 1, Leader: "main-1", Voters: []string{"main-1"}}) {
		t.Errorf("status is of %s, endpoint %+v, etcd %+v", st.Deployed, st.Endpoint, st.Etcd)
	}
	if c := st.Certificate; c.Owner != api.OwnerAdmin || time.Until(c.Expires) < 300*24*time.Hour { // the simulated agents report none
		t.Errorf("the next certificate to expire is %+v, want the client's", c)
	}
	var names []string
	for _, n := range st.Nodes {
		names = append(names, n.Name+" "+n.State)
	}
	if got := strings.Join(names, ", "); got != "main-1 ready, worker-1 ready, worker-2 ready, data-1 ready, data-2 ready, data-3 ready" {
		t.Errorf("nodes are %s", got)
	}
	for _, text := range []string{
		"new deployment " + resp.Revision,
		"redis-1.service on data-1 starts: first member of shard 1",
		"redis-1.service on data-1 is active",
		"Redis: forming, 8192 of 16384 slots",
		"Redis: slots assigned",
		"Redis: complete, 3 primaries and 3 replicas in sync",
		"HAProxy on worker-2 is up with 3 backends",
		"the endpoint 198.18.0.10 is held by worker-1",
		"settled: everything runs and is ready",
	} {
		if e := waitEvent(t, events, text); e.Seq <= resp.Seq {
			t.Errorf("%q has number %d, but the answer says that all before %d is older", text, e.Seq, resp.Seq)
		}
	}

	var placed api.Placement
	if err := json.Unmarshal([]byte(controllertest.Get(t, c.etcd(c.load("controller")), discovery.PlacementKey)), &placed); err != nil || len(placed.Redis) != 6 || len(placed.Balancers) != 2 {
		t.Errorf("the placement is %+v, %v", placed, err)
	}
	assigned, err := cli.Assignments(t.Context())
	if err != nil || assigned.Deployed != resp.Revision || len(assigned.Assignments) != 10 {
		t.Errorf("assigned is %d units of %s, %v", len(assigned.Assignments), assigned.Deployed, err)
	}
	if len(assigned.Live) != len(d.Nodes) || len(assigned.Silent) > 0 {
		t.Errorf("live are %v, silent %v", assigned.Live, assigned.Silent)
	}
	if left := planner.Assignments(d, assigned.Assignments); len(left) > 0 {
		t.Errorf("what is assigned is not what was deployed: %v", left)
	}

	again, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d.Deployment, Secrets: testSecrets})
	if err != nil || again.Changed || again.Revision != resp.Revision {
		t.Errorf("the same deployment again gives %+v, %v", again, err)
	}

	agents["data-2"].stop()
	waitEvent(t, events, "data-2 stopped sending heartbeats (last one at ")
	eventuallyStatus(t, cli, func(st api.Status) error {
		if st.Settled || st.Healthy || !slices.ContainsFunc(st.Problems, func(p string) bool { return strings.HasPrefix(p, "data-2 has been silent for ") }) {
			return errors.New("data-2 is not missed")
		}
		return nil
	})
	cert, _ := c.join(controllertest.Node(api.RoleData, 2, 100))
	startAgent(t, c, controllertest.Node(api.RoleData, 2, 100), cert)
	waitEvent(t, events, "data-2 sends heartbeats again, after ")
	eventuallyStatus(t, cli, settled)

	checkSequence(t, events())
}

// checkSequence checks that the events are numbered without gaps, and that none is reported twice in a row.
func checkSequence(t *testing.T, events []api.Event) {
	t.Helper()
	for i, e := range events {
		if e.Seq != int64(i+1) || e.Time.IsZero() {
			t.Errorf("event %d has number %d, time %v", i+1, e.Seq, e.Time)
		}
		if i > 0 && e.Message == events[i-1].Message {
			t.Errorf("told twice: %s", e.Message)
		}
	}
}

// TestFailedUnit checks that a unit that cannot start is reported with its last log lines, and that the next deployment
// repairs it.
func TestFailedUnit(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	cli := c.admin()
	events := c.events(cli)
	d := controllertest.Deployment(1, 1)
	d.Redis = api.RedisSpec{}
	d.Nodes = []api.Identity{controllertest.Node(api.RoleWorker, 1, 20)}
	cert, _ := c.join(d.Nodes[0])
	agent := startAgent(t, c, d.Nodes[0], cert)
	agent.mu.Lock()
	agent.broken["haproxy.service"] = "exit status 1\ncannot bind to :7010"
	agent.mu.Unlock()
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	if e := waitEvent(t, events, "haproxy.service on worker-1 failed:\n  exit status 1\n  cannot bind to :7010"); e.Level != "error" || e.Node != "worker-1" || e.Unit != "haproxy.service" {
		t.Errorf("the event is %+v", e)
	}
	eventuallyStatus(t, cli, func(st api.Status) error {
		if !slices.Contains(st.Problems, "haproxy.service on worker-1 is failed (failed); see why: devctl logs worker-1 haproxy.service") {
			return errors.New("the problems do not list the failed unit")
		}
		if st.Settled || st.Nodes[0].State != "degraded" {
			return fmt.Errorf("settled %v, %s is %s", st.Settled, st.Nodes[0].Name, st.Nodes[0].State)
		}
		return nil
	})
	agent.mu.Lock()
	delete(agent.broken, "haproxy.service")
	agent.mu.Unlock()
	d.Images.HAProxy = "haproxy:2"
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	eventuallyStatus(t, cli, settled)
	waitEvent(t, events, "haproxy.service on worker-1 is updated: its unit file changed")
}

// TestHandover stops the leading controller. Another one must continue where it was, and the old one's later writes
// must be rejected.
func TestHandover(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	stop := c.control(1, wholeRedis())
	cli := c.admin()
	root := c.etcd(c.load("controller"))
	elected := func(name string) *store.Term {
		var l *store.Term
		poll.Until(t, name+" is elected", func() error {
			resp, err := root.Get(t.Context(), discovery.ElectionKey+"/", clientv3.WithFirstCreate()...)
			if err != nil {
				return err
			}
			if len(resp.Kvs) == 0 || string(resp.Kvs[0].Value) != name {
				return errors.New("nobody is elected, or another")
			}
			kv := resp.Kvs[0]
			l = &store.Term{Store: &store.Store{Etcd: root}, Elected: clientv3.Compare(clientv3.CreateRevision(string(kv.Key)), "=", kv.CreateRevision)}
			return nil
		})
		return l
	}
	old := elected("main-1")
	if err := old.Write(t.Context(), clientv3.OpPut("/test", "1")); err != nil {
		t.Fatalf("the leader cannot write: %v", err)
	}
	c.control(2, wholeRedis())
	second := api.NewClient(c.apis[1:], c.clientTLS(c.issue("admin", "devctl:admin")))
	t.Cleanup(second.Close)
	events := c.events(second)
	cert, _ := c.join(controllertest.Node(api.RoleWorker, 1, 20))
	startAgent(t, c, controllertest.Node(api.RoleWorker, 1, 20), cert)
	waitEvent(t, events, "worker-1 joined")
	if h, err := cli.Health(t.Context()); err != nil || !h.Leader || h.Node != "main-1" {
		t.Errorf("the first controller says %+v, %v", h, err)
	}
	if h, err := second.Health(t.Context()); err != nil || h.Leader {
		t.Errorf("the second controller says %+v, %v", h, err)
	}

	stop()
	elected("main-2")
	if err := old.Write(t.Context(), clientv3.OpPut("/test", "2")); !errors.Is(err, store.ErrDeposed) {
		t.Errorf("the old leader's write gives %v, want %v", err, store.ErrDeposed)
	}
	c.apis = c.apis[1:]
	cert, _ = c.join(controllertest.Node(api.RoleWorker, 2, 20))
	startAgent(t, c, controllertest.Node(api.RoleWorker, 2, 20), cert)
	waitEvent(t, events, "worker-2 joined")
	checkSequence(t, events())
	if count := len(slices.DeleteFunc(events(), func(e api.Event) bool { return !strings.HasPrefix(e.Message, "worker-1 joined") })); count != 1 {
		t.Errorf("the new leader told %d times that worker-1 joined", count)
	}
}

// TestLostSession checks that a leader without a lease stops leading, and takes part in the next election.
func TestLostSession(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	root := c.etcd(c.load("controller"))
	var first int64
	leaderSince := func() (clientv3.LeaseID, int64) {
		resp, err := root.Get(t.Context(), discovery.ElectionKey+"/", clientv3.WithFirstCreate()...)
		if err != nil || len(resp.Kvs) == 0 {
			return 0, 0
		}
		return clientv3.LeaseID(resp.Kvs[0].Lease), resp.Kvs[0].CreateRevision
	}
	poll.Until(t, "the leader loses its lease", func() error {
		lease, since := leaderSince()
		if since == 0 {
			return errors.New("nobody is elected")
		}
		first = since
		_, err := root.Revoke(t.Context(), lease)
		return err
	})
	poll.Until(t, "it leads again", func() error {
		if _, since := leaderSince(); since <= first {
			return errors.New("it does not lead again")
		}
		return nil
	})
}

// TestConfirm checks that a leader that has lost its lease notices it before it sends commands to Redis.
func TestConfirm(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	root := c.etcd(c.load("controller"))
	confirmed := make(chan [2]error, 1)
	c.control(1, func(ctx context.Context, _ api.RedisSpec, _ []topology.Member, _ redis.Credentials, confirm func(context.Context) error) (api.RedisStatus, []string, error) {
		ctx = context.WithoutCancel(ctx) // the session may notice it too
		leading := confirm(ctx)
		resp, err := root.Get(ctx, discovery.ElectionKey+"/", clientv3.WithFirstCreate()...)
		if err == nil && len(resp.Kvs) == 1 {
			_, err = root.Revoke(ctx, clientv3.LeaseID(resp.Kvs[0].Lease))
		}
		if err != nil {
			return api.RedisStatus{}, nil, err
		}
		select {
		case confirmed <- [2]error{leading, confirm(ctx)}:
		default:
		}
		return api.RedisStatus{}, nil, nil
	})
	if _, err := c.admin().Deploy(t.Context(), api.DeployRequest{Deployment: controllertest.Deployment(2, 3), Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	select {
	case got := <-confirmed:
		if got[0] != nil || !errors.Is(got[1], store.ErrDeposed) {
			t.Errorf("with the lease: %v; without: %v", got[0], got[1])
		}
	case <-time.After(poll.Limit):
		t.Fatal("Redis was never looked at")
	}
}

// TestNoQuorum checks that with one of three members left, all reads and changes fail, and that the error says which
// member responds.
func TestNoQuorum(t *testing.T) {
	size.Long(t, "it waits for the controllers' timers")
	t.Parallel()
	c := newCluster(t, 3)
	c.control(1, wholeRedis())
	cli := c.admin()
	st := eventuallyStatus(t, cli, func(st api.Status) error {
		if st.Etcd.Healthy != 3 {
			return fmt.Errorf("%d members are healthy", st.Etcd.Healthy)
		}
		return nil
	})
	if st.Etcd.Members != 3 || !strings.HasPrefix(st.Etcd.Leader, "main-") {
		t.Errorf("etcd is %+v", st.Etcd)
	}
	c.members[1].Stop()
	eventuallyStatus(t, cli, func(st api.Status) error {
		if st.Etcd.Healthy != 2 || !slices.Contains(st.Problems, "etcd member main-2 is unhealthy") {
			return fmt.Errorf("etcd is %+v", st.Etcd)
		}
		return nil
	})
	c.members[2].Stop()
	refused := func(what string, call func(context.Context) error) {
		const want = "etcd has no quorum; members that respond: main-1; members that do not: main-2, main-3"
		poll.Until(t, what+" says why it fails", func() error { // on a busy machine, main-1 may be late too
			ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
			defer cancel()
			err := call(ctx)
			if err == nil {
				t.Fatalf("%s works without a quorum", what)
			}
			if refusal := (*api.Error)(nil); !errors.As(err, &refusal) || refusal.Status != 503 || refusal.Message != want {
				return fmt.Errorf("%w, want %s", err, want)
			}
			return nil
		})
	}
	refused("status", func(ctx context.Context) error {
		_, err := cli.Status(ctx)
		return err
	})
	refused("deploy", func(ctx context.Context) error {
		_, err := cli.Deploy(ctx, api.DeployRequest{Deployment: controllertest.Deployment(2, 3)})
		return err
	})
}
