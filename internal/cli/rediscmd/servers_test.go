package rediscmd_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/clouds/driver/process"
	"devctl/internal/engine"
	"devctl/internal/ops/remote"
	"devctl/stacks"
)

// fakeRedis answers every command that a new connection sends with a greeting and PONG. It returns its port on 127.0.0.1.
func fakeRedis(t *testing.T) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = bufio.NewReader(conn).ReadString('\n')
			_, _ = io.WriteString(conn, "+OK\r\n+PONG\r\n")
			_ = conn.Close()
		}
	}()
	return l.Addr().(*net.TCPAddr).Port
}

func TestRedisServers(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.ServerPort = fakeRedis(t)
	w.Env.Outputs["redis"] = engine.Output{Value: map[string]any{"address": "127.0.0.1"}}
	address := "127.0.0.1:" + strconv.Itoa(w.Cluster.ServerPort)
	has := func(r clitest.Result, want ...string) {
		t.Helper()
		for _, text := range want {
			if !strings.Contains(r.Out, text) {
				t.Errorf("stdout does not say %q:\n%s", text, r.Out)
			}
		}
	}
	has(w.Run("redis", "list").Want(t, 0), "There are no Redis servers yet. devctl redis create NAME creates one.")
	has(w.Run("redis", "create", "cache", "--memory", "1GiB", "--replicas", "2").Want(t, 0, "Redis server cache is ready"), "redis://default:geheim@"+address, "1GiB", "worker-1", "worker-2, worker-3")
	has(w.Run("redis", "list").Want(t, 0), "cache  running  1GiB    worker-1  worker-2, worker-3  "+address)
	for _, args := range [][]string{{"redis", "show", "cache"}, {"redis", "show", "cache", "-o", "json"}, {"redis", "list", "-o", "json"}} {
		r := w.Run(args...).Want(t, 0)
		if has(r, "redis://default:xxxxx@"+address); strings.Contains(r.Out+r.Err, "geheim") {
			t.Errorf("%v shows the password:\n%s", args, r.Out)
		}
	}
	has(w.Run("redis", "show", "cache", "--show-secrets").Want(t, 0), "redis://default:geheim@"+address)
	has(w.Run("redis", "send", "--to", "cache", "PING").Want(t, 0), "PONG")
	has(w.Run("redis", "update", "cache", "--memory", "2GiB").Want(t, 0), "2GiB", "default:xxxxx@")
	w.Run("redis", "update", "cache").Want(t, cmdutil.ExitUsage, "--memory or --replicas is missing")
	w.Run("redis", "update", "cache", "--set", "maxmemory-policy=lru", "--set", "Ex", "--reset", "save").
		Want(t, cmdutil.ExitUsage, "allkeys-lru", "must be SETTING=VALUE", `unknown setting "save"`)
	has(w.Run("redis", "update", "cache", "--replicas", "1").Want(t, 0), "2GiB")
	w.Run("redis", "update", "other", "--memory", "2GiB").Want(t, 1, "there is no Redis server other")
	w.Local.Exec = func(_ context.Context, _, node string, o process.Options) (int, error) {
		if want := "podman exec --interactive --env=REDISCLI_AUTH app-cache_redis-2 redis-cli -s /tmp/redis.sock --bigkeys"; node != "worker-1" || strings.Join(o.Argv, " ") != want || !slices.Equal(o.Env, []string{"REDISCLI_AUTH=geheim"}) {
			t.Errorf("%s runs %q with %q", node, o.Argv, o.Env)
		}
		return 0, nil
	}
	w.Run("redis", "connect", "cache", "--bigkeys").Want(t, 0)
	has(w.Run("redis", "switchover", "cache").Want(t, 0, "The primary of cache is on worker-2"), "worker-1, worker-3", "default:xxxxx@")
	w.Run("redis", "switchover", "cache", "--to", "worker-3").Want(t, 0, "The primary of cache is on worker-3")
	w.Run("redis", "send", "PING").Want(t, 1, `stack "local" has no Redis Cluster`, "--to NAME")
	w.Run("redis", "create", "x", "--memory", "64").Want(t, cmdutil.ExitUsage, `--memory does not take "64"`)
	w.Run("redis", "delete", "cache").Want(t, cmdutil.ExitUsage, "needs confirmation")
	for _, command := range []string{"delete", "show", "connect"} {
		w.Run("--yes", "redis", command, "").Want(t, cmdutil.ExitUsage, "NAME is empty")
	}
	w.Run("redis", "send", "--to", "", "FLUSHALL").Want(t, cmdutil.ExitUsage, "--to is empty")
	w.Run("-s", "", "redis", "delete", "cache", "--yes").Want(t, cmdutil.ExitUsage, "--stack is empty")
	has(w.Run("redis", "delete", "cache", "--yes").Want(t, 0, "Deleted Redis server cache"))
	w.Run("redis", "show", "cache").Want(t, 1, "there is no Redis server cache")
	w.Run("redis", "create", "brief").Want(t, 0)
	w.Run("redis", "switchover", "brief").Want(t, 1, "it has no replica", "redis update brief --replicas 1")
	has(w.Run("redis", "delete", "brief", "--yes", "-o", "json").Want(t, 0), `"name": "brief"`, `"state": "deleted"`, "default:xxxxx@")
	w.Cluster.Refuse = &api.Error{Message: "no worker has 2048 MiB of memory"}
	w.Run("redis", "create", "large", "--memory", "2GiB").Want(t, 1, "no worker has 2048 MiB of memory")

	// It runs, but nobody answers at its address.
	w.Cluster.Refuse, w.Cluster.ServerPort = nil, 1
	r := w.Run("redis", "create", "lost", "--timeout", "1ms").Want(t, 1, "wait for Redis server lost: it does not answer yet", "devctl redis show lost")
	if strings.Contains(r.Err, "geheim") {
		t.Errorf("the error shows the password:\n%s", r.Err)
	}
	w.Env.Outputs["disks"] = engine.Output{Value: map[string]any{"data-1": map[string]any{"id": "vol-1"}}}
	w.Run("redis", "create", "far", "--timeout", "1ms").Want(t, 1, "only addresses in devctl:endpoint.clientCidrs reach it")
	has(w.Run("redis", "list").Want(t, 0), "NODE")
}

