package postgres

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
)

func TestCheckParameter(t *testing.T) {
	t.Parallel()
	all := catalog{
		"max_connections": {context: "postmaster", kind: "integer", min: 1, max: 262143},
		"wal_level":       {context: "postmaster"},
		"archive_command": {category: "Write-Ahead Log / Archiving"},
		"fsync":           {kind: "bool"},
		"autovacuum":      {kind: "bool"},
		"max_wal_size":    {kind: "integer", unit: "MB", min: 2, max: 1e9},
		"log_statement":   {kind: "enum", choices: []string{"none", "all"}},
	}
	const accepted = "<nil>"
	for pair, want := range map[string]string{
		"max_connections=400": accepted, "max_wal_size=1.5GB": accepted, "app.name=it's": accepted,
		"max_connections=5": "from 25", "max_connections=0400": "a number", "max_connection=400": `"max_connections"?`,
		"max_wal_size=16MB": "from 32", "max_wal_size=5min": "with a unit", "autovacuum=maybe": "on or off",
		"wal_level=minimal": "endanger", "archive_command=true": "endanger", "fsync=off": "endanger",
		"log_statement=some": "none, all", "app.name=a\nfsync=off": "printable", "a.b c=1": "no such",
	} {
		name, value, _ := strings.Cut(pair, "=")
		if got := fmt.Sprint(all.check(name, value)); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", pair, got, want)
		}
	}
}

func TestCheckSize(t *testing.T) {
	t.Parallel()
	for pair, fits := range map[string]bool{
		"max_connections=1000": true, "max_connections=10000": false, "shared_buffers=256MB": true,
		"shared_buffers=1GB": false, "shared_buffers=131072": false, "max_locks_per_transaction=16384": false,
	} {
		name, value, _ := strings.Cut(pair, "=")
		err := CheckSize(api.PostgresServer{Memory: 512 << 20, Settings: map[string]string{name: value}})
		if (err == nil) != fits {
			t.Errorf("%s: got %v", pair, err)
		}
	}
}

func TestMemoryLimitFitsTheConnections(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		memory, want int64 // in MiB
		connections  string
	}{
		"the defaults":     {memory: 512, want: 1040},
		"few connections":  {memory: 512, connections: "50", want: 512},
		"more connections": {memory: 512, connections: "400", want: 1856},
		"enough memory":    {memory: 2048, want: 2048},
	} {
		s := api.PostgresServer{Memory: tc.memory << 20, Settings: map[string]string{"max_connections": tc.connections}}
		if got := MemoryLimit(s); got != tc.want<<20 {
			t.Errorf("%s: the limit is %d MiB, want %d", name, got>>20, tc.want)
		}
	}
}

func TestNextRestart(t *testing.T) {
	t.Parallel()
	const (
		more  = `"max_connections": {"old_value": "200", "new_value": "1000"}`
		fewer = `"max_worker_processes": {"old_value": "10", "new_value": "4"}`
	)
	s := api.PostgresServer{Copies: []api.PostgresCopy{{Number: 1, State: api.CopyPrimary}, {Number: 2, State: api.CopyReplica}}}
	report := func(changes string) string { return `{"pending_restart_reason": {` + changes + `}}` }
	both := more + "," + fewer
	for _, c := range []struct {
		primary, replica string
		want             int
	}{{"", "", 0}, {more, more, 2}, {more, "", 1}, {fewer, fewer, 1}, {"", fewer, 2}, {both, both, 2}, {both, fewer, 1}} {
		now := cluster("leader", "copy1", "members/copy1", report(c.primary), "members/copy2", report(c.replica))
		if got, due := now.NextRestart(s); due != (c.want > 0) || due && got.Number != c.want {
			t.Errorf("%+v: got copy %d, due %v", c, got.Number, due)
		}
	}
}

func TestCommitsWaitAfterARestore(t *testing.T) {
	t.Parallel()
	for _, coming := range []bool{false, true} {
		s := api.PostgresServer{Restored: true, Copies: make([]api.PostgresCopy, 2)}
		if got := SettingsOf(s, cluster(), coming).Strict; got != coming {
			t.Errorf("a replica is coming: %v, but strict is %v", coming, got)
		}
	}
}

func TestOwnSettingWins(t *testing.T) {
	t.Parallel()
	const name = "client_connection_check_interval"
	s := api.PostgresServer{Settings: map[string]string{name: "0"}}
	if got := SettingsOf(s, cluster(), false).Postgres.Parameters[name]; got != "0" {
		t.Errorf("%s is %q", name, got)
	}
}
