package alarms

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/redisservers"
)

// askEvery is how often the leader asks the Alertmanagers.
const askEvery = 4 * time.Second

// keeper is the alarms' part of one controller.
type keeper struct {
	kind.Controller
	// A pass must not wait for a lost node. So it only says whom to ask, and listen does that.
	question atomic.Pointer[question]
	heard    atomic.Pointer[hearing]
}

type question struct {
	deployment api.Deployment
	managers   managers
	known      []api.Alarm
}

func newKeeper(c kind.Controller) kind.Keeper {
	k := &keeper{Controller: c}
	return kind.Keeper{
		Key: Key, Wakes: true, Pass: k.pass, Work: k.listen,
		Routes: []kind.Route{
			{Method: http.MethodGet, Path: api.PathAlarms, Role: api.Viewer, Handle: k.WithState(k.getAlarms)},
			{Method: http.MethodPut, Path: api.PathSilences, Role: api.Operator, Changes: kind.NoData, Handle: httpbody.WithJSON(k.putSilence)},
			{Method: http.MethodDelete, Path: api.PathSilences, Role: api.Operator, Changes: kind.NoData, Handle: k.deleteSilence},
			{Method: http.MethodPost, Path: api.PathTestAlarm, Role: api.Operator, Changes: kind.NoData, Handle: k.postTest},
			{Method: http.MethodDelete, Path: api.PathGrown, Role: api.Operator, Changes: kind.NoData, Handle: k.deleteGrown},
		},
	}
}

func (k *keeper) managers(s kind.State) managers {
	out := managers{transport: k.Nodes}
	for _, address := range s.Addresses(api.AlertmanagerUnit) {
		out.urls = append(out.urls, "https://"+kind.HostPort(address, api.AlertmanagerPort))
	}
	return out
}

func (k *keeper) listen(ctx context.Context, _ kind.Leader) error {
	defer k.heard.Store(nil) // it would be outdated after the next election
	var watch lookout
	for range backoff.Ticks(ctx, askEvery) {
		q := k.question.Load()
		if q == nil {
			watch = lookout{}
			k.heard.Store(nil)
			continue
		}

		heard := q.managers.hear(ctx, q.known)
		if err := watch.bridge(ctx, *q, heard, time.Now()); err != nil {
			k.Log.Warn("cannot repeat alarms to Alertmanager, retrying", "error", err)
		}
		k.heard.Store(&heard)
	}
	return context.Cause(ctx)
}

func (k *keeper) pass(ctx context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	before, heard := Key.In(s.Values), k.heard.Load()
	next, o := before.next(s, heard)
	var q *question
	if enabled(s.Deployment) {
		q = &question{*s.Deployment, k.managers(s), next.Firing}
	}
	if k.question.Store(q); same(before, next) {
		return nil, nil
	}
	err := Key.Change(ctx, l.Store, func(stored *Record) { // a user may have changed it since
		next, o = stored.next(s, heard)
		*stored = next
	})
	if err != nil {
		return nil, fmt.Errorf("store alarms: %w", err)
	}
	Key.Set(s.Values, next)
	for _, step := range o.resizes {
		if err := redisservers.Resize(ctx, l.Controller, s, step.server, step.to); err != nil {
			o.say(kind.Error, "alarm %s cannot grow Redis server %s, retrying after the cooldown: %s", step.alarm, step.server, err)
			continue
		}
		o.say(kind.Info, "alarm %s grows Redis server %s from %d to %d MiB", step.alarm, step.server, step.from>>20, step.to>>20)
	}
	return o.news, nil
}

// same reports whether two records are stored as the same text.
func same(a, b Record) bool {
	one, _ := json.Marshal(a) // it is plain data
	other, _ := json.Marshal(b)
	return bytes.Equal(one, other)
}
