package lab

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/test/aftermath"
	"devctl/test/poll"
	"devctl/test/program"
)

// Step is a part of a rehearsal. It can be repeated after a failure.
type Step struct {
	Name string
	Run  func()
}

// Holds reports whether -hold is set. The programs in bin may then change between steps.
func Holds() bool { return *hold }

// RunSteps runs each step as a subtest, and adds the step "aftermath". After a failure, later steps still run if they can.
// With -hold, it waits for an order instead.
func (l *Lab) RunSteps(steps []Step) { l.runSteps(steps, l.Aftermath(), l.saveJournals) }

// RunSteps is that of a Lab, with the journals of the servers.
func (l *Servers) RunSteps(steps []Step) { l.runSteps(steps, l.Aftermath(), l.ShowJournals) }

func (l *Lab) runSteps(steps []Step, stack aftermath.Stack, explain func()) {
	steps = l.withAftermath(steps, stack)
	for i := 0; i < len(steps); {
		passed, continues := l.runStep(steps[i], stack)
		if !passed {
			explain()
		}
		switch {
		case !passed && *hold:
			i = l.awaitOrder(steps, i)
		case continues:
			i++
		default:
			return
		}
	}
}

func (l *Lab) runStep(step Step, stack aftermath.Stack) (passed, continues bool) {
	if *hold {
		l.writeTools()
	}
	begun := time.Now()
	passed, continues = l.steps.Run(l.Whole, step.Name, stack, func(t *testing.T) {
		l.T = t
		t.Cleanup(func() { l.T = l.Whole })
		step.Run()
	})
	l.T.Logf("step %s took %v, passed: %t", step.Name, time.Since(begun).Round(time.Second), passed)
	return passed, continues
}

// writeTools writes the scripts that holdHelp describes, and removes the last order.
func (l *Lab) writeTools() {
	bin := program.Built(l.T, ".")
	l.orders = bin + "/lab/order"
	l.Check(os.RemoveAll(l.orders))
	const user = "#!/bin/sh\nexec nsenter --net --mount --target %d env -i -C '%s' '%s' \"$@\"\n"
	l.write(bin+"/lab/user", fmt.Sprintf(user, os.Getpid(), l.Dir, strings.Join(l.Env, "' '")), 0o755)
	l.write(bin+"/lab/devctl", fmt.Sprintf("#!/bin/sh\nexec '%s/lab/user' '%[1]s/devctl' \"$@\"\n", bin), 0o755)
	const on = `#!/bin/sh
machine=$(docker ps --quiet --filter "name=devctl-rehearsal-%d-.*$1" | head -n 1)
shift
exec docker exec --interactive "$machine" "$@"
`
	l.write(bin+"/lab/on", fmt.Sprintf(on, os.Getpid()), 0o755)
}

const holdHelp = `HOLD: step %s has failed. The project is in %s. In %s:
  ./devctl status           runs devctl as the user; servers need -s prod
  ./user COMMAND            runs any command as the user, such as ssh server1
  ./on NAME COMMAND         runs a command as root on a machine, such as server1 or main-1
  echo retry >order         repeats the step, with the programs that are in bin now
Other orders are skip, quit, and the name of a step. Any order, such as stop, also ends a step that still waits.`

// awaitOrder returns the index of the step to run after one has failed.
func (l *Lab) awaitOrder(steps []Step, failed int) int {
	l.T.Logf(holdHelp, steps[failed].Name, l.Dir, filepath.Dir(l.orders))
	next := map[string]int{"retry": failed, "skip": failed + 1, "quit": len(steps)}
	for i, step := range steps {
		next[step.Name] = i
	}
	for tick := time.Tick(200 * time.Millisecond); ; <-tick {
		if i, known := next[l.order()]; known {
			return i
		}
	}
}

func (l *Lab) order() string {
	text, _ := os.ReadFile(l.orders) // usually there is none
	return strings.TrimSpace(string(text))
}

// Until is poll.Until that says why it still waits, and ends at an order.
func (l *Lab) Until(what string, check func() error) {
	l.T.Helper()
	logged := time.Now()
	poll.Within(l.T, cmp.Or(l.Patience, poll.Limit), what, func() error {
		err := check()
		if err != nil && l.order() != "" {
			l.T.Fatalf("%s: %v", what, err)
		}
		if err != nil && time.Since(logged) > 15*time.Second {
			l.T.Logf("waiting for %s: %v", what, err)
			logged = time.Now()
		}
		return err
	})
}

// Follow runs devctl, and logs all its output at once. It also returns that output. An order interrupts it.
func (l *Servers) Follow(args ...string) (string, error) {
	l.T.Log("$ devctl", strings.Join(args, " "))
	var said strings.Builder
	cmd := l.Command(args...)
	cmd.Stdout = io.MultiWriter(&said, l.T.Output())
	cmd.Stderr, cmd.WaitDelay = cmd.Stdout, 5*time.Second
	l.Check(cmd.Start())
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			return said.String(), err
		case <-time.After(time.Second):
			if l.order() != "" {
				_ = cmd.Process.Signal(os.Interrupt) // it may have ended
			}
		}
	}
}
