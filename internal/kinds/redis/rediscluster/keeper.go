package rediscluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/internal/redis/cluster"
)

// stepTimeout is the time limit for one step of the Redis Cluster.
const stepTimeout = 8 * time.Second

// Key ends with the leader's election. Without a leader, an old status would look like a current one.
const Key kind.Key[Observation] = api.KeyRoot + "redis"

// Observation is the Redis Cluster as the leader last saw it.
type Observation struct {
	api.RedisStatus
	// Machines are the IDs of the machines that were live when the check started, by node. It leaves out machines that
	// came later, even if they replace another one.
	Machines map[string]string `json:"machines,omitempty"`
	// Incidents are by shard, from 1.
	Incidents map[int]redis.Incidents `json:"incidents,omitempty"`
}

// Status returns the status of the cluster, also if the leader has seen none.
func (s Observation) Status() api.RedisStatus {
	s.State = cmp.Or(s.State, "none")
	return s.RedisStatus
}

// AddTo implements kind.Part.
func (s Observation) AddTo(st *api.Status) { st.Redis = s.Status() }

// Reconcile is the type of Reconcile of a cluster.Keeper. Tests replace it.
type Reconcile func(context.Context, api.RedisSpec, []cluster.Member, redis.Credentials, func(context.Context) error) (api.RedisStatus, []string, error)

// Keeper returns the keeper that forms the cluster and keeps it healthy.
func Keeper(reconcile Reconcile) kind.Keeper {
	k := &keeper{reconcile: reconcile, due: wake.New()}
	return kind.Keeper{Key: Key, Pass: k.pass, Work: k.work}
}

type keeper struct {
	reconcile Reconcile
	due       wake.Signal // slots have to move
	incidents incidentLog // only for passes
}

// pass takes the next step, and stores the new status for all controllers.
func (k *keeper) pass(ctx context.Context, leader kind.Leader, current kind.State) ([]api.Event, error) {
	members := Members(current)
	if len(members) == 0 {
		Key.Set(current.Values, Observation{})
		return nil, nil
	}

	served := Key.In(current.Values).State == "ok"
	seen := Observation{
		State: "fail", Problems: []string{"the controller cannot read the status of the Redis Cluster"},
		Machines: map[string]string{},
	}
	for _, node := range current.Nodes {
		seen.Machines[node.Name] = node.ID
	}
	Key.Set(current.Values, seen)

	admin, err := Admin(ctx, leader.Controller)
	if err != nil {
		return nil, fmt.Errorf("manage the Redis Cluster: %w", err)
	}
	workCtx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	status, done, err := k.reconcile(workCtx, current.Deployment.Redis, members, admin, leader.Confirm)

	var emitted []api.Event
	for _, what := range done {
		emitted = append(emitted, api.Event{Level: kind.Info, Message: "Redis: " + what})
		leader.Hurry() // the members do not notify the leader
	}
	if err != nil {
		err = fmt.Errorf("manage the Redis Cluster: %w", err)
	}
	if status.State == "" { // it could not even observe the cluster
		return emitted, err
	}

	if served && status.State == "fail" {
		leader.Hurry() // if the primary comes back empty before an election, clients wait for the next pass
	}

	seen.RedisStatus = status
	seen.Incidents = k.incidents.update(ctx, status, admin, current.Time)
	Key.Set(current.Values, seen)
	if writeErr := leader.Publish(ctx, Key.String(), seen); writeErr != nil {
		err = errors.Join(err, fmt.Errorf("store the Redis status: %w", writeErr))
	}
	if status.Resharding != nil {
		k.due.Send()
	}
	return emitted, err
}

// Admin returns the credentials with which controllers manage the cluster.
func Admin(ctx context.Context, c kind.Controller) (redis.Credentials, error) {
	password, err := c.Secret(ctx, api.SecretRedisAdmin)
	return redis.Credentials{User: api.RedisUserAdmin, Password: password}, err
}

// Members returns the assigned Redis members on nodes that are part of the stack, or that are live while their
// data moves to other nodes.
func Members(s kind.State) []cluster.Member {
	nodes := map[string]api.Identity{}
	for _, n := range s.Nodes {
		nodes[n.Name] = n.Identity
	}
	for _, n := range s.Deployment.Nodes {
		nodes[n.Name] = n
	}
	var out []cluster.Member
	_, assignments := s.Sorted()
	forwards := s.Deployment.Balancer.Shards > 0 && reachable(s)
	for _, a := range assignments {
		n, known := nodes[a.Node]
		if a.Shard == 0 || !known {
			continue
		}

		instance, reported := instanceOf(s, a)
		out = append(out, cluster.Member{
			Node: n.Name, Zone: n.Zone, Shard: a.Shard,
			Address:   kind.HostPort(n.Address, api.RedisPort(a.Shard)),
			Ready:     s.Units[a.Node][a.Unit].Ready(),
			Reduced:   instance.Copy == api.CopyNone,
			Forwarded: forwards && reported && !instance.Direct,
		})
	}
	return out
}

// instanceOf returns what a node reports about its member, if anything.
func instanceOf(s kind.State, a api.Assignment) (api.RedisInstance, bool) {
	n, _ := s.Node(a.Node)
	return lists.Find(n.Redis, func(r api.RedisInstance) bool { return r.Shard == a.Shard })
}

// Owners returns a function that asks the members for the current primaries.
func Owners(s kind.State, admin redis.Credentials) func(context.Context) (redis.Owners, error) {
	addresses := lists.Map(Members(s), func(m cluster.Member) string { return m.Address })
	return func(ctx context.Context) (redis.Owners, error) { return cluster.Owners(ctx, addresses, admin) }
}
