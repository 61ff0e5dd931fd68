package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/test/poll"
	"devctl/test/program"
)

// libraries are real clients of one Redis server, all with their default settings.
type libraries struct {
	client  *redis.Client
	scripts io.Writer    // of testdata/queue/clients.js
	open    atomic.Int64 // bare connections that have had neither a response nor an end

	mu      sync.Mutex
	numbers map[string][]string // by the kind of event
	errors  []string
}

// Kinds of events. All but the first are from testdata/queue/clients.js.
const (
	goRedisWrite = "go-redis"
	ioredisWrite = "written"
	jobQueued    = "queued"
	jobDone      = "done"
	scriptRan    = "script"
)

func startLibraries(t *testing.T, url string) *libraries {
	t.Helper()
	options, err := redis.ParseURL(url)
	if err != nil {
		t.Fatal(err)
	}
	l := &libraries{client: redis.NewClient(options), numbers: map[string][]string{}}
	t.Cleanup(func() { l.client.Close() })
	startTraffic(t, "go-redis", func(ctx context.Context, i int) error {
		err := l.client.SAdd(ctx, "go-redis", i).Err()
		if err != nil {
			l.record(fmt.Sprint("error ", err))
		} else {
			l.record(fmt.Sprint(goRedisWrite, " ", i))
		}
		return err
	})

	folder := t.TempDir()
	if err := os.CopyFS(folder, os.DirFS("testdata/queue")); err != nil {
		t.Fatal(err)
	}
	program.Must(t, "npm", "ci", "--prefix", folder, "--ignore-scripts", "--no-audit", "--prefer-offline")
	node := exec.Command("node", filepath.Join(folder, "clients.js"))
	node.Env = append(os.Environ(), "REDIS_URL="+url, "SCRIPT="+program.SlowScript)
	if l.scripts, err = node.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	program.Follow(t, node, l.record)
	return l
}

func (l *libraries) record(line string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	kind, number, _ := strings.Cut(line, " ")
	if _, err := strconv.Atoi(number); err != nil {
		l.errors = append(l.errors, line)
		return
	}
	l.numbers[kind] = append(l.numbers[kind], number)
}

func (l *libraries) seen(kind string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.numbers[kind])
}

// connectAllTheTime opens connections without a timeout, like clients that reconnect at once, until stop is called.
func (l *libraries) connectAllTheTime(t *testing.T) (stop func()) {
	return startTraffic(t, "new connections", func(context.Context, int) error {
		c, err := net.DialTimeout("tcp", l.client.Options().Addr, time.Second)
		if err != nil {
			return err
		}
		t.Cleanup(func() { c.Close() })
		l.open.Add(1)
		go func() {
			defer l.open.Add(-1)
			defer c.Close()
			fmt.Fprint(c, "PING\r\n")
			_, _ = c.Read(make([]byte, 1)) // any result will do
		}()
		return nil
	}).end
}

// awaitProgress waits until each client has done some more work.
func (l *libraries) awaitProgress(t *testing.T) {
	t.Helper()
	for _, kind := range []string{goRedisWrite, ioredisWrite, jobQueued, jobDone} {
		want := len(l.seen(kind)) + 10
		poll.Until(t, "more of "+kind, func() error {
			if got := len(l.seen(kind)); got < want {
				return fmt.Errorf("there are %d of %d", got, want)
			}
			return nil
		})
	}
}

