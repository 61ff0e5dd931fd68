package e2e

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
)

// run is a start of a service that ends by itself.
type run struct {
	number int
	text   string    // its arguments
	due    time.Time // when it had to run
}

var runLines = regexp.MustCompile(`event (\d+): (.*)\n.* at (\S+), because`)

// runsOn returns the runs of a service that have started on a node since a moment. It needs no controller.
func runsOn(n api.NodeStatus, service string, since time.Time) (out []run) {
	// This fails while the machine starts.
	logs, _ := exec.Command("docker", "exec", n.ID, "journalctl", "--quiet", "--output=cat", "--unit=app-"+service+"*",
		"--since="+since.UTC().Format("2006-01-02 15:04:05.000 UTC"), "--grep=event |because ").Output()
	for _, found := range runLines.FindAllStringSubmatch(string(logs), -1) {
		number, _ := strconv.Atoi(found[1])
		due, _ := time.Parse(time.RFC3339, found[3])
		out = append(out, run{number, found[2], due})
	}
	return out
}

// awaitRun waits until a run with the given arguments has started on one of the nodes since a moment.
func awaitRun(t *testing.T, nodes []api.NodeStatus, service, text string, since time.Time) (found run, on api.NodeStatus) {
	t.Helper()
	poll.Until(t, service+" runs for "+text, func() error {
		var all []run
		for _, on = range nodes {
			for _, found = range runsOn(on, service, since) {
				if found.text == text {
					return nil
				}
				all = append(all, found)
			}
		}
		return fmt.Errorf("its runs are %v", all)
	})
	return found, on
}

// storeAndOther returns the worker with the service store, and the other one.
func (s *stack) storeAndOther(t *testing.T) []api.NodeStatus {
	st := s.healthy(t, s.nodeCount(t))
	store := home(t, st, "app-store-1.service")
	other := slices.IndexFunc(st.Nodes, func(n api.NodeStatus) bool { return n.Role == api.RoleWorker && n.Name != store.Name })
	return []api.NodeStatus{store, st.Nodes[other]}
}

// interruptRun kills the machine of a watcher while it runs. It must start again, for the same event.
func interruptRun(t *testing.T, s *stack) {
	workers := s.storeAndOther(t)
	down, up := "store "+workers[0].Address+" down", "store "+workers[0].Address+" up"
	s.must(t, "exec", "store", "--", "/app", "note", "wait") // so the run does not end
	begun := time.Now()
	s.must(t, "service", "mark", "store", "down")
	first, on := awaitRun(t, workers, "alert", down, begun)
	docker(t, "kill", on.ID)
	killed := time.Now()
	if again, _ := awaitRun(t, workers, "alert", down, killed); again != first {
		t.Errorf("the run was %v, and is %v after the interruption", first, again)
	}
	poll.Until(t, "the run may end", func() error {
		if r := s.run(t, "exec", "store", "--", "/app", "note", "kept"); r.code != 0 { // its machine may still start
			return fmt.Errorf("exit %d\n%s", r.code, r.stderr)
		}
		return nil
	})
	s.must(t, "service", "mark", "store", "auto")
	awaitRun(t, workers, "alert", up, killed)
	s.healthy(t, s.nodeCount(t), killed)
}

// loseMajority pauses two main nodes for two times of a schedule, and the machine of a watched service. Nothing may run meanwhile.
// Afterwards the watcher runs, and the schedule runs once for both times.
func loseMajority(t *testing.T, s *stack) {
	workers := s.storeAndOther(t)
	store, other := workers[0], workers[1]
	mains := s.mains(t)[:2]
	pause(t, mains...)
	pause(t, store.ID)
	paused := time.Now()
	time.Sleep(time.Until(paused.Truncate(time.Minute).Add(2*time.Minute + 5*time.Second))) // the fault
	for _, r := range slices.Concat(runsOn(other, "tick", paused), runsOn(other, "alert", paused)) {
		if r.due.After(paused) {
			t.Errorf("without a majority, %v has started", r)
		}
	}
	resumed := time.Now()
	docker(t, append([]string{"unpause"}, mains...)...)
	awaitRun(t, workers[1:], "alert", "store "+store.Address+" down", resumed)
	docker(t, "unpause", store.ID)
	var ticks []run
	poll.Until(t, "the schedule continues", func() error {
		ticks = slices.Concat(runsOn(store, "tick", resumed), runsOn(other, "tick", resumed))
		if !slices.ContainsFunc(ticks, func(r run) bool { return r.due.After(resumed) }) {
			return fmt.Errorf("its runs are %v", ticks)
		}
		return nil
	})
	// The run for the time just before the fault may be late too, and then stand for the missed ones.
	late := slices.DeleteFunc(ticks, func(r run) bool { return r.due.After(resumed) })
	if missed := slices.DeleteFunc(slices.Clone(late), func(r run) bool { return r.due.Before(paused) }); len(late) == 0 || len(missed) > 1 {
		t.Errorf("the late runs are %v, want one for the time from %v", late, paused)
	}
	s.healthy(t, s.nodeCount(t), time.Now())
}

// failTask lets a scheduled task fail, and repairs it.
func failTask(t *testing.T, s *stack) {
	deploy := func(command string) {
		t.Helper()
		task := `  nightly: {build: ./web, command: ` + command + `, restart: "no", x-devctl: {schedule: "0 3 1 1 *"}}` + "\n"
		s.write(t, "stacks/team.yaml", strings.Replace(team, "services:\n", "services:\n"+task, 1))
		s.must(t, "deploy")
	}

	deploy(`[get, "http://127.0.0.1:1/"]`)
	if r := s.run(t, "run", "nightly"); r.code == 0 {
		t.Fatalf("the task has not failed: %+v", r)
	}
	s.hasVerdict(t, api.VerdictDegraded, "task nightly failed at", "devctl run nightly")

	deploy("[the, night, ends]")
	s.must(t, "run", "nightly")
	st := s.status(t)
	task := serviceIn(st, "nightly")
	if len(st.Conditions.With(api.CodeTaskFailed)) > 0 || task.LastSuccess.IsZero() || !task.NextRun.After(time.Now()) {
		t.Errorf("after a success, the task is %+v, and the problems are %q", task, st.Problems)
	}
}
