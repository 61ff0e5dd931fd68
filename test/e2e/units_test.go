package e2e

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
)

// breakUnits breaks a deployed unit of a new stack, and with soaking also one that is part of the machine. status, deploy and up
// must show their errors. systemd must retry with growing delays. After the test removes the cause, the units must
// recover by themselves.
func breakUnits(t *testing.T, s *stack) {
	st := s.healthy(t, 8)
	follower := "main-1" // etcd and the API continue at once without a follower
	if st.Etcd.Leader == follower {
		follower = "main-2"
	}
	for _, fault := range []struct {
		node, unit    string
		broken, whole []string // commands to run on the node
		last          string   // part of the unit's last message
	}{
		{
			"data-1", "redis-1",
			[]string{"chmod", "0000", api.DataDir + "/redis-1"}, []string{"chmod", "0755", api.DataDir + "/redis-1"},
			"Permission denied",
		},
		{
			follower, "etcd",
			[]string{"mv", api.NodePKIDir + "/etcd/etcd.crt", api.NodePKIDir + "/away"}, []string{"mv", api.NodePKIDir + "/away", api.NodePKIDir + "/etcd/etcd.crt"},
			"no such file or directory",
		},
	} {
		if fault.node == follower && !soaking() {
			continue
		}
		t.Run(fault.unit, func(t *testing.T) {
			id := node(t, st, fault.node).ID
			poll.Until(t, "the unit has run for a while", func() error { return ranFor(t, id, fault.unit, 10*time.Second) })
			docker(t, "exec", id, "systemctl", "kill", "--signal=KILL", fault.unit)
			poll.Until(t, "it starts again", func() error { return restarted(t, id, fault.unit, 1) })
			first := logged(t, id, fault.unit, restart)[0].Sub(logged(t, id, fault.unit, "Main process exited")[0])
			note(t, "%s starts again %v after its first crash", fault.unit, first.Round(time.Millisecond))
			poll.Until(t, "it runs again", func() error { return exec.Command("docker", "exec", id, "systemctl", "is-active", fault.unit).Run() })
			docker(t, append([]string{"exec", id}, fault.broken...)...)
			docker(t, "exec", id, "systemctl", "kill", "--signal=KILL", fault.unit)
			checkShown(t, s, fault.node, fault.unit, fault.last)
			checkDelays(t, id, fault.unit)
			docker(t, append([]string{"exec", id}, fault.whole...)...)
			begun := time.Now()
			s.healthy(t, 8, begun)
		})
	}
}

// checkShown checks that status, deploy and up show which unit cannot start, on which node, and its last message.
func checkShown(t *testing.T, s *stack, name, unit, last string) {
	t.Helper()
	broken := s.waitStatus(t, "status shows the last lines of "+unit, func(st api.Status) error {
		if len(st.Missing) > 0 {
			return fmt.Errorf("%s is missing", st.Missing[0].Name)
		}
		units := node(t, st, name).Units
		if st.Healthy || !slices.ContainsFunc(units, func(u api.UnitStatus) bool {
			return u.Name == unit+".service" && !u.Ready() && strings.Contains(u.Message, last)
		}) {
			return fmt.Errorf("healthy %v, units %+v", st.Healthy, units)
		}
		return nil
	})
	if all := strings.Join(broken.Problems, "\n"); !strings.Contains(all, unit+".service on "+name) {
		t.Errorf("problems do not name the unit:\n%s", all)
	}
	for _, c := range []struct {
		args []string
		code int
	}{{[]string{"status"}, 0}, {[]string{"deploy", "--timeout", "5s"}, 1}, {[]string{"up", "--yes", "--timeout", "5s"}, 1}} {
		wants := []string{unit + ".service on " + name, last}
		if c.code != 0 {
			wants = append(wants, "logs "+name+" "+unit)
		}
		poll.Until(t, fmt.Sprint(c.args, " shows the unit"), func() error { // on a busy machine, 5 s may pass without a status
			r := s.run(t, c.args...)
			text := r.stdout + r.stderr
			if r.code == 0 && c.code != 0 {
				t.Fatalf("%v succeeds:\n%s", c.args, text)
			}
			code := c.code
			if strings.Contains(r.stdout, "Stack "+s.name+": down") {
				code = 1
			}
			if r.code != code || slices.ContainsFunc(wants, func(want string) bool { return !strings.Contains(text, want) }) {
				return fmt.Errorf("exit %d, want %d and %q:\n%s", r.code, code, wants, text)
			}
			return nil
		})
	}
}

// checkDelays checks that systemd waits a second before each restart, and eight from the fourth failure in a row.
func checkDelays(t *testing.T, id, unit string) {
	t.Helper()
	const first, grown = time.Second, 8 * time.Second
	var delays []time.Duration
	poll.Until(t, "systemd keeps restarting the unit", func() error {
		times := logged(t, id, unit, restart)[1:] // skip the first restart, because the unit could still start then
		delays = nil
		for i := 1; i < len(times); i++ {
			delays = append(delays, times[i].Sub(times[i-1]).Round(10*time.Millisecond))
		}
		if len(delays) < 3 || len(delays) < 4 && slices.Max(delays) < grown { // the second kill only counts if it came early
			return fmt.Errorf("only after %v", delays)
		}
		return nil
	})
	note(t, "%s tried again after %v", unit, delays)
	if slices.Min(delays) < first || slices.Max(delays) < grown {
		t.Errorf("systemd started %s again after %v, want delays that grow from %v to %v", unit, delays, first, grown)
	}
}

// restarted returns an error until systemd has restarted the unit this many times.
func restarted(t *testing.T, id, unit string, times int) error {
	t.Helper()
	if n := len(logged(t, id, unit, restart)); n < times {
		return fmt.Errorf("%d restarts", n)
	}
	return nil
}

// restart is what systemd logs when it restarts a unit by itself.
const restart = "Scheduled restart job"

// logged returns the times when systemd logged this text about the unit.
func logged(t *testing.T, id, unit, text string) []time.Time {
	t.Helper()
	var times []time.Time
	out := docker(t, "exec", id, "journalctl", "--unit="+unit, "--identifier=systemd", "--output=json", "--output-fields=MESSAGE", "--no-pager", "--quiet")
	for line := range strings.Lines(out) {
		var entry struct {
			Message string `json:"MESSAGE"`
			Time    string `json:"__REALTIME_TIMESTAMP"` // µs
		}
		if err := json.Unmarshal([]byte(line), &entry); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		if strings.Contains(entry.Message, text) {
			us, err := strconv.ParseInt(entry.Time, 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			times = append(times, time.UnixMicro(us))
		}
	}
	return times
}

// ranFor returns an error until the unit has been active for this long.
func ranFor(t *testing.T, id, unit string, long time.Duration) error {
	t.Helper()
	since, err := time.Parse("Mon 2006-01-02 15:04:05 MST", docker(t, "exec", id, "systemctl", "show", "--property=ActiveEnterTimestamp", "--value", unit))
	if err != nil {
		t.Fatal(err)
	}
	if ran := time.Since(since); ran < long {
		return fmt.Errorf("it has been active for %v", ran)
	}
	return nil
}
