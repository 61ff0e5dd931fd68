package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/test/poll"
)

const chaosServices = `services:
  web:
    build: web
    ports: [{target: 8080, published: "80", app_protocol: http}]
    deploy: {replicas: 2}
    x-devctl: {postgres: shop}
  store: {build: web, volumes: ["notes:/data"]}
volumes: {notes: {}}
`

// chaosReport is the output of `devctl chaos`.
type chaosReport struct {
	api.ChaosPlan
	Fault  api.Fault
	Healed bool
	Probes []struct {
		Name, Skipped   string
		DowntimeSeconds float64
		Problems        []string
		Writes          struct{ Confirmed, Lost int }
	}
}

// chaos repeats the command until the guard accepts it. On a busy machine, a stack is not healthy at every moment.
func (s *stack) chaos(t *testing.T, args ...string) (report chaosReport) {
	t.Helper()
	poll.Until(t, "the guard accepts the command", func() error {
		r := s.run(t, append([]string{"chaos", "--yes", "-o", "json"}, args...)...)
		report = chaosReport{}
		if json.Unmarshal([]byte(r.stdout), &report) != nil || r.code != 0 && report.Fault.ID == "" {
			s.waitChaosAllowed(t)
			return fmt.Errorf("got %+v", r)
		}
		return nil
	})
	return report
}

// waitChaosAllowed waits until nothing in the stack forbids all faults.
func (s *stack) waitChaosAllowed(t *testing.T) {
	t.Helper()
	s.waitStatus(t, "the guard sees no problem", func(api.Status) error {
		plan, err := s.controllers.ChaosPlan(t.Context())
		if len(plan.Problems) > 0 {
			return fmt.Errorf("it says %q", plan.Problems)
		}
		return err
	})
}

// waitHealed waits until a fault after the one with this ID has healed.
func (s *stack) waitHealed(t *testing.T, after string) api.Fault {
	t.Helper()
	return *s.waitStatus(t, "the next fault", func(st api.Status) error {
		if f := st.Fault; f == nil || f.ID == after || f.Open() || f.Problem != "" {
			return fmt.Errorf("the fault is %+v: %v %q", f, st.Kinds, st.Problems)
		}
		return nil
	}).Fault
}

