package stacks

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

// deployed returns what the stack's outputs say about its places after an update.
func deployed(s *Spec) (ranges, addresses map[string]string) {
	ranges, addresses = map[string]string{}, map[string]string{}
	for _, zone := range s.zones() {
		ranges[zone.Name] = zone.CIDR
	}
	for _, node := range s.Identities() {
		addresses[node.Name] = node.Address
	}
	return ranges, addresses
}

// TestKeep changes the zones of existing stacks. Letters stand for zones, and one letter for each node: first the three
// main nodes, then the three data nodes.
func TestKeep(t *testing.T) {
	t.Parallel()
	type step struct{ zones, moving, nodes, parts string }
	for name, steps := range map[string][]step{
		"another zone": {
			{"abc", "", "abcabc", "a0 b1 c2"},
			{"abd", "", "abcabc", "a0 b1 c2 d3"},
			{"abd", "data-3", "abcabd", "a0 b1 c2 d3"},
			{"abd", "main-3", "abdabd", "a0 b1 d3"},
			{"abd", "", "abdabd", "a0 b1 d3"},
			{"cbd", "main-1 data-1", "cbdcbd", "b1 c2 d3"}, // the free part between the others
		},
		"another order": {{"abc", "", "abcabc", "a0 b1 c2"}, {"cab", "", "abcabc", "a0 b1 c2"}},
		"one more": {
			{"ab", "", "abaaba", "a0 b1"},
			{"abc", "", "abaaba", "a0 b1 c2"},
			{"abc", "main-2", "abaaba", "a0 b1 c2"}, // it is alone in its zone
			{"abc", "main-1 data-3", "cbaabc", "a0 b1 c2"},
		},
		"one less":  {{"abc", "", "abcabc", "a0 b1 c2"}, {"ac", "", "abcabc", "a0 b1 c2"}, {"ac", "main-2", "aacabc", "a0 b1 c2"}},
		"all other": {{"abc", "", "abcabc", "a0 b1 c2"}, {"def", "main-1", "dbcabc", "a0 b1 c2 d3 e4 f5"}, {"def", "main-2", "decabc", "a0 b1 c2 d3 e4 f5"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var before *Spec
			for _, step := range steps {
				zones := strings.Split(step.zones, "")
				for i := range zones {
					zones[i] = "eu-central-1" + zones[i]
				}
				s := parse(t, awsSpec+"  devctl:network: {zones: ["+strings.Join(zones, ", ")+"]}\n")
				if before != nil {
					ranges, addresses := deployed(before)
					s.Keep(ranges, addresses, strings.Fields(step.moving))
					// The cloud creates new subnets before it deletes old ones.
					for _, zone := range s.zones() {
						if old := ranges[zone.Name]; old == "" && slices.Contains(slices.Collect(maps.Values(ranges)), zone.CIDR) {
							t.Errorf("%v: the new zone %s has the range of an existing one, %s", step, zone.Name, zone.CIDR)
						}
					}
				}
				var nodes, parts []string
				addresses := map[string]string{}
				for _, node := range s.Identities() {
					nodes = append(nodes, node.Zone[len(node.Zone)-1:])
					if other, taken := addresses[node.Address]; taken {
						t.Errorf("%v: %s and %s have the address %s", step, other, node.Name, node.Address)
					}
					addresses[node.Address] = node.Name
				}
				for _, zone := range s.zones() {
					for part := range 1 << zoneBits {
						if s.plan().zone(part).String() == zone.CIDR {
							parts = append(parts, zone.Name[len(zone.Name)-1:]+string(rune('0'+part)))
						}
					}
				}
				slices.Sort(parts)
				if diff := cmp.Diff([]string{step.nodes, step.parts}, []string{strings.Join(nodes, ""), strings.Join(parts, " ")}); diff != "" {
					t.Errorf("%v (-want +got):\n%s", step, diff)
				}
				before = s
			}
		})
	}
}

// TestKeepInAnotherNetwork checks that a new network has no memory of the old one.
func TestKeepInAnotherNetwork(t *testing.T) {
	t.Parallel()
	ranges, addresses := deployed(parse(t, awsSpec+"  devctl:network: {zones: [eu-central-1c, eu-central-1b]}\n"))
	const other = awsSpec + "  devctl:network: {cidr: 10.11.0.0/16}\n"
	s := parse(t, other)
	s.Keep(ranges, addresses, nil)
	if diff := cmp.Diff(parse(t, other).Identities(), s.Identities()); diff != "" {
		t.Errorf("nodes (-want +got):\n%s", diff)
	}
}

// TestDeploymentKeepsPlaces checks that a deployment has the nodes where the outputs say they are.
func TestDeploymentKeepsPlaces(t *testing.T) {
	t.Parallel()
	before := parse(t, awsSpec)
	out := &Outputs{}
	out.Zones, out.Nodes = deployed(before)
	after := parse(t, awsSpec+"  devctl:network: {zones: [eu-central-1d, eu-central-1b, eu-central-1c]}\n")
	want, got := before.Deployment(api.ServiceImages{}, out), after.Deployment(api.ServiceImages{}, out)
	if diff := cmp.Diff(want.Nodes, got.Nodes); diff != "" {
		t.Errorf("nodes (-want +got):\n%s", diff)
	}
}