func TestRedisServerURLs(t *testing.T) {
	t.Parallel()
	const login = "://default:geheim@198.18.0.10:30000"
	for mode, want := range map[string]struct{ plain, encrypted bool }{"": {true, false}, api.TLSOptional: {true, true}, api.TLSRequired: {false, true}} {
		w := clitest.NewWorld(t)
		w.Cluster.Servers = []api.RedisServerStatus{{RedisServer: api.RedisServer{Name: "cache", Port: 30000}, Password: "geheim", TLS: mode}}
		for _, format := range [][]string{nil, {"-o", "json"}} {
			out := w.Run(append([]string{"redis", "show", "cache", "--show-secrets"}, format...)...).Want(t, 0).Out
			if strings.Contains(out, "redis"+login) != want.plain || strings.Contains(out, "rediss"+login) != want.encrypted {
				t.Errorf("with TLS %q, want %+v:\n%s", mode, want, out)
			}
		}
	}
}

// TestRedisConnectOnACloud runs the commands for the node in a real shell. The password must arrive, but not in arguments.
func TestRedisConnectOnACloud(t *testing.T) {
	t.Parallel()
	w, tmp := clitest.NewWorld(t), t.TempDir()
	w.Write("stacks/Pulumi.local.yaml", clitest.ExampleSpecs[stacks.ProviderAWS])
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	if _, err := w.Cluster.CreateRedis(t.Context(), api.RedisServerRequest{Name: "cache", Replicas: new(0)}); err != nil {
		t.Fatal(err)
	}
	w.Fake.SSH = func(ctx context.Context, s remote.Session, argv []string) (int, error) {
		if strings.Contains(strings.Join(argv, " "), "geheim") {
			t.Errorf("the password is in %q", argv)
		}
		if at := slices.Index(argv, "podman"); at >= 0 {
			argv = append(argv[:at:at], "printenv", "REDISCLI_AUTH")
		}
		cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
		cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = append(os.Environ(), "TMPDIR="+tmp), s.Stdin, s.Stdout, s.Stderr
		return 0, cmd.Run()
	}
	if r := w.Run("redis", "connect", "cache").Want(t, 0); r.Out != "geheim\n" {
		t.Errorf("podman gets the password %q", r.Out)
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Errorf("%v stays on the node: %v", left, err)
	}
}

func TestDeleteTakesABackupFirst(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		problem string
		flag    string
		code    int
		says    string
	}{
		"it is saved":       {says: "Backed up Redis server cache"},
		"the backup fails":  {problem: "the bucket is full", code: 1, says: "devctl redis delete cache --no-backup"},
		"the user skips it": {problem: "the bucket is full", flag: "--no-backup", says: "Deleted"},
	} {
		w := clitest.NewWorld(t)
		w.Cluster.Statuses = []api.Status{clitest.Status()}
		w.Cluster.DropProblem = tc.problem
		w.Cluster.Servers = []api.RedisServerStatus{{RedisServer: api.RedisServer{Name: "cache"}}}

		w.Run(strings.Fields("redis delete cache --yes "+tc.flag)...).Want(t, tc.code, tc.says)
		if stays := len(w.Cluster.Servers) > 0; stays != (tc.code != 0) {
			t.Errorf("%s: the server stays: %t", name, stays)
		}
	}
}
