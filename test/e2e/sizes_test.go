package e2e

import (
	"regexp"
	"strconv"
	"testing"
)

func (s *stack) withOneMain(t *testing.T) {
	t.Helper()
	s.editSpec(t, "main:\n      count: 3", "main:\n      count: 1")
}

func (s *stack) withOneWorker(t *testing.T) {
	t.Helper()
	s.editSpec(t, "min: 2", "min: 1")
	s.editSpec(t, "max: 2", "max: 1")
}

// small leaves one main node and one worker in the spec, as `devctl init` does. It is the fastest stack.
func (s *stack) small(t *testing.T) {
	t.Helper()
	s.withoutRedis(t)
	s.withOneMain(t)
	s.withOneWorker(t)
}

// lean leaves one main node and one worker next to the data nodes. A soak keeps all nodes.
func (s *stack) lean(t *testing.T) {
	t.Helper()
	if !soaking() {
		s.withOneMain(t)
		s.withOneWorker(t)
	}
}

var groupSize = regexp.MustCompile(`(?m)^      (?:count|min): (\d+)`)

// nodeCount returns the number of nodes in the spec, without spare workers.
func (s *stack) nodeCount(t *testing.T) (nodes int) {
	t.Helper()
	for _, group := range groupSize.FindAllStringSubmatch(s.read(t, s.specFile()), -1) {
		count, _ := strconv.Atoi(group[1]) // it only has digits
		nodes += count
	}
	return nodes
}
