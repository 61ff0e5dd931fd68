package cli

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
	"devctl/internal/clouds/localcloud"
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
	w := newWorld(t)
	w.cluster.serverPort = fakeRedis(t)
	w.env.outputs["redis"] = engine.Output{Value: map[string]any{"address": "127.0.0.1"}}
	address := "127.0.0.1:" + strconv.Itoa(w.cluster.serverPort)
	has := func(r result, want ...string) {
		t.Helper()
		for _, text := range want {
			if !strings.Contains(r.out, text) {
				t.Errorf("stdout does not say %q:\n%s", text, r.out)
			}
		}
	}
	has(w.run("redis", "list").want(t, 0), "There are no Redis servers yet. devctl redis create NAME creates one.")
	has(w.run("redis", "create", "cache", "--memory", "1GiB", "--replicas", "2").want(t, 0, "Redis server cache is ready"), "redis://default:geheim@"+address, "1GiB", "worker-1", "worker-2, worker-3")
	has(w.run("redis", "list").want(t, 0), "cache  running  1GiB    worker-1  worker-2, worker-3  "+address)
	for _, args := range [][]string{{"redis", "show", "cache"}, {"redis", "show", "cache", "-o", "json"}, {"redis", "list", "-o", "json"}} {
		r := w.run(args...).want(t, 0)
		if has(r, "redis://default:xxxxx@"+address); strings.Contains(r.out+r.err, "geheim") {
			t.Errorf("%v shows the password:\n%s", args, r.out)
		}
	}
	has(w.run("redis", "show", "cache", "--show-secrets").want(t, 0), "redis://default:geheim@"+address)
	has(w.run("redis", "send", "--to", "cache", "PING").want(t, 0), "PONG")
	has(w.run("redis", "update", "cache", "--memory", "2GiB").want(t, 0), "2GiB", "default:xxxxx@")
	w.run("redis", "update", "cache").want(t, exitUsage, "--memory or --replicas is missing")
	has(w.run("redis", "update", "cache", "--replicas", "1").want(t, 0), "2GiB")
	w.run("redis", "update", "other", "--memory", "2GiB").want(t, 1, "there is no Redis server other")
	w.deps.exec = func(_ context.Context, _, node string, o localcloud.ExecOptions) (int, error) {
		if want := "podman exec --interactive --env=REDISCLI_AUTH app-cache_redis-2 redis-cli -s /tmp/redis.sock --bigkeys"; node != "worker-1" || strings.Join(o.Argv, " ") != want || !slices.Equal(o.Env, []string{"REDISCLI_AUTH=geheim"}) {
			t.Errorf("%s runs %q with %q", node, o.Argv, o.Env)
		}
		return 0, nil
	}
	w.run("redis", "connect", "cache", "--bigkeys").want(t, 0)
	w.run("redis", "send", "PING").want(t, 1, `stack "local" has no Redis Cluster`, "--to NAME")
	w.run("redis", "create", "x", "--memory", "64").want(t, exitUsage, `--memory does not take "64"`)
	w.run("redis", "delete", "cache").want(t, exitUsage, "needs confirmation")
	for _, command := range []string{"delete", "show", "connect"} {
		w.run("--yes", "redis", command, "").want(t, exitUsage, "NAME is empty")
	}
	w.run("redis", "send", "--to", "", "FLUSHALL").want(t, exitUsage, "--to is empty")
	w.run("-s", "", "redis", "delete", "cache", "--yes").want(t, exitUsage, "--stack is empty")
	has(w.run("redis", "delete", "cache", "--yes").want(t, 0, "Deleted Redis server cache"))
	w.run("redis", "show", "cache").want(t, 1, "there is no Redis server cache")
	w.run("redis", "create", "brief").want(t, 0)
	has(w.run("redis", "delete", "brief", "--yes", "-o", "json").want(t, 0), `"name": "brief"`, `"state": "deleted"`, "default:xxxxx@")
	w.cluster.refuse = &api.Error{Message: "no worker has 2048 MiB of memory"}
	w.run("redis", "create", "large", "--memory", "2GiB").want(t, 1, "no worker has 2048 MiB of memory")

	// It runs, but nobody answers at its address.
	w.cluster.refuse, w.cluster.serverPort = nil, 1
	r := w.run("redis", "create", "lost", "--timeout", "1ms").want(t, 1, "wait for Redis server lost: it does not answer yet", "devctl redis show lost")
	if strings.Contains(r.err, "geheim") {
		t.Errorf("the error shows the password:\n%s", r.err)
	}
	w.env.outputs["disks"] = engine.Output{Value: map[string]any{"data-1": map[string]any{"id": "vol-1"}}}
	w.run("redis", "create", "far", "--timeout", "1ms").want(t, 1, "only addresses in devctl:endpoint.clientCidrs reach it")
	has(w.run("redis", "list").want(t, 0), "NODE")
}

func TestRedisServerURLs(t *testing.T) {
	t.Parallel()
	const login = "://default:geheim@198.18.0.10:30000"
	for mode, want := range map[string]struct{ plain, encrypted bool }{"": {true, false}, api.TLSOptional: {true, true}, api.TLSRequired: {false, true}} {
		w := newWorld(t)
		w.cluster.servers = []api.RedisServerStatus{{RedisServer: api.RedisServer{Name: "cache", Port: 30000}, Password: "geheim", TLS: mode}}
		for _, format := range [][]string{nil, {"-o", "json"}} {
			out := w.run(append([]string{"redis", "show", "cache", "--show-secrets"}, format...)...).want(t, 0).out
			if strings.Contains(out, "redis"+login) != want.plain || strings.Contains(out, "rediss"+login) != want.encrypted {
				t.Errorf("with TLS %q, want %+v:\n%s", mode, want, out)
			}
		}
	}
}

// TestRedisConnectOnACloud runs the commands for the node in a real shell. The password must arrive, but not in arguments.
func TestRedisConnectOnACloud(t *testing.T) {
	t.Parallel()
	w, tmp := newWorld(t), t.TempDir()
	w.write("stacks/Pulumi.local.yaml", exampleSpecs[stacks.ProviderAWS])
	w.cluster.statuses = []api.Status{testStatus()}
	if _, err := w.cluster.CreateRedis(t.Context(), api.RedisServerRequest{Name: "cache", Replicas: new(0)}); err != nil {
		t.Fatal(err)
	}
	w.deps.ssh = func(ctx context.Context, s remote.Session, argv []string) (int, error) {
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
	if r := w.run("redis", "connect", "cache").want(t, 0); r.out != "geheim\n" {
		t.Errorf("podman gets the password %q", r.out)
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Errorf("%v stays on the node: %v", left, err)
	}
}
