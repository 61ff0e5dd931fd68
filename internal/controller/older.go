package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
)

// maxObserved is how many keys below observedOf a node may write. Any node can claim to be old, and must not fill etcd that way.
// A node of the first release has a unit for each shard, and a few more.
const maxObserved = api.MaxShards + 8

// observedOf returns the prefix below which an agent of the first release writes a key for each assigned unit. The controllers do
// not read them. But they are in one transaction with the node's record, so its heartbeat fails without them.
func observedOf(node string) string { return api.KeyRoot + "observed/" + node + "/" }

// age is what a controller knows about the release of a node's agent.
type age int

const (
	unknownAge   age = iota // the node is silent, and its role in etcd shows what it was
	firstRelease            // or it may be: the second release joins with the same version
	laterRelease
)

// ageOf returns what a node's record says about its agent.
func (s state) ageOf(node string) age {
	switch record, live := s.node(node); {
	case !live:
		return unknownAge
	case record.OfFirstRelease():
		return firstRelease
	}
	return laterRelease
}

// grantsByAge returns the result of grants, and what an agent of the first release needs in addition.
func (c *controller) grantsByAge(ctx context.Context, node string, role api.Role, agent age, assignments []api.Assignment) ([]grant, error) {
	want := grants(node, role, assignments)
	if agent == laterRelease {
		return want, nil
	}
	have, err := c.grantsOf(ctx, roleOf(node))
	if err != nil && !errors.Is(err, rpctypes.ErrRoleNotFound) {
		return nil, err
	}
	observed := observedOf(node)
	if agent == unknownAge && !slices.ContainsFunc(have, func(g grant) bool { return strings.HasPrefix(g.key, observed) }) {
		return want, nil
	}
	// In the endpoint's election, such a worker writes a key with a random name. It keeps this right, but no node gains it.
	election := prefix(discovery.EndpointPrefix)
	if at := slices.Index(want, election); at >= 0 {
		election.write = true
		want[at].write = slices.Contains(have, election)
	}
	// The agent deletes the key of a unit some time after its assignment is gone.
	written, err := c.etcd.Get(ctx, observed, clientv3.WithPrefix(), clientv3.WithKeysOnly(), clientv3.WithLimit(maxObserved))
	if err != nil {
		return nil, fmt.Errorf("read which units %s reports: %w", node, err)
	}
	var keys []string
	for _, kv := range written.Kvs {
		keys = append(keys, string(kv.Key))
	}
	for _, a := range assignments {
		if a.Node == node && len(keys) < maxObserved && !slices.Contains(keys, observed+a.Unit) {
			keys = append(keys, observed+a.Unit)
		}
	}
	for _, key := range keys {
		want = append(want, grant{key: key, write: true})
	}
	return want, nil
}