// TestChaos lets the schedule and the command crash parts of a stack that has each kind of probe.
func TestChaos(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2echaos", "198.18.171.0/24")
	s.serve(t, chaosServices)
	// It is 13:00 there, so the day's turn has come.
	zone := fmt.Sprintf("Etc/GMT%+d", time.Now().UTC().Hour()-13)
	s.editSpec(t, "config:\n", "config:\n  devctl:chaos: {timeZone: "+zone+
		", hours: '00:00-24:00', days: [mon, tue, wed, thu, fri, sat, sun], groups: [main], down: 10s}\n")
	s.must(t, "up", "--yes")
	s.must(t, "redis", "create", "cache", "--replicas", "1")
	set(t, s.client(t, persistent), "devctl-chaos-mine", "kept")
	var last api.Fault

	s.step(t, "dry runs and refusals end nothing", func(t *testing.T, s *stack) {
		store := s.chaos(t).Only(api.ScopeInstance, "store").Targets[0]
		poll.Until(t, "the refusal", func() error {
			if r := s.run(t, "chaos", "node", store.Nodes[0], "--run", "--yes"); !strings.Contains(r.stdout, "the last copy of volume notes") {
				return fmt.Errorf("got %+v", r)
			}
			return nil
		})
		s.waitChaosEvent(t, "a dry run would have ended node main-")
		if f := s.status(t).Fault; f != nil {
			t.Fatalf("there was the fault %+v", f)
		}
	})
	s.step(t, "the schedule ends a main node", func(t *testing.T, s *stack) {
		s.editSpec(t, "down: 10s", "down: 10s, dryRun: false")
		s.must(t, "deploy", "--yes")
		last = s.waitHealed(t, "")
		s.waitChaosEvent(t, "after the fault of node main-")
		s.prints(t, "faults on mon", "status")
		id := node(t, s.complete(t), last.Target.Name).ID
		booted, err := time.Parse(time.RFC3339, docker(t, "inspect", "--format={{.State.StartedAt}}", id))
		if err != nil || booted.Before(last.Started) {
			t.Errorf("the machine booted at %v, before %+v: %v", booted, last, err)
		}
	})
	s.step(t, "a zone", func(t *testing.T, s *stack) {
		r := s.chaos(t, "zone", s.chaosZone(t), "--run", "--down=15s")
		note(t, "%+v", r)
		writers, downtime := 0, 0.0
		for _, p := range r.Probes {
			writers, downtime = writers+min(1, p.Writes.Confirmed), downtime+p.DowntimeSeconds
			// Redis may lose the writes of the last moment.
			if (p.Skipped != "") != (p.Name == "service store") || p.Problems != nil || p.Writes.Lost > 0 && !strings.HasPrefix(p.Name, "redis") {
				t.Errorf("got %+v", p)
			}
		}
		if last = r.Fault; !r.Healed || writers != 3+1+1 || downtime == 0 {
			t.Errorf("got %+v", r)
		}
	})
	s.step(t, "an instance, and Ctrl-C", func(t *testing.T, s *stack) {
		poll.Until(t, "an interrupted fault", func() error { return s.interruptChaos(t) })
		if f := s.waitHealed(t, last.ID); f.Target.Group != "web" {
			t.Errorf("got %+v", f)
		}
	})
	s.step(t, "only the probes' data is gone", func(t *testing.T, s *stack) {
		c := s.client(t, persistent)
		err := c.ForEachMaster(t.Context(), func(ctx context.Context, shard *redis.Client) error {
			keys, _, err := shard.Scan(ctx, 0, "*{*", 1000).Result()
			if len(keys) > 0 {
				return fmt.Errorf("%q are left", keys)
			}
			return err
		})
		if kept := get(t, c, "devctl-chaos-mine"); err != nil || kept != "kept" {
			t.Errorf("the user's key is %q: %v", kept, err)
		}
		s.prints(t, "tables: 0", "postgres", "connect", "shop", "-Atc", "SELECT 'tables: ' || count(*) FROM pg_stat_user_tables")
	})
}

// chaosZone returns the zone of the worker without the volume. It has a node of each role.
func (s *stack) chaosZone(t *testing.T) string {
	t.Helper()
	return node(t, s.complete(t), s.chaos(t, "node", "worker").Allowed()[0].Name).Zone
}

// interruptChaos ends an instance, and interrupts the command while it probes.
func (s *stack) interruptChaos(t *testing.T) error {
	cmd := s.command(t.Context(), "chaos", "instance", "web", "--run", "--yes")
	var report strings.Builder
	cmd.Stdout = &report
	progress, err := cmd.StderrPipe()
	if err := errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	var said string
	for lines := bufio.NewScanner(progress); lines.Scan(); said += lines.Text() + "\n" {
		if strings.Contains(lines.Text(), "Ended instance") {
			_ = cmd.Process.Signal(os.Interrupt)
		}
	}
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != 130 || !strings.Contains(report.String(), "The probes stopped before") {
		return fmt.Errorf("%v:\n%s%s", err, said, &report)
	}
	t.Logf("%s%s", said, &report)
	return nil
}

// waitChaosEvent waits for an event with this text.
func (s *stack) waitChaosEvent(t *testing.T, text string) {
	t.Helper()
	c, err := s.dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	found := errors.New("found")
	err = c.Events(ctx, 0, func(e api.Event) error {
		if strings.Contains(e.Message, text) {
			return found
		}
		return nil
	})
	if !errors.Is(err, found) {
		t.Fatalf("no event says %q: %v", text, err)
	}
}
