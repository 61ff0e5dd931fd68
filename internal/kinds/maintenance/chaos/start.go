package chaos

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/maintenance/disruption"
)

const (
	maxID    = 64
	planHint = "`devctl chaos` shows what may end now."
)

func (k keeper) getPlan(w http.ResponseWriter, r *http.Request, s kind.State) error {
	_, g, err := k.surveySettled(r.Context(), s)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	return httpbody.OK(w, g.plan())
}

func (k keeper) postFault(w http.ResponseWriter, r *http.Request, req api.FaultRequest) error {
	least, most := int(api.MinDowntime.Seconds()), int(api.MaxDowntime.Seconds())
	if req.ID == "" || len(req.ID) > maxID || req.Scope != api.ScopeInstance && (req.Seconds < least || req.Seconds > most) {
		return kind.Refuse(http.StatusBadRequest, "", "a fault needs an id of up to %d bytes, and from %d to %d seconds", maxID, least, most)
	}
	f, err := k.request(r, req)
	if err != nil {
		return k.Explain(r.Context(), err)
	}
	return httpbody.OK(w, f)
}

// request starts a user's fault, unless it has already started.
func (k keeper) request(r *http.Request, req api.FaultRequest) (*api.Fault, error) {
	s, err := k.Look(r.Context())
	if last := key.In(s.Values).Fault; err != nil || last != nil && last.ID == req.ID {
		return last, err
	}
	s, g, err := k.surveySettled(r.Context(), s)
	if err != nil {
		return nil, err
	}
	p := g.plan().Only(req.Scope, req.Name)
	target, found := choose(p)
	if len(p.Targets) == 0 {
		return nil, kind.Refuse(http.StatusNotFound, planHint, "there is no target %.80q of the scope %.20q", req.Name, req.Scope)
	} else if !found {
		return nil, kind.Refuse(http.StatusConflict, planHint, "nothing was ended: %s", strings.Join(p.Reasons(), "; "))
	}
	f, err := k.start(r.Context(), s, api.Fault{ID: req.ID, Target: target, Seconds: req.Seconds})
	if err == nil {
		k.Record(r, "chaos: the fault of %s was requested", target)
	}
	return f, err
}

// choose returns a random one of the targets that may end.
func choose(p api.ChaosPlan) (t api.ChaosTarget, found bool) {
	allowed := p.Allowed()
	if len(allowed) == 0 {
		return t, false
	}
	return allowed[rand.N(len(allowed))], true
}

// conflicts returns the other turns. The stored fault is the caller's own.
func (k keeper) conflicts(ctx context.Context) ([]string, error) {
	s, err := k.Look(ctx)
	if err != nil {
		return nil, err
	}
	st, err := k.Status(ctx)
	st.Fault = nil
	return disruption.Stack{Status: st, Claimed: s.Claimed()}.Conflicts(disruption.Fault), err
}

// yield withdraws the stored fault if an update or a reboot has begun since the guard saw s.
func (k keeper) yield(ctx context.Context, s kind.State) error {
	conflicts, err := k.conflicts(ctx)
	if err == nil && len(conflicts) == 0 {
		return nil
	}
	withdrawn := key.Change(ctx, k.Store, func(r *record) {
		before := key.In(s.Values)
		r.Fault, r.Lives, r.Ended = before.Fault, before.Lives, before.Ended
	})
	if err := errors.Join(err, withdrawn); err != nil {
		return err
	}
	return kind.Refuse(http.StatusConflict, planHint, "nothing was ended: %s", disruption.Summarize(conflicts))
}

// start stores a fault, and sends it to the agents. It fails if another fault has started since the guard saw s.
func (k keeper) start(ctx context.Context, s kind.State, f api.Fault) (*api.Fault, error) {
	var nodes []api.NodeRecord
	lives := map[string]api.Life{}
	for _, name := range f.Target.Nodes {
		n, live := s.Node(name)
		if live {
			lives[name], _ = k.life(ctx, n, f.Target.Unit) // it is empty after an error
		}
		if nodes = append(nodes, n); lives[name] == "" {
			return nil, kind.Refuse(http.StatusConflict, planHint, "nothing was ended: %s has just stopped", f.Target)
		}
	}
	now, err := k.Look(ctx) // the questions took time
	if err != nil {
		return nil, err
	}
	if f.Started = now.Time.UTC(); f.Target.Scope == api.ScopeInstance {
		f.Seconds = 0
	} else {
		f.Started = f.Started.Add(api.CrashDelay)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute) // a client that leaves must not end half a zone
	defer cancel()
	err = key.Update(ctx, k.Store, func(r *record) error {
		if seen := key.In(s.Values).Fault; r.Fault != nil && (seen == nil || seen.Open() || seen.ID != r.Fault.ID) {
			return kind.Refuse(http.StatusConflict, planHint, "nothing was ended: the fault of %s came first", r.Fault.Target)
		}
		r.Fault, r.Lives = &f, lives
		for _, n := range nodes {
			if f.Target.Scope != api.ScopeInstance {
				set(&r.Ended, n.Role, f.Started)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if err := k.yield(ctx, s); err != nil {
		return nil, err
	}
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() {
			// Only the answer may be lost, so the leader finds out what has happened.
			if err := k.crash(ctx, n, api.Crash{Unit: f.Target.Unit, Life: lives[n.Name], Seconds: f.Seconds}); err != nil {
				k.Log.Warn("a node has not confirmed a fault", "node", n.Name, "error", err)
			}
		})
	}
	all.Wait()
	return &f, nil
}
