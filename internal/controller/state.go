package controller

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
	"devctl/internal/pki"
)

// etcdTimeout is the time limit for one read or write of etcd.
const etcdTimeout = 3 * time.Second

// state is everything the controller knows, read at one revision.
type state struct {
	revision    int64           // etcd's, when all of this was read
	deployment  *api.Deployment // nil before the first deployment
	deployed    string          // revision of the deployment
	stored      int64           // etcd's revision of the deployment
	worked      *worked         // nil if unknown
	runs        runs
	nodes       []api.NodeRecord
	elsewhere   map[string]string // by node: the address in its record, if the deployment has another one
	placement   api.Placement
	assignments []api.Assignment
	units       map[string]map[string]api.UnitStatus // by node, then unit
	shared      map[string]bool                      // the keys of shared files
	told        told
	toldParts   toldParts
	leading     bool                      // this controller leads, and decides what is left to do
	floods      []string                  // nodes that write too much to etcd; only the leader knows
	clocks      map[string]time.Duration  // how wrong the nodes' clocks are; only the leader knows
	volumes     map[string]string         // as in a deployment
	values      kind.Values               // of the keepers
	secrets     map[string]string         // likewise
	drains      map[string]string         // IDs of drained machines by node
	spares      []string                  // names of those that should be on
	planned     *atomic.Pointer[lastPlan] // the controller's; may be nil
	scaling     scaling
	passwords   passwords
	replacing   int64 // etcd's revision of the passwords that are being replaced
	revoked     revocations
	sshKeys     string             // as published
	joined      map[string]string  // by elastic worker: the address from which it has joined
	endpoint    pki.Pair           // certificate of the load balancers for clients; empty if there is none yet
	changes     []*mvccpb.KeyValue // by users, without an event yet
}

// read reads the whole state from etcd, with a quorum. An error means that nothing is known, and so that nothing may be
// changed.
func (c *controller) read(ctx context.Context) (state, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	s := state{planned: &c.planned, volumes: map[string]string{}, shared: map[string]bool{}}
	var seq int64
	documents := map[string]any{ // the keys with JSON, and where it goes
		discovery.DeploymentKey: &s.deployment, discovery.ToldKey: &s.told, discovery.ServicesKey: &s.worked, discovery.RunsKey: &s.runs,
		discovery.PlacementKey: &s.placement, discovery.PasswordsKey: &s.passwords, discovery.RevokedKey: &s.revoked, discovery.ToldSeqKey: &seq,
		discovery.DrainedKey: &s.drains, discovery.SparesKey: &s.spares, discovery.ScalingKey: &s.scaling, discovery.JoinedKey: &s.joined,
		discovery.SSHKeysKey: &s.sshKeys,
	}
	endpointKey := discovery.SecretKey(api.SecretEndpoint)
	own := []clientv3.Op{
		clientv3.OpGet(discovery.NodesPrefix, clientv3.WithPrefix()),
		clientv3.OpGet(discovery.AssignmentsPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly()),
		clientv3.OpGet(discovery.SharedPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly()),
		clientv3.OpGet(discovery.ToldUnitsPrefix, clientv3.WithPrefix()),
		clientv3.OpGet(discovery.VolumesPrefix, clientv3.WithPrefix()),
		clientv3.OpGet(discovery.ChangesPrefix, clientv3.WithPrefix()),
		clientv3.OpGet(endpointKey),
		clientv3.OpGet(api.FormatKey),
	}
	for key := range documents {
		own = append(own, clientv3.OpGet(key))
	}
	resp, err := c.etcd.Txn(ctx).Then(append(own, c.keeperReads()...)...).Commit()
	if err != nil {
		return state{}, fmt.Errorf("read the cluster's state: %w", err)
	}
	found := map[string][]*mvccpb.KeyValue{} // by key or prefix
	for i, op := range own {
		found[string(op.KeyBytes())] = resp.Responses[i].GetResponseRange().Kvs
	}
	if err := checkFormat(found[api.FormatKey]); err != nil {
		return state{}, err
	}
	for key, into := range documents {
		if err := decodeOne(found[key], into); err != nil {
			return state{}, err
		}
	}
	if err := s.addTold(found[discovery.ToldUnitsPrefix]); err != nil {
		return state{}, err
	}
	s.told.Seq = max(s.told.Seq, seq)
	for _, kv := range found[discovery.SharedPrefix] {
		s.shared[string(kv.Key)] = true
	}
	s.revision, s.changes = resp.Header.Revision, found[discovery.ChangesPrefix]
	for _, kv := range found[discovery.DeploymentKey] {
		s.deployed, s.stored = revisionOf(kv.Value), kv.ModRevision
	}
	for _, kv := range found[discovery.PasswordsKey] {
		s.replacing = kv.ModRevision
	}
	for _, kv := range found[endpointKey] {
		s.endpoint.Cert = string(kv.Value) // followed by its key
	}
	for _, kv := range found[discovery.VolumesPrefix] {
		s.volumes[strings.TrimPrefix(string(kv.Key), discovery.VolumesPrefix)] = string(kv.Value)
	}
	records := map[string][]byte{}
	for _, kv := range found[discovery.NodesPrefix] {
		records[strings.TrimPrefix(string(kv.Key), discovery.NodesPrefix)] = kv.Value
	}
	s.nodes = discovery.ParseNodes(records)
	assigned, err := c.readAssignments(ctx, found[discovery.AssignmentsPrefix], s.revision)
	if err != nil {
		return state{}, err
	}
	s.units, s.assignments = unitsOf(s.nodes, assigned), slices.Grow(s.assignments, len(assigned))
	for _, a := range assigned {
		s.assignments = append(s.assignments, a.Assignment)
	}
	if err := c.decodeKept(&s, resp.Responses[len(own):]); err != nil {
		return state{}, err
	}
	s.correct()
	for i, n := range s.nodes { // from here on, times of different machines are comparable
		s.nodes[i].LastHeartbeat = n.LastHeartbeat.Add(-s.told.Clocks[n.Name])
	}
	return s, nil
}

