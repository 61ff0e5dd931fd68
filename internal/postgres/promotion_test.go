package postgres

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/internal/etcd/leased"
)

// withCopies returns the shop with copies in these states, on main-1 and so on.
func withCopies(states ...string) api.PostgresServer {
	s := shop
	s.Founder = 0
	for i, state := range states {
		s.Copies = append(s.Copies, api.PostgresCopy{Number: i + 1, Node: fmt.Sprint("main-", i+1), State: state})
	}
	return s
}

func TestSurvivors(t *testing.T) {
	t.Parallel()
	at := func(timeline, position int) string {
		return fmt.Sprintf(`{"role": "replica", "state": "running", "timeline": %d, "xlog_location": %d}`, timeline, position)
	}
	const (
		empty     = `{"role": "uninitialized", "state": "stopped"}`
		primary   = `{"role": "primary", "state": "running", "xlog_location": 9}`
		streaming = `{"role": "replica", "state": "running", "replication_state": "streaming", "xlog_location": 9}`
	)
	s := withCopies(api.CopyDown, api.CopySyncing, api.CopySyncing)
	for name, c := range map[string]struct {
		leader, first, second, third string
		want                         string
		err                          error
	}{
		"one survives":                  {second: empty, third: at(2, 5), want: "main-3"},
		"more WAL":                      {second: at(2, 5), third: at(2, 6), want: "main-3 main-2"},
		"a later timeline":              {second: at(3, 5), third: at(2, 6), want: "main-2 main-3"},
		"the report of a lost node":     {first: at(2, 9), third: at(2, 6), want: "main-3"},
		"all are empty":                 {second: empty, third: empty, err: ErrNoSurvivor},
		"the lock is taken":             {leader: "copy1", third: at(2, 6), err: ErrHasPrimary},
		"a primary lacks its lock":      {second: primary, third: at(2, 6), err: ErrHasPrimary},
		"a primary has only lost etcd":  {second: streaming, third: at(2, 6), err: ErrHasPrimary},
		"a lost node had been the lead": {first: primary, third: at(2, 6), want: "main-3"},
	} {
		now := cluster("leader", c.leader, "members/copy1", c.first, "members/copy2", c.second, "members/copy3", c.third)
		found, err := now.Survivors(s)
		var nodes []string
		for _, one := range found {
			nodes = append(nodes, one.Node)
		}
		if got := strings.Join(nodes, " "); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: got %q and %v, want %q and %v", name, got, err, c.want, c.err)
		}
	}
}

func TestPromoteOnlyTakesAFreeLock(t *testing.T) {
	t.Parallel()
	ctx, etcd := t.Context(), leased.Keys{Client: etcdtest.Dial(t, etcdtest.Start(t))}
	s := withCopies(api.CopyDown, api.CopySyncing, api.CopySyncing)
	lease, err := etcd.Client.Grant(ctx, 600)
	if err != nil {
		t.Fatal(err)
	}
	for key, value := range map[string]string{
		"members/copy2": "{}", "members/copy3": "{}", "config": `{"synchronous_mode_strict": true}`,
		"sync": `{"leader": "copy1", "quorum": 1, "sync_standby": "copy2,copy3"}`,
	} {
		if _, err := etcd.Client.Put(ctx, Keys(s)+key, value, clientv3.WithLease(lease.ID)); err != nil {
			t.Fatal(err)
		}
	}
	for _, try := range []struct {
		number int
		want   error
	}{{1, ErrNoSurvivor}, {2, nil}, {3, ErrHasPrimary}} {
		if err := Promote(ctx, etcd, s, try.number, false); !errors.Is(err, try.want) {
			t.Errorf("copy %d: got %v, want %v", try.number, err, try.want)
		}
	}
	stored, err := etcd.List(ctx, Keys(s))
	if lock := stored[leaderKey]; err != nil || string(lock.Value) != "copy2" || lock.Lease != lease.ID {
		t.Fatalf("the lock is %+v: %v", lock, err)
	}
	now := cluster("leader", "copy2", "config", string(stored[SettingsKey].Value), "sync", string(stored[syncKey].Value))
	if next := SettingsOf(s, now, false); next.Strict || next.Synchronous != "quorum" {
		t.Errorf("commits would wait for the lost copies, or never again for a replica: %+v", next)
	}
}

func TestRestoredRoles(t *testing.T) {
	t.Parallel()
	for copies, want := range map[int]string{
		1: "",
		2: `{"leader":"unknown","quorum":1,"sync_standby":"copy1,copy2"}`,
		3: `{"leader":"unknown","quorum":1,"sync_standby":"copy1,copy2,copy3"}`,
		5: `{"leader":"unknown","quorum":3,"sync_standby":"copy1,copy2,copy3,copy4,copy5"}`,
	} {
		s := withCopies(make([]string, copies)...)
		if got := RestoredRoles(s)[Keys(s)+syncKey]; got != want {
			t.Errorf("%d copies: got %s, want %s", copies, got, want)
		}
	}
}

func TestWayToPrimary(t *testing.T) {
	t.Parallel()
	const down, syncing = api.CopyDown, api.CopySyncing
	crashed, starting, survivors := withCopies(down, down), withCopies(syncing), withCopies(down, syncing)
	crashed.Copies[1].DiskFull = true
	starting.Copies[0].DiskFull = true
	survivors.Copies[0].DiskFull = true
	const room = " is full; it starts again with all its data when there is room, see how: devctl status"
	for want, s := range map[string]api.PostgresServer{
		"the disk of main-2" + room: crashed,
		"the disk of main-1" + room: starting,

		"on main-1; if that lasts, promote the best survivor: devctl postgres promote shop":         survivors,
		"on main-1, main-3; if that lasts, promote the best survivor: devctl postgres promote shop": withCopies(down, syncing, down),

		"if no member takes over, run: devctl postgres promote shop": withCopies(syncing, syncing),
		"are lost, run: devctl postgres restore shop --to latest":    withCopies(down, down),
		"see why: devctl logs shop_postgres":                         shop,
	} {
		if got := WayToPrimary(s, Devctl); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want the end %q", got, want)
		}
	}
}
