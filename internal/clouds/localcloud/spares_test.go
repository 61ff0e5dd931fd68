package localcloud

import (
	"strings"
	"testing"

	"devctl/api"
)

func TestMainsOnlyChooseAmongSpares(t *testing.T) {
	t.Parallel()
	g := Group{Nodes: []api.Identity{{Name: "worker-1"}}, Spares: []api.Identity{{Name: "worker-2"}, {Name: "worker-3"}}}
	for file, want := range map[string]string{
		``:                                      "worker-1 worker-2",
		`{"worker-2": false, "worker-3": 7}`:    "worker-1 worker-2",
		`{"worker-1": false, "worker-9": true}`: "worker-1 worker-2",
		`{"worker-2": false, "worker-3": true}`: "worker-1 worker-3",
	} {
		var names []string
		for _, n := range g.withSpares(decodeSpares(strings.NewReader(file)), []Node{{Name: "worker-2"}}).Nodes {
			names = append(names, n.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("with %s, the group has %s, want %s", file, got, want)
		}
	}
}
