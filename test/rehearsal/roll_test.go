package rehearsal

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/test/poll"
)

// watcher is the access file of a viewer.
const watcher = "watcher.json"

// setSystemAge chooses a release of Fedora CoreOS that is some days old.
func (s *scenario) setSystemAge(days int) {
	s.editSpec(`(\d\d)\.\d{8}\.`, "${1}."+time.Now().AddDate(0, 0, -days).Format("20060102")+".")
}

func warnsOfAge(st api.Status) bool {
	return strings.Contains(strings.Join(st.Problems, " "), "days old")
}

// rollSystem installs a new Fedora CoreOS. It interrupts the roll while the main node has no machine.
func (s *scenario) rollSystem() {
	before, main := s.waitHealthy(), s.node("main-1")
	if !warnsOfAge(before) {
		s.T.Errorf("status does not warn of the old system: %q", before.Problems)
	}
	s.setSystemAge(1)
	s.wantAlarms(func() {
		s.Devctl("up", "--timeout", "20m")
		s.interruptRoll(main.ID)
		s.Devctl("roll")
	})
	after := s.waitHealthy()
	for _, n := range after.Nodes {
		if hasMachine(before, n.ID) || n.Outdated || warnsOfAge(after) {
			s.T.Errorf("%s has the old system: %q", n.Name, after.Problems)
		}
	}
}

// interruptRoll presses Ctrl-C twice, as soon as a machine has stopped.
func (s *scenario) interruptRoll(machine string) {
	cmd := s.Command("roll")
	cmd.Stderr = s.T.Output()
	s.Check(cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	stop := sync.OnceFunc(func() { // the kernel would merge two signals of one kind
		s.Check(errors.Join(cmd.Process.Signal(os.Interrupt), cmd.Process.Signal(syscall.SIGTERM)))
	})
	poll.Until(s.T, "the end of the roll", func() error {
		if len(ended) > 0 {
			return nil
		}
		if !s.Runs(machine) {
			stop()
		}
		return errors.New("it still runs")
	})
	if err := <-ended; err == nil || s.Runs(machine) {
		s.T.Fatalf("the roll has ended by itself: %v", err)
	}
}

// alarmPoll is shorter than the shortest alarm for a lost node.
const alarmPoll = 10 * time.Second

// wantAlarms checks that these alarms fire during the work. Without names, it checks that none starts.
func (s *scenario) wantAlarms(work func(), want ...string) {
	var fired []string
	begun := time.Now()
	look := func() error {
		now, err := ask[api.Alarms](s.Lab, "--access", watcher, "alarms")
		if now.Problem != "" {
			return errors.New(now.Problem)
		}
		for _, a := range now.Firing {
			ofHost := strings.HasSuffix(a.Name, "NearlyFull") // machines report the disk and memory of the test's host
			if a.Since.After(begun) && !ofHost && !slices.Contains(fired, a.Name) {
				s.T.Logf("alarm %s: %s", a.Name, a.Summary)
				fired = append(fired, a.Name)
			}
		}
		return err
	}
	ctx, stop := context.WithCancel(s.T.Context())
	defer stop()
	var watching sync.WaitGroup
	watching.Go(func() {
		for range backoff.Ticks(ctx, alarmPoll) {
			_ = look() // the main node may be away
		}
	})
	work()
	stop()
	watching.Wait()
	poll.Until(s.T, "the alarms", func() error {
		err := look()
		if slices.ContainsFunc(want, func(name string) bool { return !slices.Contains(fired, name) }) {
			return errors.New("one has not fired")
		}
		return err
	})
	if len(want) == 0 && len(fired) > 0 {
		s.T.Errorf("planned work has raised %q", fired)
	}
}
