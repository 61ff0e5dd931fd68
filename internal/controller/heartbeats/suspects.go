package heartbeats

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/base/backoff"
)

const (
	// overdue is the age of a node's last heartbeat from which on its machine is asked.
	overdue      = 3250 * time.Millisecond
	suspectPause = 250 * time.Millisecond
)

// Suspects finds the nodes that are probably lost, some seconds before their records are removed. Their heartbeat is
// overdue, and their machine answers no connection. A busy machine does answer, and so does one without an agent.
type Suspects struct {
	mu    sync.Mutex
	nodes map[string]*watched
}

type watched struct {
	address string
	heard   time.Time // zero if this leader has not heard it yet
	suspect bool
}

// Among watches exactly these nodes from now on, and returns the sorted names of the suspects.
func (s *Suspects) Among(live []api.NodeRecord) (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	nodes := make(map[string]*watched, len(live))
	for _, n := range live {
		node := s.nodes[n.Name]
		if node == nil || node.address != n.Address {
			node = &watched{address: n.Address}
		}
		nodes[n.Name] = node
		if node.suspect {
			names = append(names, n.Name)
		}
	}
	s.nodes = nodes
	slices.Sort(names)
	return names
}

// Hear records a heartbeat that arrives now.
func (s *Suspects) Hear(name string, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if node := s.nodes[name]; node != nil {
		node.heard = now
		node.suspect = false
	}
}

// Run calls found after each new suspect, until ctx ends.
func (s *Suspects) Run(ctx context.Context, found func()) error {
	for range backoff.Ticks(ctx, suspectPause) {
		if s.look(ctx, time.Now(), nodecall.IsSilent) {
			found()
		}
	}
	return context.Cause(ctx)
}

// look asks the machines whose heartbeats are overdue. It reports whether there is a new suspect.
func (s *Suspects) look(ctx context.Context, now time.Time, silent func(ctx context.Context, address string) bool) (news bool) {
	isLate := func(node *watched) bool { return !node.suspect && now.Sub(node.heard) >= overdue }
	s.mu.Lock()
	late := slices.DeleteFunc(slices.Collect(maps.Values(s.nodes)), func(node *watched) bool { return !isLate(node) })
	s.mu.Unlock()
	var all sync.WaitGroup
	for _, node := range late {
		all.Go(func() {
			lost := silent(ctx, node.address)
			s.mu.Lock()
			defer s.mu.Unlock()
			switch {
			case !isLate(node):
			case lost:
				node.suspect = true
				news = true
			default: // it is asked again later
				node.heard = now
			}
		})
	}
	all.Wait()
	return news
}
