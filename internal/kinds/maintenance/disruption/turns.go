package disruption

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// Kind is the turns. It has no units.
var Kind = kind.Kind{Keeper: newKeeper}

// A reboot and a fault store their turn with their first step, so that both cannot disagree.
const (
	turnsKey  kind.Key[[]Turn] = api.KeyRoot + "turns"
	FaultsKey                  = api.KeyRoot + "chaos"
)

// turnKeys are all keys with turns.
var turnKeys = []string{turnsKey.String(), kind.Maintenance.String(), FaultsKey}

// How long turns last. An interrupted command must not hold up reboots for ever.
const (
	updateTime  = 30 * time.Minute
	scalingTime = 2 * time.Minute
)

// Turn is the permission for an update or for scaling to take a machine down.
type Turn struct {
	Node    string   `json:"node"`
	Role    api.Role `json:"role"`
	Machine string   `json:"machine"` // its ID; a successor has another one
	Scaling bool     `json:"scaling,omitempty"`
	// Holder is as in an api.Operation. One without a name is a stranger to all others.
	Holder string    `json:"holder,omitempty"`
	Until  time.Time `json:"until"`
}

// turnsIn returns the turns that have not expired.
func turnsIn(s kind.State) []Turn {
	return lists.Filter(turnsKey.In(s.Values), func(t Turn) bool { return t.Machine != "" && s.Time.Before(t.Until) })
}

// Machines returns the IDs of those that have their turn.
func Machines(s kind.State) []string {
	return lists.Map(turnsIn(s), func(t Turn) string { return t.Machine })
}

// isHeldBy reports whether a request comes from the holder of a turn.
func (t Turn) isHeldBy(asker Turn) bool {
	return t.Scaling == asker.Scaling && t.Holder == asker.Holder && (t.Scaling || t.Holder != "")
}

func (t Turn) operation() api.Operation {
	o := api.Operation{Action: api.ActivityTurn, Subject: t.Node, Holder: t.Holder, Step: "it may go down", Deadline: t.Until}
	if !t.Scaling {
		o.Next = "if its update has stopped, `devctl up` or `devctl roll` finishes it"
	}
	return o
}

// Operations returns the turns of the machines that still run.
func Operations(s kind.State) []api.Operation {
	runs := func(t Turn) bool {
		n, _ := s.Node(t.Node)
		return n.ID == t.Machine
	}
	return lists.Map(lists.Filter(turnsIn(s), runs), Turn.operation)
}

// Survey reads what the check must know for a cause.
func Survey(ctx context.Context, c kind.Controller, cause Cause) (Stack, error) {
	now, st, store, err := c.Survey(ctx, turnKeys...)
	if err != nil {
		return Stack{}, fmt.Errorf("read the status of the stack: %w", err)
	}

	s := Stack{Status: st, State: now, Turns: turnsIn(now), store: store}
	if now.Deployment != nil {
		s.Target = now.Target()
	}
	if cause != Update && st.Healthy {
		s.Found = laggingCopies(ctx, now)
	}
	return s, nil
}

// Grant decides whether nodes may go down together. If so, it returns the store for their turn. That store only
// writes if no other turn has begun since the Survey, so the check and the write are one transaction.
func (s Stack) Grant(ctx context.Context, cause Cause, nodes ...string) (api.TurnResponse, kind.Store) {
	if cause == Update {
		s.askServers(ctx, s.withOthers(nodes))
	}
	answer := s.Answer(cause, nodes...)
	if !answer.Granted {
		return answer, nil
	}
	return answer, s.store
}

// TakeScalingTurn asks for the turn of workers that scaling removes.
func TakeScalingTurn(ctx context.Context, c kind.Controller, nodes []string) (api.TurnResponse, error) {
	return keeper{c}.take(ctx, api.TurnRequest{Nodes: nodes}, Turn{Scaling: true})
}

// keeper grants turns on any controller.
type keeper struct{ kind.Controller }

func newKeeper(c kind.Controller) kind.Keeper {
	k := keeper{c}
	return kind.Keeper{
		Key: turnsKey, Wakes: true,
		Routes: []kind.Route{
			{Method: http.MethodPut, Path: api.PathTurn, Role: api.Admin, Changes: kind.NoData, Handle: httpbody.WithJSON(k.putTurn)},
			{Method: http.MethodDelete, Path: api.PathTurn, Role: api.Admin, Changes: kind.NoData, Handle: k.deleteTurn},
		},
	}
}

func (k keeper) putTurn(w http.ResponseWriter, r *http.Request, req api.TurnRequest) error {
	answer, err := k.take(r.Context(), req, Turn{Holder: kind.Caller(r)})
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	return httpbody.OK(w, answer)
}

// take checks a request, and stores its turns. asker has their holder. They replace that holder's earlier ones of the same
// roles, because an update changes one node of a role after the other.
func (k keeper) take(ctx context.Context, req api.TurnRequest, asker Turn) (api.TurnResponse, error) {
	s, err := Survey(ctx, k.Controller, Update)
	if err != nil {
		return api.TurnResponse{}, err
	}
	s.others = lists.Filter(s.Turns, func(t Turn) bool { return !t.isHeldBy(asker) && s.node(t.Node).ID == t.Machine })
	answer, store := s.Grant(ctx, Update, req.Nodes...)
	if !answer.Granted {
		return answer, nil
	}

	until := s.State.Time.Add(updateTime)
	if asker.Scaling {
		until = s.State.Time.Add(scalingTime)
	}
	names := lists.Union(req.Nodes, req.Creates)
	var added []Turn
	for _, n := range lists.Map(names, s.node) {
		s.Turns = slices.DeleteFunc(s.Turns, func(t Turn) bool { return t.Node == n.Name || t.Role == n.Role && t.isHeldBy(asker) })
		added = append(added, Turn{Node: n.Name, Role: n.Role, Machine: n.ID, Scaling: asker.Scaling, Holder: asker.Holder, Until: until})
	}

	err = turnsKey.Change(ctx, store, func(stored *[]Turn) { *stored = slices.Concat(s.Turns, added) })
	if err != nil {
		return api.TurnResponse{}, fmt.Errorf("store the turn: %w", err)
	}
	return answer, nil
}

func (k keeper) deleteTurn(w http.ResponseWriter, r *http.Request) error {
	ends := func(t Turn) bool { return t.Node == r.URL.Query().Get("node") }
	err := turnsKey.Change(r.Context(), k.Store, func(stored *[]Turn) { *stored = slices.DeleteFunc(*stored, ends) })
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	return httpbody.OK(w, struct{}{})
}
