package etcdmaintenance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/test/poll"
)

// TestMembersOfMainsThatAreGone has a deployment with two of three main nodes. The third one has stopped.
func TestMembersOfMainsThatAreGone(t *testing.T) {
	t.Parallel()
	all := []*etcdtest.Member{etcdtest.New(t, "main-1"), etcdtest.New(t, "main-2"), etcdtest.New(t, "main-3")}
	for _, m := range all {
		m.Env = []string{"ETCD_INITIAL_CLUSTER=" + etcdtest.InitialCluster(all...), "ETCD_INITIAL_CLUSTER_STATE=new"}
		m.Start()
	}
	l := controllertest.Lead(t, all...)
	root := l.Etcd
	d := controllertest.Deployment(2, 3)
	d.Nodes = append(d.Nodes, controllertest.Node(api.RoleMain, 2, 10))
	text, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := root.Put(t.Context(), discovery.DeploymentKey, string(text)); err != nil {
		t.Fatal(err)
	}
	look := func(times int) (members int) {
		t.Helper()
		absences := map[store.Member]int{}
		for range times {
			// A check without an answer does not count, so repeat it until there is one.
			poll.Until(t, "the members are looked at", func() error { return reapMembersOnce(t.Context(), l.Store, absences) })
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
	all[2].Stop()
	poll.Until(t, "the members are known", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		members, err := l.Members(ctx)
		if err == nil && slices.ContainsFunc(members, func(m store.Member) bool { return m.Name != "main-3" && !m.Answers }) {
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
	if err := status.AddEtcd(t.Context(), l.Store, state.State{Deployment: &d}, &st); err != nil || strings.Contains(fmt.Sprint(st.Problems), "expected") {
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
	d := controllertest.Deployment(2, 3) // it contains main-1
	s := state.State{Deployment: &d, Nodes: []api.NodeRecord{{Identity: controllertest.Node(api.RoleMain, 2, 10)}}}
	learner, gone := store.Member{ID: 4, Name: "https://198.18.0.14:2380", Learner: true}, store.Member{ID: 9, Name: "main-9"}
	got := surplus(s, []store.Member{{ID: 1, Name: "main-1"}, {ID: 2, Name: "main-2"}, {ID: 3, Name: "main-3", Answers: true}, learner, gone})
	if !slices.Equal(got, []store.Member{learner, gone}) {
		t.Errorf("surplus are %+v", got)
	}
	s.Deployment = nil
	if got := surplus(s, []store.Member{gone}); len(got) > 0 {
		t.Errorf("before anything is deployed surplus are %+v", got)
	}
}
