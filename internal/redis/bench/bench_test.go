package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
)

const (
	port     = "7390"
	password = "secret"
	otherKey = KeyPrefix + "of another run"
)

var hosts atomic.Int32

// server is a real Redis on its own loopback address.
type server struct {
	*goredis.Client
	t       *testing.T
	host    string
	process *exec.Cmd
}

func start(t *testing.T, settings ...string) server {
	t.Helper()
	s := server{t: t, host: fmt.Sprintf("127.43.%d.%d", os.Getpid()%256, 1+hosts.Add(1)%250)}
	s.process = program.Start(t, "redis-server", append([]string{
		"--bind", s.host, "--bind-source-addr", s.host, "--port", port, "--dir", t.TempDir(), "--save", "", "--maxmemory", "64mb",
		"--requirepass", password, "--masterauth", password, "--repl-diskless-sync-delay", "0", "--repl-backlog-size", "4mb",
	}, settings...)...)
	s.Client = goredis.NewClient(&goredis.Options{Addr: net.JoinHostPort(s.host, port), Password: password, ReadTimeout: poll.Limit})
	t.Cleanup(func() { _ = s.Close() })
	poll.Until(t, "Redis answers", func() error { return s.Ping(t.Context()).Err() })
	return s
}

func (s server) do(words ...any) string {
	s.t.Helper()
	reply, err := s.Do(s.t.Context(), words...).Result()
	if err != nil {
		s.t.Fatalf("%s: %v", words[0], err)
	}
	return fmt.Sprint(reply)
}

// await waits until the reply to a command contains a text.
func (s server) await(want string, words ...any) {
	s.t.Helper()
	poll.Until(s.t, want, func() error {
		if got := s.do(words...); !strings.Contains(got, want) {
			return errors.New(got)
		}
		return nil
	})
}

// number returns the one that follows a text in INFO.
func (s server) number(after string) (n int) {
	s.t.Helper()
	_, rest, _ := strings.Cut(s.do("INFO", "all"), "\n"+after)
	if _, err := fmt.Sscanf(rest, "%d", &n); err != nil {
		s.t.Fatalf("%s: %v", after, err)
	}
	return n
}

func (s server) hasOnly(keys ...string) {
	s.t.Helper()
	if got := s.do("KEYS", "*"); got != fmt.Sprint(keys) {
		s.t.Errorf("the keys are %.200s, want %v", got, keys)
	}
}

func (s server) replica() server {
	s.t.Helper()
	replica := start(s.t, "--replicaof", s.host, port)
	replica.await("master_link_status:up", "INFO")
	return replica
}

func (s server) bench(sizes ...Size) Bench {
	return Bench{
		Name: "Redis server cache", Address: s.Options().Addr, Login: redis.Credentials{User: "default", Password: password},
		Sizes: sizes, Clients: 50, Duration: time.Duration(len(sizes)) * 60 * time.Millisecond, Starting: func(Size) {},
		FreeDisk: func(context.Context) int64 { return 1 << 40 },
	}
}

// busy starts a benchmark that does not end by itself, and returns when it has written keys.
func (s server) busy(ctx context.Context, size Size) (wait func() (Report, error)) {
	s.t.Helper()
	b := s.bench(size)
	b.Duration = time.Hour
	var report Report
	done := make(chan error, 1)
	go func() {
		var err error
		report, err = b.Run(ctx, s.t.Context())
		done <- err
	}()
	s.await("{", "RANDOMKEY")
	return func() (Report, error) {
		err := <-done
		return report, err
	}
}

