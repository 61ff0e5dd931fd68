package rediscmd_test

import (
	"net"
	"strconv"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/engine"
	"devctl/test/poll"
	"devctl/test/program"
)

// withRedis returns a world whose cluster is a real server. Each test has its own host, so that no other one takes the port.
func withRedis(t *testing.T, host string) *clitest.World {
	t.Helper()
	l, err := net.Listen("tcp", host+":0")
	if err != nil {
		t.Fatal(err)
	}
	port := l.Addr().(*net.TCPAddr).Port
	_ = l.Close()
	program.Start(t, "redis-server", "--bind", host, "--port", strconv.Itoa(port), "--dir", t.TempDir(), "--maxmemory", "16mb",
		"--user", api.RedisUserApp, "on", ">app-secret", "~*", "+@all")
	poll.Until(t, "Redis listens", func() error {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			return err
		}
		return conn.Close()
	})
	w := clitest.NewWorld(t)
	w.Env.Outputs["redis"] = engine.Output{Value: map[string]any{"address": host, "port": float64(port), "username": api.RedisUserApp}}
	return w
}

func TestRedisForwardsToSend(t *testing.T) {
	t.Parallel()
	w := withRedis(t, "127.0.7.1")
	for _, tc := range []struct{ args, want string }{
		{"redis SET a b", "OK"},
		{"redis GET a", "b"},
		{"redis send GET a", "b"},
		{"redis ping", "PONG"},
		{"redis get k", "(nil)"},
		{"redis -o json GET a", `"b"`},
		{"redis --output=yaml MGET a", "- b"},
		{"-q redis -s local GET a", "b"},
		// Words after the command belong to Redis, even if they look like flags or subcommands.
		{"redis RPUSH list -o --help delete", "3"},
		{"redis LINDEX list -2", "--help"},
	} {
		if got := w.Run(strings.Fields(tc.args)...).Want(t, 0).Out; got != tc.want+"\n" {
			t.Errorf("devctl %s printed %q, want %q", tc.args, got, tc.want)
		}
	}
	w.Run("redis", "GET", "list").Want(t, cmdutil.ExitFailed, "redis refused GET: WRONGTYPE")
	w.Run("redis", "craete", "cache").Want(t, cmdutil.ExitFailed, `did you mean "create"?`, "devctl redis --help")
	w.Run("redis", "--to", "", "FLUSHALL").Want(t, cmdutil.ExitUsage, "--to is empty")
}
