package controller

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/plan"
	"devctl/internal/kinds/web/balancer"
)

var zoneName = regexp.MustCompile(`^[\w.-]{1,63}$`)

// correct replaces what the nodes' records say about things that the controllers know better. An attacker on a node can
// write anything into its record. So a record only counts for the state of what is assigned to its node.
func (s *state) correct() {
	s.elsewhere = map[string]string{}
	for i := range s.nodes {
		n := &s.nodes[i]
		plain(&n.ID, &n.Version, &n.Config, &n.Trust, (*string)(&n.Role), &n.Address)
		if !zoneName.MatchString(n.Zone) { // watchers get it in their environment
			n.Zone = ""
		}
		n.Identity, n.ID = s.identity(*n)
		n.HoldsEndpoint = n.HoldsEndpoint && slices.ContainsFunc(s.assignments, func(a api.Assignment) bool { return a.Node == n.Name && balancer.Runs(a) })
		kinds.Correct(n, s.assignments)
	}
}

// identity returns who a node is, and the ID of its machine. The deployment does not contain elastic workers. For them, the
// first record counts, with the address that a controller has checked.
func (s *state) identity(n api.NodeRecord) (api.Identity, string) {
	if s.deployment != nil {
		for _, id := range s.deployment.AllNodes() {
			if id.Name != n.Name {
				continue
			}
			if n.Address != id.Address {
				s.elsewhere[n.Name] = n.Address
			}
			return id, n.ID
		}
	}
	if t := s.told.Nodes[n.Name]; t.Elastic != nil { // its name belongs to one machine
		return *t.Elastic, t.ID
	}
	n.Address = cmp.Or(s.joined[n.Name], s.placement.Addresses()[n.Name], n.Address) // its data moves to other nodes
	return n.Identity, n.ID
}

// plain removes control characters except newlines from the texts. They could change what a terminal shows.
func plain(texts ...*string) {
	for _, text := range texts {
		*text = strings.Map(func(r rune) rune {
			if unicode.IsControl(r) && r != '\n' {
				return -1
			}
			return r
		}, *text)
	}
}

// placed returns where Redis and the load balancers are.
func (s state) placed() api.Placement {
	addresses := s.placement.Addresses()
	for _, n := range s.nodes {
		addresses[n.Name] = n.Address
	}
	for _, n := range s.deployment.Nodes {
		addresses[n.Name] = n.Address
	}
	_, sorted := plan.Sorted(*s.deployment, s.assignments)
	return balancer.Placement(sorted, addresses)
}

// publishPlacement stores where Redis and the load balancers are, if that has changed. Load balancers send clients to no
// other address. The list has all members of each shard, so a failover does not change it, and needs no controller.
func (l *leader) publishPlacement(ctx context.Context, s state) error {
	p := s.placed()
	if reflect.DeepEqual(p, s.placement) {
		return nil
	}
	if err := l.write(ctx, clientv3.OpPut(discovery.PlacementKey, encode(p))); err != nil {
		return fmt.Errorf("store the placement: %w", err)
	}
	return nil
}

// matters reports whether an event is more than another heartbeat of an unchanged node.
func matters(beats map[string]string, e *clientv3.Event) bool {
	key := string(e.Kv.Key)
	if e.Type == mvccpb.DELETE {
		delete(beats, key)
		return true
	}
	var r api.NodeRecord
	if json.Unmarshal(e.Kv.Value, &r) != nil || r.Name == "" || key != discovery.NodeKey(r.Name) {
		return true
	}
	r.ClearCounters()
	text, err := json.Marshal(r)
	if err != nil || beats[key] == string(text) {
		return err != nil
	}
	beats[key] = string(text)
	return true
}
