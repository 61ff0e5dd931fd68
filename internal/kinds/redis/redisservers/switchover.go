package redisservers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/holds"
	"devctl/internal/redis"
	"devctl/internal/redis/sentinel"
)

// switchoverTimeout leaves a request the time to hold and release the clients. A Sentinel with many servers needs ten
// seconds to learn which of several replicas should take over.
const switchoverTimeout = 11 * time.Second

// switchover makes the replica on a node the primary. It responds when most Sentinels name that replica.
func (k *keeper) switchover(w http.ResponseWriter, r *http.Request, req api.SwitchoverRequest) error {
	s, err := look(r.Context(), k.Controller)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	one, err := s.servers.find(s.servers.resolve(req.Name))
	if err != nil {
		return err
	}
	move, err := s.planSwitchover(r.Context(), one.RedisServer, req.Node)
	if err != nil {
		return err
	}
	if move.From == move.To { // a request may be repeated
		return httpbody.OK(w, struct{}{})
	}

	// A client that gives up must not leave the old primary to take writes during the failover.
	ctx := context.WithoutCancel(r.Context())
	var primary string
	run := func() (node string, err error) {
		limited, cancel := context.WithTimeout(ctx, switchoverTimeout)
		defer cancel()
		primary, err = move.Run(limited)
		return "", err
	}
	if userOf(s.Target(), one.Name) != "" {
		err = holds.Of(k.Controller, s.State, one.Port).During(ctx, run)
	} else {
		_, err = run()
	}
	if err == nil && primary != move.To {
		err = errors.New("another member has taken over")
	}
	if err != nil {
		return kind.Refuse(http.StatusConflict, membersHint(one.Name), "%v", err)
	}

	go func() {
		if err := move.Demote(ctx, primary); err != nil {
			k.Log.Warn("cannot demote the old primary of a Redis server, leaving that to the Sentinels", "server", one.Name, "error", err)
		}
	}()
	k.Record(r, "primary of Redis server %s switched to %s", one.Name, req.Node)
	return httpbody.OK(w, struct{}{})
}

func membersHint(name string) string {
	return fmt.Sprintf("`devctl redis show %s` lists its members.", name)
}

// planSwitchover finds the member on a node, and refuses one that cannot take over.
func (s state) planSwitchover(ctx context.Context, one api.RedisServer, node string) (sentinel.Switchover, error) {
	move := sentinel.Switchover{Sentinels: s.sentinels(), Password: s.manager, Group: one.Group}
	refuse := func(status int, format string, args ...any) (sentinel.Switchover, error) {
		return move, kind.Refuse(status, membersHint(one.Name), format, args...)
	}

	there := lists.Filter(s.assigned(one), func(a api.Assignment) bool { return a.Node == node && a.Instance.Number <= 1+one.Replicas })
	if len(there) == 0 {
		return refuse(http.StatusBadRequest, "Redis server %s has no member on %.80q", one.Name, node)
	}

	var err error
	if move.From, err = s.livePrimary(ctx, one); err != nil {
		return refuse(http.StatusConflict, "Redis server %s has no primary that could hand over: %v", one.Name, err)
	}
	addresses := s.copies(one)
	if slices.ContainsFunc(there, func(a api.Assignment) bool { return addresses[a.Instance.Number] == move.From }) {
		move.To = move.From
		return move, nil
	}

	for _, a := range there {
		move.To = addresses[a.Instance.Number]
		info, err := redis.Info(ctx, move.To, sentinel.Manager(s.manager))
		inSync := info["master_link_status"] == "up" && info["slave_priority"] != "0"
		if err == nil && (inSync || info["role"] == "master") { // its promotion or its demotion may be in progress
			return move, nil
		}
	}
	return refuse(http.StatusConflict, "the member of %s on %s is not in sync, so it cannot take over", one.Name, node)
}

// livePrimary is primary for a decision. It asks the Sentinels, because the leader only stores a failover in its next pass.
func (s state) livePrimary(ctx context.Context, one api.RedisServer) (string, error) {
	if one.Copies() == 1 { // no Sentinel watches it
		return s.primary(one)
	}

	named := sentinel.Primary(ctx, s.sentinels(), s.manager, one.Group)
	if !slices.Contains(slices.Collect(maps.Values(s.copies(one))), named) {
		return "", errors.New("most Sentinels do not name a member whose node responds")
	}
	return named, nil
}
