package cluster

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

func TestAnnouncedPorts(t *testing.T) {
	t.Parallel()
	const shared, endpoint = 7102, "198.18.0.10"
	for name, tc := range map[string]struct {
		host        string
		unforwarded bool
		have, dead  []int // the ports of the members, and of failed ones that are still listed
		want        []int
	}{
		"a new shard":              {host: endpoint, have: []int{shared, shared}, want: []int{17205, 17206}},
		"the ports are still shut": {host: endpoint, unforwarded: true, have: []int{shared, 17206}, want: []int{shared, 17206}},
		"nothing to do":            {host: endpoint, have: []int{17208, 17205}, want: []int{17208, 17205}},
		"a successor":              {host: endpoint, have: []int{17206, shared}, dead: []int{17205}, want: []int{17206, 17207}},
		"a failed member's port":   {host: endpoint, have: []int{17205, 17206}, dead: []int{17205}, want: []int{17207, 17206}},
		"no port is left":          {host: endpoint, have: []int{17205, shared}, dead: []int{17206, 17207, 17208}, want: []int{17205, shared}},
		"clients connect directly": {have: []int{17205, shared}, want: []int{shared, shared}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var nodes []node
			for i, port := range append(tc.have, tc.dead...) {
				nodes = append(nodes, node{id: fmt.Sprint(i), host: tc.host, port: port})
			}
			var members []Member
			seen := map[string]observation{}
			got := map[string]string{}
			want := map[string]string{}
			for i, port := range tc.have {
				m := Member{Address: fmt.Sprintf("198.18.0.10%d:%d", i, shared), Shard: 2, Forwarded: !tc.unforwarded}
				members = append(members, m)
				seen[m.Address] = observation{self: nodes[i], nodes: nodes}
				got[m.Address] = fmt.Sprint(port)
				want[m.Address] = fmt.Sprint(tc.want[i])
			}

			for _, s := range draw(api.RedisSpec{Shards: 2}, members, seen, nil).announcePorts() {
				got[s.address] = s.command[3]
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("ports (-want +got):\n%s", diff)
			}
		})
	}
}
