package e2e

import "testing"

// TestContainers has the steps that only need the smallest stack. Each one runs `up` with its own stacks/team.yaml, so
// it also works alone.
func TestContainers(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2econtainers", "198.18.143.0/24")
	s.small(t)
	s.withPages(t)
	s.serve(t, "")
	s.step(t, "operating services", operateServices)
	s.step(t, "mounts", mountFiles)
	s.step(t, "a broken release does not pass", brokenReleases)
	s.step(t, "programs see their limits", seeLimits)
	s.step(t, "broken images are loaded again", brokenImages)
	s.step(t, "commands through the controllers", commandsThroughControllers)
}
