package postgresservers

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// nextPrimary returns the node to which a primary moves now, or "".
func nextPrimary(now kind.State, s api.PostgresServer) string {
	if m, due := dueMove(now, Server{PostgresServer: s}, 0); due {
		return m.next.Node
	}
	return ""
}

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
		now := kind.State{Nodes: nodes, Pending: func() []api.Assignment { return nil }}
		if next := nextPrimary(now, s); next != c.next {
			t.Errorf("%s: the next primary is %q, want %q", name, next, c.next)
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
		if next := nextPrimary(now, s); next != want {
			t.Errorf("with %d instances to move, the next primary is %q, want %q", len(pending), next, want)
		}
	}
}

func TestPrimaryMovesBeforeItsUnitChanges(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		copies  int
		pending []int  // numbers of the copies whose units have yet to change
		text    string // of those units
		yielded bool
		due     bool
		next    string
	}{
		"nothing changes":           {copies: 3},
		"a replica changes first":   {copies: 3, pending: []int{1, 3}, text: "new"},
		"only the primary is left":  {copies: 3, pending: []int{1}, text: "new", due: true, next: "2"},
		"it only reloads its files": {copies: 3, pending: []int{1}, text: "old"},
		"it has no replica":         {copies: 1, pending: []int{1}, text: "new", due: true},
		"its clients already wait":  {copies: 1, pending: []int{1}, text: "new", yielded: true},
	} {
		s := Server{PostgresServer: api.PostgresServer{Name: "shop"}, Yielded: c.yielded}
		now := kind.State{Units: kind.Units{}, Values: kind.Values{}}
		var pending []api.Assignment
		for number := 1; number <= c.copies; number++ {
			a := api.Assignment{Node: fmt.Sprint(number), Service: s.Service(), Text: "old"}
			a.Unit = postgres.UnitName(s.PostgresServer, number)
			s.Copies = append(s.Copies, api.PostgresCopy{Number: number, Node: a.Node, State: api.CopyReplica})
			now.Nodes = append(now.Nodes, api.NodeRecord{Identity: api.Identity{Name: a.Node}})
			now.Assignments = append(now.Assignments, a)
			now.Units[a.Node] = map[string]api.UnitStatus{a.Unit: {Active: "active"}}
			if slices.Contains(c.pending, number) {
				a.Text = c.text
				pending = append(pending, a)
			}
		}
		s.Copies[0].State = api.CopyPrimary
		now.Pending = func() []api.Assignment { return pending }
		if m, due := dueMove(now, s, 1); due != c.due || due && (m.next.Node != c.next || !m.newUnit) {
			t.Errorf("%s: got %+v, due: %t", name, m, due)
		}
		Key.Set(now.Values, List{All: []Server{s}})
		if pinned := status(kind.View{Values: now.Values}).Pinned; (len(pinned) == 0) != c.yielded {
			t.Errorf("%s: the planner must leave %q alone", name, pinned)
		}
	}
}

// TestPrimaryLeadsUntilItStops has a unit whose stop is queued. In a shutdown, that waits for the primary's move.
func TestPrimaryLeadsUntilItStops(t *testing.T) {
	t.Parallel()
	patroni := kind.Controller{List: func(context.Context, string) (map[string][]byte, error) {
		return map[string][]byte{"leader": []byte("copy1"), "members/copy1": []byte(`{"role": "primary", "state": "running"}`)}, nil
	}}
	for shutsDown, want := range map[bool]string{true: api.CopyPrimary, false: api.CopySyncing} {
		s := Server{PostgresServer: api.PostgresServer{Name: "shop", Copies: []api.PostgresCopy{{Number: 1, Node: "main-1"}}}}
		now := kind.State{
			Nodes: kind.Nodes{{Identity: api.Identity{Name: "main-1"}, System: api.System{Stopping: shutsDown}}},
			Units: kind.Units{"main-1": {postgres.UnitName(s.PostgresServer, 1): {Active: "deactivating", Sub: "running"}}},
		}
		if _, err := Observe(t.Context(), patroni, now, &s); err != nil || s.Copies[0].State != want {
			t.Errorf("shutdown: %t; got %s and %v, want %s", shutsDown, s.Copies[0].State, err, want)
		}
	}
}