// look returns the latest state like read, for requests that clients repeat until a server runs. Callers that wait at the same time
// share one answer of etcd. They must not change the result.
func (c *controller) look(ctx context.Context) (state, error) {
	called := time.Now()
	c.seen.Lock()
	defer c.seen.Unlock()
	if c.seen.asked.Before(called) {
		c.seen.asked = time.Now()
		c.seen.state, c.seen.err = c.refresh(context.WithoutCancel(ctx), c.seen.state)
	}
	return c.seen.state, c.seen.err
}

// lastLook is what look has last read.
type lastLook struct {
	sync.Mutex
	asked time.Time
	state state
	err   error
}

// refresh reads the state again if something in etcd has changed.
func (c *controller) refresh(ctx context.Context, s state) (state, error) {
	limited, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	switch now, err := c.etcd.Get(limited, discovery.DeploymentKey, clientv3.WithCountOnly()); {
	case err != nil:
		return state{}, fmt.Errorf("read the cluster's revision: %w", err)
	case now.Header.Revision == s.revision:
		return s, nil
	}
	return c.read(ctx)
}

// update changes a value in etcd, which is stored as JSON, if the conditions hold. See kind.Store.
func update[T any](ctx context.Context, etcd *clientv3.Client, key string, change func(*T) error, conditions ...clientv3.Cmp) error {
	return kind.Key[T](key).Update(ctx, storeIn(etcd, conditions...), change)
}

// storeTimeout limits the attempts to store a change while other controllers store theirs.
const storeTimeout = 30 * time.Second

// storeIn returns a store that only writes while the conditions hold.
func storeIn(etcd *clientv3.Client, conditions ...clientv3.Cmp) kind.Store {
	once := func(ctx context.Context, key string, change func([]byte) ([]byte, error)) (conflict bool, err error) {
		ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
		defer cancel()
		resp, err := etcd.Get(ctx, key)
		if err != nil {
			return false, err
		}
		old := &mvccpb.KeyValue{}
		if len(resp.Kvs) > 0 {
			old = resp.Kvs[0]
		}
		text, err := change(old.Value)
		if err != nil || bytes.Equal(text, old.Value) {
			return false, err
		}
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", old.ModRevision)
		op := clientv3.OpPut(key, string(text))
		if text == nil {
			op = clientv3.OpDelete(key)
		}
		done, err := etcd.Txn(ctx).If(append(conditions, unchanged)...).Then(op).Commit()
		return err == nil && !done.Succeeded, err
	}
	return func(ctx context.Context, key string, change func([]byte) ([]byte, error)) error {
		ctx, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		// Each conflict means that another change has succeeded. A failed condition may stay.
		for attempt := 0; attempt < storeAttempts || len(conditions) == 0; attempt++ {
			if conflict, err := once(ctx, key, change); !conflict {
				return err
			}
		}
		return errors.New("too many concurrent changes, or another controller leads")
	}
}

