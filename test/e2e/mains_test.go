package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/test/poll"
)

// restoreMains removes all main nodes and their disks at once. Clients must still be able to use Redis. One command
// must restore the control plane from an automatic snapshot, and then everything must be as before.
func restoreMains(t *testing.T, s *stack) {
	before, started := s.healthy(t, 8), s.startedOn(t, api.RoleWorker, api.RoleData)
	s.waitSnapshot(t)

	clients := startTraffic(t, "a client that knows the address alone", settingAndGetting(s.strict(t), "both-"))
	s.loseMains(t)
	lost := time.Now()

	t.Run("nobody makes a second cluster", func(t *testing.T) {
		r := s.run(t, "up", "--yes")
		if r.code != 1 || !strings.Contains(r.stderr, "run `devctl etcd snapshot restore --latest -s "+s.name+"`") {
			t.Errorf("up: exit %d\n%s", r.code, r.stderr)
		}
		if mains := s.mains(t); len(mains) > 0 {
			t.Errorf("up made %v", mains)
		}
	})
	t.Run("a restore that is killed is run again", func(t *testing.T) {
		p := s.start(t, "etcd", "snapshot", "restore", "--latest", "--yes")
		p.until("the first main nodes exist", func() bool { return len(s.mains(t)) > 0 })
		p.signal(syscall.SIGKILL)
		p.end(-1)
	})
	begun := time.Now()
	r := s.run(t, "etcd", "snapshot", "restore", "--latest", "--yes")
	if r.code != 0 && strings.Contains(r.stderr, "is not lost") {
		// The killed restore got far enough to finish by itself. `up` continues from there.
		r = s.must(t, "up", "--yes")
	}
	if r.code != 0 {
		t.Fatalf("restore: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	note(t, "the control plane was back %v after the loss, %v after the command", time.Since(lost).Round(100*time.Millisecond), time.Since(begun).Round(100*time.Millisecond))

	s.asItWas(t, before, started)
	s.unchanged(t)
	clients.faultless(t)

	t.Run("a living cluster is not replaced", func(t *testing.T) {
		r := s.run(t, "etcd", "snapshot", "restore", "--latest", "--yes")
		if r.code != 1 || !strings.Contains(r.stderr, `nothing was restored, because stack "`+s.name+`" is not lost`) {
			t.Errorf("restore: exit %d\n%s", r.code, r.stderr)
		}
	})
}

// loseMains removes all main nodes at once, with their disks. The supervisor hangs meanwhile, because it would replace
// the first of them while others still exist.
func (s *stack) loseMains(t *testing.T) {
	t.Helper()
	supervisor := "devctl-" + s.name + "-supervisor"
	pause(t, supervisor)
	remove(t, s.mains(t)...)
	docker(t, "unpause", supervisor)
}

// mains lists the containers of main nodes.
func (s *stack) mains(t *testing.T) []string {
	t.Helper()
	return strings.Fields(docker(t, "ps", "--all", "--quiet", "--filter", "label=devctl.stack="+s.name, "--filter", "label=devctl.role=main"))
}

// waitSnapshot waits for the first automatic snapshot. It contains a settled stack.
func (s *stack) waitSnapshot(t *testing.T) {
	t.Helper()
	poll.Until(t, "a snapshot is taken", func() error {
		var all []struct {
			Where string `json:"where"`
		}
		r := s.must(t, "etcd", "snapshot", "list", "-o", "json")
		if err := json.Unmarshal([]byte(r.stdout), &all); err != nil {
			return err
		}
		if len(all) == 0 || all[0].Where != "volume devctl-"+s.name+"-snapshots" {
			return fmt.Errorf("there is %s", r.stdout)
		}
		return nil
	})
}

// startedOn is like started, but only for nodes with one of the roles.
func (s *stack) startedOn(t *testing.T, roles ...api.Role) map[string]string {
	t.Helper()
	all := s.started(t)
	for key := range all {
		if !slices.ContainsFunc(roles, func(r api.Role) bool { return strings.HasPrefix(key, string(r)+"-") }) {
			delete(all, key)
		}
	}
	return all
}

// sameStatus waits until the status is the same as before. An agent that could not read its secrets reports an error
// until its next attempt.
func (s *stack) sameStatus(t *testing.T, before api.Status) {
	t.Helper()
	want := whatItIs(before)
	for i, n := range want.Nodes {
		want.Nodes[i].Units = slices.Clone(n.Units)
		for j := range n.Units {
			want.Nodes[i].Units[j].Message = "" // it may have had such an error before, too
		}
	}
	s.waitStatus(t, "the status is what it was", func(st api.Status) error {
		if diff := cmp.Diff(want, whatItIs(st)); diff != "" {
			return fmt.Errorf("(-before +now):\n%s", diff)
		}
		return nil
	})
}

// whatItIs returns a status without the values that change over time, and without the machine IDs of the mains.
func whatItIs(st api.Status) api.Status {
	st.Etcd.Leader, st.Endpoint.Holder, st.Backups, st.Certificate = "", "", api.BackupStatus{}, api.CertificateStatus{}
	st.Nodes = slices.Clone(st.Nodes)
	for i, n := range st.Nodes {
		n.LastHeartbeat = time.Time{}
		if n.Role == api.RoleMain {
			n.ID = ""
		}
		st.Nodes[i] = n
	}
	return st
}
