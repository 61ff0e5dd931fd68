package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
)

// TestFromNothingToDestroyed creates, uses, inspects, changes and destroys a stack.
func TestFromNothingToDestroyed(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2efirst", "198.18.90.0/24")
	s.withPages(t)
	s.lean(t) // TestMainJob has all nodes of the shipped spec

	up := s.must(t, "up", "--yes")
	note(t, "up printed:\n%s%s", up.stdout, up.stderr)

	c := s.client(t)
	writeAndReadBack(t, c, "first")

	st := s.healthy(t, s.nodeCount(t))
	started := s.started(t)

	t.Run("secrets are masked unless asked for", func(t *testing.T) {
		password := s.outputs(t).Redis.Password
		if masked := s.must(t, "outputs", "-o", "json").stdout; strings.Contains(masked, password) || !strings.Contains(masked, `"password"`) {
			t.Errorf("the password %s is in the outputs without --show-secrets:\n%s", password, masked)
		}
	})

	t.Run("clients of other languages", s.runExamples)

	s.step(t, "destroy touches no other stack", destroyNeighbour)

	t.Run("a second up changes nothing", func(t *testing.T) {
		s.unchanged(t)
		if r := s.run(t, "preview", "--detailed-exitcode"); r.code != 0 {
			t.Errorf("preview --detailed-exitcode: exit %d with nothing to change\n%s", r.code, r.stdout)
		}
	})

	t.Run("another data folder does not take over the machines", func(t *testing.T) {
		other := *s
		other.home = t.TempDir()
		for _, command := range [][]string{{"preview"}, {"up", "--yes"}} {
			if r := other.run(t, command...); r.code != 1 || !strings.Contains(r.stderr, `stack "`+s.name+`" already runs on this Docker engine`) {
				t.Errorf("%s: exit %d\n%s%s", command[0], r.code, r.stdout, r.stderr)
			}
		}
		sameMachines(t, st, s.complete(t))
		sameProcesses(t, started, s.started(t))
	})

	t.Run("one more data node", func(t *testing.T) {
		s.editSpec(t, "count: 3                 # Redis", "count: 4                 # Redis")
		if r := s.run(t, "preview", "--detailed-exitcode"); r.code != 2 {
			t.Errorf("preview --detailed-exitcode: exit %d with a node to add\n%s%s", r.code, r.stdout, r.stderr)
		}
		if r := s.run(t, "deploy"); r.code != 1 || !strings.Contains(r.stderr, "the spec has data-4") {
			t.Errorf("deploy without the new machine: exit %d\n%s", r.code, r.stderr)
		}
		s.must(t, "up", "--yes")
		grown := s.healthy(t, len(st.Nodes)+1)
		sameMachines(t, st, grown)
		sameProcesses(t, started, s.started(t))
		if n := node(t, grown, "data-4"); n.Zone != "a" {
			t.Errorf("data-4 is in zone %q", n.Zone)
		}
		writeAndReadBack(t, c, "grown")
	})

	t.Run("anybody gets a Redis", func(t *testing.T) {
		poll.Until(t, "the page creates one", responds("POST", "http://198.18.90.10:8080/instance", 200, `"IP": "198.18.90.10"`))
		poll.Until(t, "mr-redis answers", responds("GET", "http://198.18.90.10:5656/v1/STATUS", 200, "[]"))
	})

	s.step(t, "a viewer runs top", viewerRunsTop)
	s.step(t, "redis bench leaves no keys", benchLeavesNoKeys)
	s.step(t, "an open cluster serves GIRS' client", openForGIRS)

	s.finish(t)
	s.step(t, "destroy asks for the name", destroyAsksForTheName)
	if out, _ := exec.Command("pgrep", "--full", "--list-full", s.home).CombinedOutput(); len(out) > 0 {
		t.Errorf("processes of the stack are left:\n%s", out)
	}
}

// runExamples runs the examples from docs/guides/clients.md.
func (s *stack) runExamples(t *testing.T) {
	o := s.outputs(t).Redis
	cmd := exec.Command("sh", "-c", strings.ReplaceAll(program.ManualCode(t, "sh", "redis-cli"), "198.18.0.10", o.Address))
	cmd.Env = append(os.Environ(), "REDISCLI_AUTH="+o.Password)
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "OK") {
		t.Errorf("redis-cli prints %q: %v", out, err)
	}
	for _, example := range program.StartExamples(t, o.URL) {
		example.Await(t)
	}
}

func writeAndReadBack(t *testing.T, c *redis.ClusterClient, prefix string) {
	t.Helper()
	for i := range keys {
		key := fmt.Sprintf("%s-%d", prefix, i)
		poll.Until(t, "set "+key, func() error { return c.Set(t.Context(), key, i, 0).Err() })
	}
	readBack(t, c, prefix)
}

// keys is the number of keys to write and read. It is large enough for every shard to get some.
const keys = 200

func readBack(t *testing.T, c *redis.ClusterClient, prefix string) {
	t.Helper()
	for i := range keys {
		key := fmt.Sprintf("%s-%d", prefix, i)
		if got := get(t, c, key); got != strconv.Itoa(i) {
			t.Fatalf("get %s = %q", key, got)
		}
	}
}

// get returns the value of a key, or "" if the key does not exist. It retries after errors, because the machine may be
// busy.
func get(t *testing.T, c redis.Cmdable, key string) (value string) {
	t.Helper()
	poll.Until(t, "get "+key, func() (err error) {
		if value, err = c.Get(t.Context(), key).Result(); errors.Is(err, redis.Nil) {
			return nil
		}
		return err
	})
	return value
}

// set writes a key. It tries again, because a busy machine may make a client give up.
func set(t *testing.T, c redis.Cmdable, key, value string) {
	t.Helper()
	poll.Until(t, "set "+key, func() error { return c.Set(t.Context(), key, value, 0).Err() })
}

// sameMachines checks that no node was replaced.
func sameMachines(t *testing.T, before, after api.Status) {
	t.Helper()
	for _, was := range before.Nodes {
		is := node(t, after, was.Name)
		if is.ID != was.ID {
			t.Errorf("%s was replaced", was.Name)
		}
	}
}

// sameProcesses checks that no unit was restarted.
func sameProcesses(t *testing.T, before, after map[string]string) {
	t.Helper()
	for unit, was := range before {
		if is := after[unit]; is != was {
			t.Errorf("%s: was %q, is %q", unit, was, is)
		}
	}
}
