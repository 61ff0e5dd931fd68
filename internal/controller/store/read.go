package store

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
)

// Read reads the whole state from etcd, with a quorum. An error means that nothing is known, and so that nothing may be
// changed.
func (db *Store) Read(ctx context.Context) (state.State, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	s := state.State{Planned: &db.planned, Volumes: map[string]string{}, Shared: map[string]bool{}}
	var seq int64
	documents := map[string]any{ // the keys with JSON, and where it goes
		discovery.DeploymentKey: &s.Deployment, discovery.ToldKey: &s.Told, discovery.ServicesKey: &s.Worked, discovery.RunsKey: &s.Runs,
		discovery.PlacementKey: &s.Placement, discovery.PasswordsKey: &s.Passwords, discovery.RevokedKey: &s.Revoked, discovery.ToldSeqKey: &seq,
		discovery.DrainedKey: &s.Drains, discovery.SparesKey: &s.Spares, discovery.ScalingKey: &s.Scaling, discovery.JoinedKey: &s.Joined,
		discovery.SSHKeysKey: &s.SSHKeys, discovery.SkippedKey: &s.Skipped, discovery.ProjectKey: &s.Project,
		discovery.AppsKey: &s.AppRecords, discovery.TrialsKey: &s.Trials,
	}
	endpointKey := discovery.SecretKey(api.SecretEndpoint)
	own := []clientv3.Op{
		clientv3.OpGet(discovery.NodesPrefix, clientv3.WithPrefix()),
		clientv3.OpGet(discovery.AssignmentsPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly()),
		clientv3.OpGet(discovery.SharedPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly()),
		clientv3.OpGet(discovery.ToldUnitsPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly()),
		clientv3.OpGet(discovery.VolumesPrefix, clientv3.WithPrefix()),
		clientv3.OpGet(discovery.ChangesPrefix, clientv3.WithPrefix()),
		clientv3.OpGet(endpointKey),
		clientv3.OpGet(api.FormatKey),
	}
	for key := range documents {
		own = append(own, clientv3.OpGet(key))
	}
	resp, err := db.Etcd.Txn(ctx).Then(append(own, db.keeperReads()...)...).Commit()
	if err != nil {
		return state.State{}, fmt.Errorf("read the cluster's state: %w", err)
	}
	found := map[string][]*mvccpb.KeyValue{} // by key or prefix
	for i, op := range own {
		found[string(op.KeyBytes())] = resp.Responses[i].GetResponseRange().Kvs
	}
	if err := checkFormat(found[api.FormatKey]); err != nil {
		return state.State{}, err
	}
	for key, into := range documents {
		if err := Decode(found[key], into); err != nil {
			return state.State{}, err
		}
	}
	if err := db.addTold(ctx, &s, found[discovery.ToldUnitsPrefix], resp.Header.Revision); err != nil {
		return state.State{}, err
	}
	s.Told.Seq = max(s.Told.Seq, seq)
	for _, kv := range found[discovery.SharedPrefix] {
		s.Shared[string(kv.Key)] = true
	}
	s.Revision, s.Changes = resp.Header.Revision, found[discovery.ChangesPrefix]
	for _, kv := range found[discovery.DeploymentKey] {
		s.Deployed, s.Stored = state.RevisionOf(kv.Value), kv.ModRevision
	}
	for _, kv := range found[discovery.PasswordsKey] {
		s.Replacing = kv.ModRevision
	}
	for _, kv := range found[endpointKey] {
		s.Endpoint.Cert = string(kv.Value) // followed by its key
	}
	for _, kv := range found[discovery.VolumesPrefix] {
		s.Volumes[strings.TrimPrefix(string(kv.Key), discovery.VolumesPrefix)] = string(kv.Value)
	}
	records := map[string][]byte{}
	for _, kv := range found[discovery.NodesPrefix] {
		records[strings.TrimPrefix(string(kv.Key), discovery.NodesPrefix)] = kv.Value
	}
	s.Nodes = discovery.ParseNodes(records)
	assigned, err := db.readAssignments(ctx, found[discovery.AssignmentsPrefix], s.Revision)
	if err != nil {
		return state.State{}, err
	}
	s.Units, s.Assignments = unitsOf(s.Nodes, assigned), slices.Grow(s.Assignments, len(assigned))
	for _, a := range assigned {
		s.Assignments = append(s.Assignments, a.Assignment)
	}
	if err := db.decodeKept(&s, resp.Responses[len(own):]); err != nil {
		return state.State{}, err
	}
	s.Correct()
	for i, n := range s.Nodes { // from here on, times of different machines are comparable
		s.Nodes[i].LastHeartbeat = n.LastHeartbeat.Add(-s.Told.Clocks[n.Name])
	}
	return s, nil
}

// checkFormat refuses keys that a newer controller has converted. stored is what etcd has at api.FormatKey.
func checkFormat(stored []*mvccpb.KeyValue) error {
	var found int
	if err := Decode(stored, &found); err != nil {
		return err
	}
	return version.CheckFormat(etcdData, found, version.KeysFormat)
}

// keeperReads returns the reads of the keepers' keys and secrets.
func (db *Store) keeperReads() (out []clientv3.Op) {
	for _, k := range db.Keepers {
		if k.Key != nil {
			out = append(out, clientv3.OpGet(k.Key.String()))
		}
		for _, name := range k.Secrets {
			out = append(out, clientv3.OpGet(discovery.SecretKey(name)))
		}
	}
	return out
}

// decodeKept adds the answers to keeperReads to the state.
func (db *Store) decodeKept(s *state.State, answers []*pb.ResponseOp) error {
	texts := map[string][]byte{}
	for _, answer := range answers {
		for _, kv := range answer.GetResponseRange().Kvs {
			texts[string(kv.Key)] = kv.Value
		}
	}
	s.Values, s.Secrets = kind.Values{}, map[string]string{}
	for _, k := range db.Keepers {
		if k.Key != nil {
			if err := k.Key.Decode(s.Values, texts[k.Key.String()]); err != nil {
				return err
			}
		}
		for _, name := range k.Secrets {
			s.Secrets[name] = string(texts[discovery.SecretKey(name)])
		}
	}
	return nil
}

// Look returns the latest state like Read, for requests that clients repeat until a server runs. Callers that wait at the same time
// share one answer of etcd. They must not change the result.
func (db *Store) Look(ctx context.Context) (state.State, error) {
	called := time.Now()
	db.seen.Lock()
	defer db.seen.Unlock()
	if db.seen.asked.Before(called) {
		db.seen.asked = time.Now()
		db.seen.state, db.seen.err = db.refresh(context.WithoutCancel(ctx), db.seen.state)
	}
	return db.seen.state, db.seen.err
}

// lastLook is what Look has last read.
type lastLook struct {
	sync.Mutex
	asked time.Time
	state state.State
	err   error
}

// refresh reads the state again if something in etcd has changed.
func (db *Store) refresh(ctx context.Context, s state.State) (state.State, error) {
	switch now, err := db.Get(ctx, discovery.DeploymentKey, clientv3.WithCountOnly()); {
	case err != nil:
		return state.State{}, fmt.Errorf("read the cluster's revision: %w", err)
	case now.Header.Revision == s.Revision:
		return s, nil
	}
	return db.Read(ctx)
}
