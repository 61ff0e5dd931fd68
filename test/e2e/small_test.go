package e2e

import (
	"testing"
	"time"

	"devctl/api"
	"devctl/test/size"
)

// TestSmallStack checks that a single main node never loses etcd's data, and that the stack can grow.
func TestSmallStack(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2esmall", "198.18.141.0/24")
	s.small(t)
	s.serve(t, "services: {web: {build: web, ports: ['80:8080'], environment: {COLOUR: green}}}")
	s.must(t, "up", "--yes")
	s.healthy(t, 2)
	s.must(t, "service", "mark", "web", "up") // only etcd knows this, and no deployment repeats it
	remembers := func(t *testing.T, nodes int, replace func()) {
		t.Helper()
		old := node(t, s.status(t), "main-1").ID
		replace()
		st := s.healthy(t, nodes, time.Now())
		if node(t, st, "main-1").ID == old || st.Services[len(st.Services)-1].Marked != api.MarkUp {
			t.Fatalf("main-1 is not new, or has lost the mark: %+v", st)
		}
		waitForPage(t, "http://"+s.endpoint(), "web-1 green\n")
	}
	s.step(t, "the main node is lost", func(t *testing.T, s *stack) {
		remembers(t, 2, func() { remove(t, s.mains(t)...) })
	})
	s.step(t, "the main node is rolled", func(t *testing.T, s *stack) {
		s.must(t, "roll", "--yes") // nothing is outdated
		remembers(t, 2, func() { s.must(t, "roll", "main-1", "--yes") })
	})
	s.step(t, "all machines are replaced", func(t *testing.T, s *stack) {
		size.Repeat(t, "the roll has replaced the main node, and TestUpgrade replaces all")
		s.editSpec(t, "[a, b, c]", "[b, c, a]")
		remembers(t, 2, func() { s.must(t, "up", "--yes") })
	})
	s.step(t, "a snapshot is restored", func(t *testing.T, s *stack) {
		s.must(t, "etcd", "snapshot", "save", "small.db")
		s.must(t, "service", "mark", "web", "down")
		remembers(t, 2, func() { s.must(t, "etcd", "snapshot", "restore", "small.db", "--force", s.name, "--yes") })
	})
	s.step(t, "it grows to three main nodes", func(t *testing.T, s *stack) {
		s.editSpec(t, "count: 1", "count: 3")
		remembers(t, 4, func() { s.must(t, "up", "--yes") })
		if left := docker(t, "volume", "ls", "--quiet", "--filter", "name=devctl-"+s.name+"-etcd"); left != "" {
			t.Errorf("the volume %s is left", left)
		}
	})
}
