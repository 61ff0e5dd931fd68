package e2e

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// destroyNeighbour creates and destroys another stack while clients write to this one. Both stacks are on the same
// machine and have their state in the same folder.
func destroyNeighbour(t *testing.T, s *stack) {
	machines, processes, objects := s.containers(t), s.started(t), s.labelled(t)
	slices.Sort(objects)
	address := newFront(t).overTCP() // before the stack, because the cleanup destroys the stack through it
	other := newStack(t, "e2eother", "198.18.86.0/24")
	other.home, other.env = s.home, []string{"DOCKER_HOST=" + address}
	other.small(t)
	upWithoutSocket(t, other)
	other.finish(t)

	w := startTraffic(t, "the neighbour's client", setting(s.strict(t), "writer-"))
	w.more(t, 20)
	for range 2 { // the second time, only this stack's resources are left to be removed by mistake
		other.must(t, "destroy", "--yes", "--no-backup")
		if left := other.labelled(t); len(left) > 0 {
			t.Errorf("destroy left %v", left)
		}
	}
	w.more(t, 20)
	w.faultless(t)

	if now := s.containers(t); !slices.Equal(now, machines) {
		t.Errorf("the nodes are %v, were %v", now, machines)
	}
	now := s.labelled(t)
	slices.Sort(now)
	if !slices.Equal(now, objects) {
		t.Errorf("the objects in Docker are %v, were %v", now, objects)
	}
	sameProcesses(t, processes, s.started(t))
	s.healthy(t, s.nodeCount(t))
}

// upWithoutSocket checks that up works without a local Docker socket, and reports that self-healing is off.
func upWithoutSocket(t *testing.T, s *stack) {
	const off = "self-healing of machines is off: Docker is at tcp://127.0.0.1:"
	if up := s.must(t, "up", "--yes"); !strings.Contains(up.stderr, off) {
		t.Errorf("up does not say %q:\n%s", off, up.stderr)
	}
	if doctor := s.run(t, "doctor"); !strings.Contains(doctor.stdout, off) {
		t.Errorf("doctor does not say %q:\n%s", off, doctor.stdout)
	}
	if out, err := exec.Command("docker", "inspect", "devctl-"+s.name+"-supervisor").CombinedOutput(); err == nil {
		t.Errorf("there is a supervisor:\n%s", out)
	}
}