func decodeOne(kvs []*mvccpb.KeyValue, into any) error {
	if len(kvs) == 0 {
		return nil
	}
	if err := json.Unmarshal(kvs[0].Value, into); err != nil {
		return fmt.Errorf("decode %s: %w", kvs[0].Key, err)
	}
	return nil
}

// node returns the record of a live node.
func (s state) node(name string) (api.NodeRecord, bool) { return kind.Nodes(s.nodes).Node(name) }

// records returns the records of the live nodes by name, for callers that need many.
func (s state) records() map[string]*api.NodeRecord {
	out := make(map[string]*api.NodeRecord, len(s.nodes))
	for i := range s.nodes {
		out[s.nodes[i].Name] = &s.nodes[i]
	}
	return out
}

// missedBeat is how much older than another node's record one is when its node has missed a heartbeat. Heartbeats come
// every 3 s.
const missedBeat = 4 * time.Second

// target returns what should run, with every expected node. The stored deployment does not name elastic workers.
func (s state) target() api.Deployment {
	live, silent := s.around()
	d := s.deployment.WithSpares(s.expectedSpares())
	d.Scaled = s.scaled()
	d = kind.Complete(plan.Expected(d, live, silent, s.assignments), s.values).WithEnvironments()
	d.Volumes, d.Runs, d.Passwords = s.volumes, s.runs.Due, s.passwords.valid()
	d.Sizes, d.Drained = map[string]int64{}, s.drained()
	records := s.records()
	for _, n := range d.Nodes {
		record, responds := records[n.Name]
		switch {
		case n.Role != api.RoleWorker && d.Disks[n.Name].ID == "":
		case !responds:
			d.Silent = append(d.Silent, n.Name)
		case record.Memory > 0:
			d.Sizes[n.Name] = s.memoryForServices(*record)
		}
	}
	d.Lost = s.lost()
	s.estimateSpares(d)
	return d
}

// memoryForServices returns how many bytes services may reserve on a node. A data node keeps half of its memory free, because
// Redis may hold its data twice while it saves it.
func (s state) memoryForServices(n api.NodeRecord) int64 {
	if n.Role != api.RoleData {
		return int64(n.Memory)
	}
	size := int64(n.Memory) / 2
	for _, a := range s.assignments {
		if a.Node == n.Name {
			size -= kinds.Reserves(s.deployment, a)
		}
	}
	return max(1, size) // 0 would mean that it is unknown
}

// around returns the live nodes, and the elastic workers that are silent but still expected.
func (s state) around() (live, silent []api.Identity) {
	for _, n := range s.nodes {
		live = append(live, n.Identity)
	}
	for _, name := range slices.Sorted(maps.Keys(s.told.Nodes)) {
		if elastic := s.told.Nodes[name].Elastic; elastic != nil {
			silent = append(silent, *elastic)
		}
	}
	return live, silent
}

// expects reports whether the node is part of the stack. Before the first deployment, any node may be.
func (s state) expects(name string) bool { return s.expected()(name) }

// expected returns expects, for callers that ask about many nodes.
func (s state) expected() func(name string) bool {
	names := sync.OnceValue(func() map[string]bool {
		out := map[string]bool{}
		for _, n := range s.target().Nodes {
			out[n.Name] = true
		}
		return out
	})
	return func(name string) bool { return s.deployment == nil || names()[name] }
}

// holders returns the live nodes that hold the endpoint's address. The record of a killed node stays until its lease
// ends. If another node has taken the address since and still sends heartbeats, the claim of the killed node no longer
// counts.
func (s state) holders() []string {
	var claims []api.NodeRecord
	var latest time.Time
	for _, n := range s.nodes {
		if n.HoldsEndpoint {
			claims = append(claims, n)
			if n.LastHeartbeat.After(latest) {
				latest = n.LastHeartbeat
			}
		}
	}
	var out []string
	for _, n := range claims {
		if latest.Sub(n.LastHeartbeat) < missedBeat {
			out = append(out, n.Name)
		}
	}
	return out
}

// observed returns the state in the form that the planner needs.
func (s state) observed() plan.Observed {
	judged := s.judge()
	o := plan.Observed{Live: map[string]bool{}, Records: s.nodes, Units: s.units, Lagging: judged.Lagging, Emptied: judged.Emptied, Changed: s.changed(), Ended: s.ended()}
	for _, n := range s.nodes {
		o.Live[n.Name] = true
	}
	o.Lost = s.lost()
	if holders := s.holders(); len(holders) == 1 {
		o.Holder = holders[0]
	}
	return o
}
