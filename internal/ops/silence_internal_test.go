package ops

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"devctl/api"
)

// silent are controllers that never answer.
type silent struct{ Controllers }

func (silent) Status(ctx context.Context) (api.Status, error) {
	<-ctx.Done()
	return api.Status{}, ctx.Err()
}

// onWait calls itself with what a step waits for.
type onWait func(string)

func (onWait) Start(string)       {}
func (onWait) Done(string)        {}
func (f onWait) Wait(what string) { f(what) }

func TestSilentControllers(t *testing.T) {
	t.Parallel()
	main1, main2 := api.NodeStatus{Name: "main-1", Role: api.RoleMain}, api.NodeStatus{Name: "main-2", Role: api.RoleMain}
	for who, last := range map[string]api.Status{
		"main-1":                       {Stack: "shop", Nodes: []api.NodeStatus{main1, {Name: "worker-1"}}},
		"a majority of the main nodes": {Stack: "shop", Nodes: []api.NodeStatus{main1}, Missing: []api.NodeStatus{main2}},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		var shown string
		s := Stack{API: silent{}, Show: onWait(func(what string) { shown = what; cancel() })}
		_, err := s.nextStatus(ctx, last, time.Millisecond)
		if !strings.HasPrefix(shown, who+", which has not answered for ") {
			t.Errorf("it shows %q", shown)
		}
		if !errors.Is(err, context.Canceled) || !strings.HasPrefix(err.Error(), who+" has not answered for ") {
			t.Errorf("the error is %v", err)
		}
	}
	if got := answerer(api.Status{}); got != "the stack" {
		t.Errorf("before the first answer, it waits for %q", got)
	}
	if got := NotAnswered(200 * time.Second); got != "has not answered for 3m" {
		t.Errorf("got %q", got)
	}
}
