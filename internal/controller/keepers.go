package controller

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
)

// forKeepers returns what keepers can use of the controller.
func (c *controller) forKeepers() kind.Controller {
	return kind.Controller{
		Log: c.log, Store: storeIn(c.etcd), Secret: c.secret, CreateSecret: c.createSecret, Backups: c.place, Record: c.record, Unavailable: c.unavailable,
		Archives: kinds.Archives, Nodes: c.agents, Users: c.usersWithAccess, Needs: kinds.Needs,
		Status: func(ctx context.Context) (api.Status, error) {
			_, st, err := c.readStatus(ctx)
			return st, err
		},
		List: func(ctx context.Context, prefix string) (map[string][]byte, error) {
			found, err := discovery.List(ctx, c.etcd, prefix)
			return found.Values, err
		},
		Look: func(ctx context.Context) (kind.State, error) {
			s, err := c.look(ctx)
			return s.forKeepers(s.now(c.self.Name, time.Now())), err
		},
	}
}

// forKeepers returns what keepers can use of the leader.
func (l *leader) forKeepers() kind.Leader {
	c := l.controller.forKeepers()
	c.Store = storeIn(l.etcd, l.elected)
	return kind.Leader{
		Controller: c, Authority: l.authority, Now: l.now, Confirm: l.confirm, Publish: l.publish,
		Hurry: func() { l.hurried = time.Now() },
		PlaceVolume: func(ctx context.Context, name, location string) error {
			return l.write(ctx, clientv3.OpPut(discovery.VolumeKey(name), location))
		},
		Forget: func(ctx context.Context, prefix string) error {
			return l.write(ctx, clientv3.OpDelete(prefix, clientv3.WithPrefix()))
		},
		ForgetVolume: func(ctx context.Context, name string) error {
			return l.write(ctx, clientv3.OpDelete(discovery.VolumeKey(name)))
		},
	}
}

// forKeepers returns what keepers know of the state. It shares its maps with s, so the leader sees what they change.
func (s state) forKeepers(now time.Time) kind.State {
	return kind.State{
		Time: now, Deployment: s.withEnvironments().deployment, Nodes: s.nodes, Assignments: s.assignments, Units: s.units, Volumes: s.volumes,
		Spares: s.spares, Values: s.values, Secrets: s.secrets, Target: s.target,
		Sorted: func() (api.Deployment, []api.Assignment) { return plan.Sorted(s.target(), s.assignments) },
		Pending: func() (out []api.Assignment) {
			for _, op := range s.operations() {
				out = append(out, op.Assignment)
			}
			return out
		},
	}
}

// keeperReads returns the reads of the keepers' keys and secrets.
func (c *controller) keeperReads() (out []clientv3.Op) {
	for _, k := range c.keepers {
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
func (c *controller) decodeKept(s *state, answers []*pb.ResponseOp) error {
	texts := map[string][]byte{}
	for _, answer := range answers {
		for _, kv := range answer.GetResponseRange().Kvs {
			texts[string(kv.Key)] = kv.Value
		}
	}
	s.values, s.secrets = kind.Values{}, map[string]string{}
	for _, k := range c.keepers {
		if k.Key != nil {
			if err := k.Key.Decode(s.values, texts[k.Key.String()]); err != nil {
				return err
			}
		}
		for _, name := range k.Secrets {
			s.secrets[name] = string(texts[discovery.SecretKey(name)])
		}
	}
	return nil
}

// warnings returns those of the keepers, and why there is no new snapshot.
func (c *controller) warnings(s state, now time.Time) (out []string) {
	for _, k := range c.keepers {
		if k.Warnings != nil {
			out = append(out, k.Warnings(s.forKeepers(now))...)
		}
	}
	if problem := kind.Backups.In(s.values).SnapshotProblem; problem != "" && s.deployment != nil {
		out = append(out, "etcd's last snapshot failed: "+problem)
	}
	return out
}

// publish stores a value with the election's lease.
func (l *leader) publish(ctx context.Context, key string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return l.write(ctx, clientv3.OpPut(key, string(text), clientv3.WithLease(l.lease)))
}

func (c *controller) secret(ctx context.Context, name string) (string, error) {
	text, _, found, err := discovery.GetRaw(ctx, c.etcd, discovery.SecretKey(name))
	if err == nil && !found {
		err = fmt.Errorf("%w %q", kind.ErrNoSecret, name)
	}
	return string(text), err
}

// createSecret creates a random secret, unless it exists.
func (c *controller) createSecret(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	key := discovery.SecretKey(name)
	_, err := c.etcd.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(key), "=", 0)).Then(clientv3.OpPut(key, rand.Text())).Commit()
	return err
}

// place returns where the stack stores backups, or nil for nowhere.
func (c *controller) place(d *api.Deployment) backup.Place {
	place, _ := c.places(d)
	return place
}
