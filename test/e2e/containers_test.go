package e2e

import "testing"

// TestContainers has the steps that only need the smallest stack. Each one deploys its own stacks/team.yaml.
func TestContainers(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2econtainers", "198.18.143.0/24")
	s.small(t)
	s.must(t, "up", "--yes")
	s.editSpec(t, "config:\n", "config:\n  devctl:services: [team.yaml]\n")
	s.step(t, "mounts", mountFiles)
	s.step(t, "commands through the controllers", commandsThroughControllers)
}
