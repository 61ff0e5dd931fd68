package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"

	"devctl/test/poll"
)

// process is a running devctl that a test can interact with.
type process struct {
	t        *testing.T
	cmd      *exec.Cmd
	said     output    // stdout and stderr
	keyboard io.Writer // input of its terminal, nil without one
	over     chan struct{}
}

// output is what a running command has printed so far.
type output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// start starts devctl for this stack. If devctl still runs when the test ends, it is killed.
func (s *stack) start(t *testing.T, args ...string) *process {
	t.Helper()
	p := &process{t: t, cmd: s.command(context.Background(), args...), over: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = &p.said, &p.said
	// Start it in a separate process group, as a shell does. Signals to devctl then only reach devctl.
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p.cmd.WaitDelay = 5 * time.Second
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p.follow(func() {})
	return p
}

// startOnTerminal is like start, but runs devctl on a new terminal that the test can type into.
func (s *stack) startOnTerminal(t *testing.T, args ...string) *process {
	t.Helper()
	p := &process{t: t, cmd: s.command(context.Background(), args...), over: make(chan struct{})}
	p.cmd.Env = append(p.cmd.Env, "TERM=xterm", "NO_COLOR=1")
	terminal, err := pty.StartWithSize(p.cmd, &pty.Winsize{Rows: 40, Cols: 120})
	if err != nil {
		t.Fatal(err)
	}
	p.keyboard = terminal
	shown := make(chan struct{})
	go func() {
		defer close(shown)
		_, _ = io.Copy(&p.said, terminal) // reading fails once devctl has closed the terminal
	}()
	p.follow(func() {
		<-shown
		_ = terminal.Close()
	})
	return p
}

// follow waits for devctl to exit and then calls ended. It kills devctl if it still runs when the test ends.
func (p *process) follow(ended func()) {
	go func() {
		defer close(p.over)
		_ = p.cmd.Wait() // end reads the exit code
		ended()
	}()
	p.t.Cleanup(func() {
		_ = p.cmd.Process.Kill()
		<-p.over
	})
}

// types sends keys to the terminal.
func (p *process) types(keys string) {
	p.t.Helper()
	if _, err := io.WriteString(p.keyboard, keys); err != nil {
		p.t.Fatalf("type %q: %v\n%s", keys, err, &p.said)
	}
}

// engines returns the IDs of the pulumi processes that devctl has started.
func (p *process) engines() []int {
	p.t.Helper()
	lists, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", p.cmd.Process.Pid))
	if err != nil {
		p.t.Fatal(err)
	}
	var pids []int
	for _, list := range lists {
		children, _ := os.ReadFile(list) // a thread that has exited has none
		for child := range strings.FieldsSeq(string(children)) {
			name, _ := os.ReadFile(filepath.Join("/proc", child, "comm"))
			if pid, err := strconv.Atoi(child); err == nil && strings.TrimSpace(string(name)) == "pulumi" {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

// until waits for a moment, and fails the test if devctl exits before it.
func (p *process) until(what string, moment func() bool) {
	p.t.Helper()
	deadline := time.After(poll.Limit)
	for begun := time.Now(); !moment(); begun = time.Now() {
		select {
		case <-time.After(max(20*time.Millisecond, time.Since(begun))): // devctl needs the processor too
		case <-p.over:
			p.t.Fatalf("devctl ended with exit code %d before %s:\n%s", p.cmd.ProcessState.ExitCode(), what, &p.said)
		case <-deadline:
			p.t.Fatalf("not within %v: %s:\n%s", poll.Limit, what, &p.said)
		}
	}
}

// saysOrEnds waits until devctl prints the text or exits.
func (p *process) saysOrEnds(text string) {
	p.t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.After(poll.Limit); !strings.Contains(p.said.String(), text); {
		select {
		case <-tick.C:
		case <-p.over:
			return
		case <-deadline:
			p.t.Fatalf("not within %v: devctl says %q:\n%s", poll.Limit, text, &p.said)
		}
	}
}

// signal sends a signal. It is not an error if devctl has already exited, because end checks that.
func (p *process) signal(s syscall.Signal) {
	p.t.Helper()
	if err := p.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		p.t.Fatalf("%v: %v\n%s", s, err, &p.said)
	}
}

// end waits for devctl to exit. It checks the exit code (-1 if devctl was killed) and that the output contains the
// texts.
func (p *process) end(code int, texts ...string) {
	p.t.Helper()
	begun := time.Now()
	select {
	case <-p.over:
		note(p.t, "devctl ended %v later", time.Since(begun).Round(10*time.Millisecond))
	case <-time.After(poll.Limit):
		p.t.Fatalf("devctl runs on after %v:\n%s", poll.Limit, &p.said)
	}
	if got := p.cmd.ProcessState.ExitCode(); got != code {
		p.t.Errorf("exit code %d, want %d:\n%s", got, code, &p.said)
	}
	for _, text := range texts {
		if !strings.Contains(p.said.String(), text) {
			p.t.Errorf("devctl does not say %q:\n%s", text, &p.said)
		}
	}
}
