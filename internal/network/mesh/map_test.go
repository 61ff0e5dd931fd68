package mesh

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"devctl/units"
)

func TestAddressesAreUniqueAndStay(t *testing.T) {
	node := netip.MustParseAddr("198.18.0.21")
	allocated := func(first int, older ...Map) Map {
		m := Map{Services: []Service{{Name: "web"}}}
		for n := first; n < 10000; n++ {
			m.Services[0].Instances = append(m.Services[0].Instances, Instance{Unit: fmt.Sprint("app-web-", n), Node: node})
		}
		m.Allocate([]netip.Addr{node}, older...)
		return m
	}
	before, err := Parse(allocated(5000).File().Content)
	after := allocated(0, before)
	if err != nil || !slices.EqualFunc(before.Services[0].Instances, after.Services[0].Instances[5000:], func(a, b Instance) bool { return a.Address == b.Address }) {
		t.Errorf("new instances have changed the addresses of others: %v", err)
	}
	taken := map[netip.Addr]bool{after.Nodes[node]: true}
	for _, i := range after.Services[0].Instances {
		if taken[i.Address] || !netip.MustParsePrefix(units.InstanceNetwork).Contains(i.Address) {
			t.Fatalf("%s has the address %s", i.Unit, i.Address)
		}
		taken[i.Address] = true
	}
}

func TestFileHasNoPlaceholders(t *testing.T) {
	const name = "${secret:redis-password}"
	text := Map{Services: []Service{{Search: []string{name}}}}.File().Content
	if m, err := Parse(text); err != nil || m.Services[0].Search[0] != name || strings.Contains(text, name) {
		t.Errorf("%v:\n%s", err, text)
	}
}
