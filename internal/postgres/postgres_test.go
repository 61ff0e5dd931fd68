package postgres

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

var update = flag.Bool("update", false, "rewrite the golden files")

var shop = api.PostgresServer{Name: "shop", ID: "abcd2345", Port: 32001, Memory: 512 << 20, Archive: "20260131T080000.000Z", Founder: 1}

func TestGolden(t *testing.T) {
	t.Parallel()
	first := Copy{Server: shop, Number: 1, Address: "198.18.0.21"}
	got := Bridge([]string{"198.18.0.11", "198.18.0.12"}).Text + "\n" + first.Unit("localhost/devctl/postgres:1", "vol-1").Text
	for _, f := range slices.Concat(BridgeFiles("worker-1"), first.Files()) {
		got += fmt.Sprintf("\n--- %s %#o %d\n%s", f.Path, f.Mode, f.UID, f.Content)
	}
	const golden = "testdata/copy.txt"
	if *update {
		if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if diff := cmp.Diff(string(want), got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func TestOnlyTheFounderCreatesData(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		founder, number int
		want            bool
	}{{1, 1, true}, {1, 2, false}, {0, 1, false}} {
		s := shop
		s.Founder = c.founder
		if got := strings.Contains(Copy{Server: s, Number: c.number}.config(), "\nbootstrap:"); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func cluster(pairs ...string) Cluster {
	values := map[string][]byte{}
	for pair := range slices.Chunk(pairs, 2) {
		values[pair[0]] = []byte(pair[1])
	}
	return ReadCluster(values)
}

func TestStates(t *testing.T) {
	t.Parallel()
	const (
		primary   = `{"role": "primary", "state": "running", "xlog_location": 100000000}`
		streaming = `{"role": "replica", "state": "running", "replication_state": "streaming", "xlog_location": %d}`
		voting    = `{"leader": "copy1", "sync_standby": "copy2,copy3"}`
		quorum    = `{"synchronous_mode": "quorum"}`
		async     = `{"synchronous_mode": "off"}`
	)
	near, far := fmt.Sprintf(streaming, 99999000), fmt.Sprintf(streaming, 1000)
	for name, c := range map[string]struct {
		settings, sync, second, want string
		stalled                      bool
	}{
		"it confirms commits":      {quorum, voting, far, api.CopyReplica, false},
		"it does not confirm yet":  {quorum, `{"leader": "copy1", "sync_standby": "copy3"}`, near, api.CopySyncing, false},
		"it did for another one":   {quorum, `{"leader": "copy3", "sync_standby": "copy2"}`, near, api.CopySyncing, false},
		"asynchronous and near":    {async, "", near, api.CopyReplica, false},
		"asynchronous and behind":  {async, "", far, api.CopySyncing, false},
		"it gets no WAL":           {quorum, voting, `{"role": "replica", "state": "running", "xlog_location": 5}`, api.CopySyncing, true},
		"it clones":                {quorum, voting, `{"role": "uninitialized", "state": "creating replica"}`, api.CopySyncing, false},
		"a primary without a lock": {quorum, voting, primary, api.CopySyncing, true},
		"it failed":                {quorum, voting, `{"state": "start failed"}`, api.CopyDown, false},
		"its report is invalid":    {quorum, voting, `[`, api.CopyDown, false},
	} {
		now := cluster("leader", "copy1", "config", c.settings, "sync", c.sync, "members/copy1", primary, "members/copy2", c.second)
		if _, stalled := now.Stalled(2); now.State(1) != api.CopyPrimary || now.State(2) != c.want || stalled != c.stalled {
			t.Errorf("%s: got %s and %s, stalled %v", name, now.State(1), now.State(2), stalled)
		}
	}
}

func TestCountsOnRemoved(t *testing.T) {
	t.Parallel()
	s := api.PostgresServer{Copies: []api.PostgresCopy{{Number: 1}, {Number: 3}}}
	for voters, want := range map[string]bool{"": false, "copy3": false, "copy2": true, "copy2,copy3": true} {
		now := cluster("leader", "copy1", "config", `{"synchronous_mode": "quorum"}`, "sync", `{"leader": "copy1", "sync_standby": "`+voters+`"}`)
		if got := now.CountsOnRemoved(s); got != want {
			t.Errorf("with the voters %q: got %v, want %v", voters, got, want)
		}
	}
}

func TestSettings(t *testing.T) {
	t.Parallel()
	voters := cluster("leader", "copy1", "sync", `{"leader": "copy1", "sync_standby": "copy2"}`)
	strict := cluster("config", `{"synchronous_mode_strict": true}`)
	for name, c := range map[string]struct {
		copies int
		async  bool
		now    Cluster
		want   string
	}{
		"one member":                   {1, false, strict, "off false"},
		"two members":                  {2, false, voters, "quorum false"},
		"three, before a replica runs": {3, false, cluster(), "quorum false"},
		"three":                        {3, false, voters, "quorum true"},
		"three, when both are lost":    {3, false, strict, "quorum true"},
		"asynchronous":                 {3, true, strict, "off false"},
	} {
		got := SettingsOf(api.PostgresServer{Async: c.async, Copies: make([]api.PostgresCopy, c.copies)}, c.now, true)
		if fmt.Sprint(got.Synchronous, " ", got.Strict) != c.want || got.TTL < got.LoopWait+2*got.RetryTimeout {
			t.Errorf("%s: got %+v, want %s", name, got, c.want)
		}
	}
}

func TestLoginSQL(t *testing.T) {
	t.Parallel()
	const user = `a"; DROP ROLE b; --`
	admin := Admin{Secret: "secret"}
	got := admin.LoginSQL(user)
	if !strings.HasPrefix(got, `ALTER ROLE "a""; DROP ROLE b; --" LOGIN PASSWORD 'SCRAM-SHA-256$4096:`) || strings.Contains(got, admin.Password(user)) {
		t.Errorf("got %s", got)
	}
}
