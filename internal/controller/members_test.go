package controller

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/test/poll"
)

// TestMembersOfMainsThatAreGone has a deployment with two of three main nodes. The third one has stopped.
func TestMembersOfMainsThatAreGone(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	root := c.etcd(c.load("controller"))
	d := testDeployment(2, 3)
	d.Nodes = append(d.Nodes, testNode(api.RoleMain, 2, 10))
	text, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := root.Put(t.Context(), discovery.DeploymentKey, string(text)); err != nil {
		t.Fatal(err)
	}
	l := &leader{controller: &controller{etcd: root, mains: c.mains, log: slog.New(slog.DiscardHandler)}}
	look := func(times int) (members int) {
		t.Helper()
		absences := map[member]int{}
		for range times {
			// A check without an answer does not count, so repeat it until there is one.
			poll.Until(t, "the members are looked at", func() error { return l.reapMembersOnce(t.Context(), absences) })
		}
		got, err := root.MemberList(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return len(got.Members)
	}
	if got := look(membersGrace + 1); got != 3 {
		t.Errorf("%d members are left of 3 that answer", got)
	}
	c.members[2].Stop()
	poll.Until(t, "the members are known", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		members, err := l.members(ctx)
		if err == nil && slices.ContainsFunc(members, func(m member) bool { return m.name != "main-3" && !m.answers }) {
			err = fmt.Errorf("members are %+v", members)
		}
		return err
	})
	if got := look(membersGrace - 1); got != 3 {
		t.Errorf("%d members are left of 3 within the time of grace", got)
	}
	if got := look(membersGrace); got != 2 {
		t.Errorf("%d members are left, want 2", got)
	}
	var st api.Status
	if err := l.addEtcd(t.Context(), state{deployment: &d}, &st); err != nil || strings.Contains(fmt.Sprint(st.Problems), "expected") {
		t.Errorf("the controller still expects the third member: %v, %v", st.Problems, err)
	}

	poll.Until(t, "a learner is added that never starts", func() error {
		_, err := root.MemberAddAsLearner(t.Context(), []string{"https://127.9.9.9:1"})
		if errors.Is(err, rpctypes.ErrPeerURLExist) { // an answer was lost
			return nil
		}
		return err
	})
	if got := look(learnerGrace - 1); got != 3 {
		t.Errorf("%d members are left of 3 within the learner's time of grace", got)
	}
	if got := look(learnerGrace + membersGrace); got != 2 {
		t.Errorf("%d members are left, want 2 without the learner", got)
	}
}

func TestSurplusMembers(t *testing.T) {
	t.Parallel()
	d := testDeployment(2, 3) // it contains main-1
	s := state{deployment: &d, nodes: []api.NodeRecord{{Identity: testNode(api.RoleMain, 2, 10)}}}
	learner, gone := member{id: 4, name: "https://198.18.0.14:2380", learner: true}, member{id: 9, name: "main-9"}
	got := s.surplus([]member{{id: 1, name: "main-1"}, {id: 2, name: "main-2"}, {id: 3, name: "main-3", answers: true}, learner, gone})
	if !slices.Equal(got, []member{learner, gone}) {
		t.Errorf("surplus are %+v", got)
	}
	s.deployment = nil
	if got := s.surplus([]member{gone}); len(got) > 0 {
		t.Errorf("before anything is deployed surplus are %+v", got)
	}
}