func run(t *testing.T, b Bench) Report {
	t.Helper()
	report, err := b.Run(t.Context(), t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestClusterCountsTheSameRequests(t *testing.T) {
	t.Parallel()
	var members []server
	for i, slots := range [][]any{{0, 99, 10000, 16383}, {100, 4999}, {5000, 9999}} {
		s := start(t, "--cluster-enabled", "yes")
		members = append(members, s)
		s.do("CLUSTER", "SET-CONFIG-EPOCH", i+1)
		s.do(append([]any{"CLUSTER", "ADDSLOTSRANGE"}, slots...)...)
		s.do("CLUSTER", "MEET", members[0].host, port)
	}
	for _, s := range members {
		s.await("cluster_state:ok", "CLUSTER", "INFO")
	}
	report := run(t, members[1].bench(128))
	if report.Primaries != 3 || len(report.Results) != 2 {
		t.Fatalf("%+v", report)
	}
	for i, counter := range []string{"cmdstat_set:calls=", "keyspace_hits:"} {
		served := 0
		for _, s := range members {
			served += s.number(counter)
			s.hasOnly()
		}
		if r := report.Results[i]; r.Requests != served || r.Errors != 0 || r.Clients != 50 {
			t.Errorf("Redis has served %d requests, and the result is %+v", served, r)
		}
	}
}

func TestAllSizesFitIntoADefaultShard(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.replica()
	if report := run(t, s.bench(DefaultSizes()...)); len(report.Results) != 34 {
		t.Errorf("%d results. %s", len(report.Results), report.SkippedText())
	}
	s.hasOnly()
}

func TestStaysWithinFreeMemoryAndConnections(t *testing.T) {
	t.Parallel()
	s := start(t, "--maxmemory", "8mb", "--maxclients", "12")
	s.do("SETRANGE", otherKey, 3_000_000, "x")
	report := run(t, s.bench(DefaultSizes()...))
	if want := []Size{1 << 20, 2 << 20, 4 << 20, 8 << 20}; !slices.Equal(report.Skipped, want) {
		t.Errorf("it skips %v, want %v", report.Skipped, want)
	}
	if peak := s.number("used_memory_peak:"); peak > 8<<20 {
		t.Errorf("Redis has used %d bytes", peak)
	}
	s.hasOnly(otherKey)
}

func TestLeavesHalfOfTheDiskFree(t *testing.T) {
	t.Parallel()
	const disk = 16 << 20
	s := start(t, "--appendonly", "yes", "--appendfsync", "no")
	b := s.bench(DefaultSizes()...)
	b.FreeDisk = func(context.Context) int64 { return disk - int64(s.number("aof_current_size:")) }
	report, err := b.Run(t.Context(), t.Context())
	if free := b.FreeDisk(t.Context()); !errors.Is(err, ErrNoDisk) || len(report.Results) == 0 || free < disk/2 {
		t.Errorf("%d bytes are free after %d results: %v", free, len(report.Results), err)
	}
	s.hasOnly()
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	for want, settings := range map[string][]string{
		"too little memory is free for values of 128B": {"--maxmemory", "1mb"},
		"could evict keys": {"--maxmemory-policy", "allkeys-lru"},
	} {
		s := start(t, settings...)
		_, err := s.bench(128).Run(t.Context(), t.Context())
		if !strings.Contains(fmt.Sprint(err), want) || s.number("rdb_changes_since_last_save:") > 0 {
			t.Errorf("%v: %v, want %q and no write", settings, err, want)
		}
	}
}

func TestKeysExpireAndAnInterruptDeletesThem(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.do("SET", otherKey, "x")
	ctx, interrupt := context.WithCancel(t.Context())
	wait := s.busy(ctx, 64<<10)
	var keys, expiring int
	if _, err := fmt.Sscanf(strings.Fields(s.do("INFO", "keyspace"))[2], "db0:keys=%d,expires=%d", &keys, &expiring); expiring != keys-1 {
		t.Errorf("%d of %d keys expire: %v", expiring, keys, err)
	}
	interrupt()
	if report, err := wait(); !errors.Is(err, context.Canceled) || report.Problem != "interrupted" {
		t.Errorf("%v: %+v", err, report)
	}
	s.hasOnly(otherKey)
}

func TestStopsWhenMemoryRunsOut(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.do("SET", otherKey, "x")
	wait := s.busy(t.Context(), 128)
	s.do("CONFIG", "SET", "maxmemory", "1")
	if report, err := wait(); !strings.Contains(fmt.Sprint(err), "SET of 128B: OOM") || report.Results[0].Errors == 0 {
		t.Errorf("%v: %+v", err, report)
	}
	s.hasOnly(otherKey)
}

func TestStopsWhenTheServerIsLost(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.do("SET", otherKey, "x")
	wait := s.busy(t.Context(), 128)
	program.Kill(s.process)
	if _, err := wait(); !strings.Contains(fmt.Sprint(err), "keys, which expire within 1h1m0s") {
		t.Error(err)
	}
}

func TestWaitsForASlowReplica(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.do("SET", otherKey, "x")
	if err := s.replica().process.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	wait := s.busy(ctx, 64<<10)
	s.await("blocked_clients:50", "INFO")
	if ahead := s.number("master_repl_offset:"); int64(ahead) > window {
		t.Errorf("the primary is %d bytes ahead", ahead)
	}
	interrupt()
	if _, err := wait(); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	s.hasOnly(otherKey)
}
