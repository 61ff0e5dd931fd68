package postgresservers

import (
	"fmt"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

func TestPrimaryLeavesAFullDisk(t *testing.T) {
	t.Parallel()
	low := []api.FullDisk{{Size: 1000, Free: 100, HasVolumes: true}}
	critical := []api.FullDisk{{Size: 1000, Free: 40, HasVolumes: true}}
	inSync := [3]string{api.CopyPrimary, api.CopyReplica, api.CopyReplica}
	for name, c := range map[string]struct {
		states [3]string
		disks  [3][]api.FullDisk
		next   string
	}{
		"all have room":        {states: inSync},
		"it is only low":       {inSync, [3][]api.FullDisk{low}, ""},
		"it is critical":       {inSync, [3][]api.FullDisk{critical}, "1"},
		"one replica is low":   {inSync, [3][]api.FullDisk{critical, low}, "2"},
		"all are full":         {inSync, [3][]api.FullDisk{critical, low, critical}, ""},
		"another disk is full": {inSync, [3][]api.FullDisk{{{Size: 1000}}}, ""},
		"no replica is in sync": {
			[3]string{api.CopyPrimary, api.CopySyncing, api.CopyDown}, [3][]api.FullDisk{critical}, "",
		},
	} {
		var s api.PostgresServer
		var nodes kind.Nodes
		for i, state := range c.states {
			s.Copies = append(s.Copies, api.PostgresCopy{Node: fmt.Sprint(i), State: state})
			nodes = append(nodes, api.NodeRecord{Identity: api.Identity{Name: fmt.Sprint(i)}, FullDisks: c.disks[i]})
		}
		if next, _ := betterReplica(kind.State{Nodes: nodes}, s); next.Node != c.next {
			t.Errorf("%s: the next primary is %q, want %q", name, next.Node, c.next)
		}
	}
}

func TestPrimaryFollowsTheServices(t *testing.T) {
	t.Parallel()
	s := api.PostgresServer{Copies: []api.PostgresCopy{{Node: "0", State: api.CopyPrimary}, {Node: "1", State: api.CopyReplica}}}
	stopping := api.NodeRecord{Identity: api.Identity{Name: "0"}, System: api.System{Stopping: true}}
	web := api.Assignment{Node: "0", Unit: "app-web-1.service", Service: "web", Instance: &api.Instance{}}
	for want, pending := range map[string][]api.Assignment{"": {web}, "1": nil} {
		now := kind.State{Nodes: kind.Nodes{stopping, {Identity: api.Identity{Name: "1"}}}}
		now.Pending = func() []api.Assignment { return pending }
		if next, _ := betterReplica(now, s); next.Node != want {
			t.Errorf("with %d instances to move, the next primary is %q, want %q", len(pending), next.Node, want)
		}
	}
}