// through runs an event, and checks that no client hangs or reaches a replica.
func (l *libraries) through(t *testing.T, name string, event func()) {
	t.Helper()
	l.awaitProgress(t)
	stop := l.connectAllTheTime(t)
	begun := time.Now()
	event()
	l.awaitProgress(t)
	note(t, "%s: all clients work %v after its start", name, time.Since(begun).Round(100*time.Millisecond))

	stop()
	poll.Until(t, name+" leaves no connection hanging", func() error {
		if open := l.open.Load(); open > 0 {
			return fmt.Errorf("%d hang", open)
		}
		return nil
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	if at := slices.IndexFunc(l.errors, reachedReplica.MatchString); at >= 0 {
		t.Errorf("%s: a client got %q", name, l.errors[at])
	}
	note(t, "%s: errors %q", name, lists.Union(l.errors))
	l.errors = nil
}

var reachedReplica = regexp.MustCompile("READONLY|UNBLOCKED")

// expectNoLoss checks that the server has each acknowledged write, and that each queued job runs.
func (l *libraries) expectNoLoss(t *testing.T) {
	t.Helper()
	for kind, key := range map[string]string{goRedisWrite: "go-redis", ioredisWrite: "ioredis"} {
		acknowledged := l.seen(kind)
		stored, err := l.client.SMembers(t.Context(), key).Result()
		if lost := lists.Without(acknowledged, stored); len(lost) > 0 || err != nil {
			t.Errorf("%s has lost %d of %d writes: %v", key, len(lost), len(acknowledged), err)
		}
	}
	queued := l.seen(jobQueued)
	poll.Until(t, "all jobs have run", func() error {
		if lost := lists.Without(queued, l.seen(jobDone)); len(lost) > 0 {
			return fmt.Errorf("%v have not", lost)
		}
		return nil
	})
	note(t, "%d jobs, %d writes of go-redis and %d of ioredis", len(queued), len(l.seen(goRedisWrite)), len(l.seen(ioredisWrite)))
}

// clientLibraries takes go-redis, ioredis and BullMQ through planned events, which must lose nothing, and then through faults.
func clientLibraries(t *testing.T, s *stack) {
	const nodes = 5
	show := func() (server struct{ Node, URL, Problem string }) {
		t.Helper()
		if err := json.Unmarshal([]byte(s.must(t, "redis", "show", "jobs", "-o", "json", "--show-secrets").stdout), &server); err != nil {
			t.Fatal(err)
		}
		return server
	}
	// primary waits until a replica could take over.
	primary := func() api.NodeStatus {
		t.Helper()
		st := s.healthy(t, nodes)
		poll.Until(t, "the replica is in sync", func() error {
			r := s.run(t, "redis", "send", "--to", "jobs", "INFO", "replication")
			if problem := show().Problem; problem != "" || !strings.Contains(r.stdout, "state=online") {
				return errors.New(problem + r.stdout + r.stderr)
			}
			return nil
		})
		return node(t, st, show().Node)
	}
	awaitAnother := func(old api.NodeStatus) {
		t.Helper()
		poll.Until(t, "the primary leaves "+old.Name, func() error {
			if show().Node == old.Name {
				return errors.New("it is still there")
			}
			return nil
		})
	}
	s.must(t, "redis", "create", "jobs", "--replicas", "1")
	l := startLibraries(t, show().URL)

	old := primary()
	l.through(t, "a switchover", func() {
		s.must(t, "redis", "switchover", "jobs")
		if now := show().Node; now == old.Name {
			t.Errorf("the primary is still on %s", now)
		}
	})
	old = primary()
	l.through(t, "a restart", func() {
		docker(t, "exec", old.ID, "sh", "-c", "systemctl restart 'app-jobs_redis-*'")
		awaitAnother(old)
	})
	old = primary()
	l.through(t, "a slow script", func() {
		fmt.Fprintln(l.scripts, 3)
		s.waitStatus(t, "status names the script", func(st api.Status) error {
			if notes := strings.Join(st.Notes, "\n"); !strings.Contains(notes, "Redis server jobs was blocked for 3.") {
				return fmt.Errorf("its notes are %q", notes)
			}
			return nil
		})
	})
	if runs, now := l.seen(scriptRan), show().Node; !slices.Equal(runs, []string{"1"}) || now != old.Name {
		t.Errorf("the script has returned %v, and the primary has gone from %s to %s", runs, old.Name, now)
	}
	l.expectNoLoss(t)

	l.through(t, "a killed primary", func() {
		docker(t, "kill", old.ID)
		awaitAnother(old)
	})
	s.healthy(t, nodes, time.Now())
	old = primary()
	l.through(t, "a silent node", func() {
		docker(t, "exec", old.ID, "tc", "qdisc", "add", "dev", "eth0", "root", "pfifo", "limit", "0") // drops all that it sends
		awaitAnother(old)
	})
	docker(t, "exec", old.ID, "tc", "qdisc", "del", "dev", "eth0", "root")
	s.healthy(t, nodes, time.Now())
	if notes := strings.Join(s.status(t).Notes, "\n"); !strings.Contains(notes, "Redis server jobs has changed its primary 4 times") {
		t.Errorf("status does not warn of the failovers: %q", notes)
	}
	s.must(t, "redis", "delete", "jobs", "--yes")
}
