package rollout

import (
	"context"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"devctl/api"
	"devctl/internal/ops/opstest"
)

func TestOnlyProgressExtendsTheWait(t *testing.T) {
	t.Parallel()
	logged := func(unit, message string) api.Status {
		return api.Status{Nodes: []api.NodeStatus{{Name: "main-1", Units: []api.UnitStatus{{Name: unit, Message: message}}}}}
	}
	image := func(message string) api.Status { return logged("devctl-image-web.service", message) }
	member := func(size string) api.Status {
		return logged("app-shop_postgres-2.service", `level=INFO msg=starting data="`+size+`"`+"\nINFO: bootstrap in progress")
	}
	cluster := func(shards int, change *api.Resharding) api.Status {
		return api.Status{Redis: api.RedisStatus{State: "ok", Shards: make([]api.ShardStatus, shards), Resharding: change}}
	}
	slotsLeft := func(slots int) api.Status { return cluster(4, &api.Resharding{Shards: 4, SlotsLeft: slots}) }
	const unpacking = `level=INFO msg=unpacking processed="10 MiB"`
	var (
		nothing  api.Status
		unpacks  = image(unpacking)
		database = api.Status{Postgres: []api.PostgresServer{{Name: "shop", Copies: []api.PostgresCopy{{State: api.CopyPrimary}}}}}
	)
	for name, tc := range map[string]struct {
		statuses []api.Status
		want     bool // of the last one
	}{
		"an image stalls":         {[]api.Status{unpacks, unpacks}, false},
		"an image is unpacked":    {[]api.Status{unpacks, image(`level=INFO msg=unpacking processed="20 MiB"`)}, true},
		"an image is fetched":     {[]api.Status{unpacks, image(`level=INFO msg=fetching done="2 MiB" of="8 MiB"`)}, true},
		"another image moves":     {[]api.Status{unpacks, image(`level=INFO msg="waiting for another image" step="fetching done=1B"`)}, true},
		"nothing is fetched":      {[]api.Status{unpacks, image(`level=INFO msg=fetching of="8 MiB"`)}, false},
		"an image is refused":     {[]api.Status{unpacks, image(`level=WARN msg="retrying soon" error="answer 403"`)}, false},
		"the log of a service":    {[]api.Status{nothing, logged("app-web-1.service", unpacking)}, false},
		"slots move":              {[]api.Status{slotsLeft(9), slotsLeft(8)}, true},
		"slots stall":             {[]api.Status{slotsLeft(9), slotsLeft(9)}, false},
		"the last slot has moved": {[]api.Status{cluster(3, nil), slotsLeft(1), cluster(4, nil)}, true},
		"a database starts":       {[]api.Status{nothing, database}, true},
		"a member gets data":      {[]api.Status{member("1.1 GiB"), member("1.2 GiB")}, true},
		"a member stalls":         {[]api.Status{member("1.1 GiB"), member("1.1 GiB")}, false},
		"a database ran before":   {[]api.Status{database}, false},
		"a database starts again": {[]api.Status{nothing, database, nothing, database}, false},
	} {
		var p progress
		var got bool
		for _, st := range tc.statuses {
			got = p.add(st)
		}
		if got != tc.want {
			t.Errorf("%s: progress is %t", name, got)
		}
	}
}

// resharding are controllers that move one slot in each second, until they stall.
type resharding struct {
	opstest.Controllers
	stall time.Time
}

func (c *resharding) Status(context.Context) (api.Status, error) {
	left := 1 + max(0, int(math.Ceil(time.Until(c.stall).Seconds())))
	return api.Status{Stack: "local", Redis: api.RedisStatus{Resharding: &api.Resharding{Shards: 4, SlotsLeft: left}}}, nil
}

func TestTimeLimitCountsFromTheLastProgress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &resharding{stall: time.Now().Add(70 * time.Second)}
		stack, _ := opstest.StackOf(&c.Controllers)
		stack.API, stack.After = c, time.After
		r := Rollout{Stack: stack, Timeout: time.Minute, Status: func(api.Status) {}}
		sent := 0
		_, _, err := r.Settle(t.Context(), func(context.Context) (api.DeployResponse, error) {
			sent++
			return api.DeployResponse{Revision: "new"}, nil
		})
		if err == nil || !strings.Contains(err.Error(), "not ready after 1m0s") {
			t.Errorf("the error is %v", err)
		}
		if waited := time.Since(c.stall).Truncate(time.Second); waited != time.Minute || sent != 1 {
			t.Errorf("it ended %s after the stall, and sent %d requests", waited, sent)
		}
	})
}
