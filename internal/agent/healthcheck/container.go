package healthcheck

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"devctl/internal/base/child"
	"devctl/internal/base/excerpt"
	"devctl/internal/base/jsonfile"
)

var errEnded = errors.New("the container has ended")

// container is one that podman has started. Checks enter it with its OCI runtime, which takes a tenth of the time of `podman exec`.
type container struct {
	monitor int // the process ID of its conmon
	id      string
	runtime string // such as /usr/bin/crun
	bundle  string // the directory with its config.json
	pidFile string // has the ID of its first process
}

// containerOf reads the arguments that podman has given to a container's conmon.
func containerOf(monitor int) (container, error) {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", monitor))
	if len(line) == 0 {
		return container{}, errEnded
	}

	args := strings.Split(string(line), "\x00")
	value := func(option string) string {
		if at := slices.Index(args, option); at > 0 && at+1 < len(args) {
			return args[at+1]
		}
		return ""
	}
	c := container{monitor: monitor, id: value("-c"), runtime: value("-r"), bundle: value("-b"), pidFile: value("-p")}
	if c.id == "" || c.runtime == "" || c.bundle == "" {
		return container{}, fmt.Errorf("process %d is %s, which names no container", monitor, args[0])
	}
	return c, nil
}

// monitorState returns the kernel's letter for the state of the container's monitor, or 0 if that is gone.
func (c container) monitorState() byte {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", c.monitor))
	_, after, _ := bytes.CutLast(stat, []byte(") "))
	if len(after) == 0 {
		return 0
	}
	return after[0]
}

// monitored reports whether the container runs, or podman still removes it.
func (c container) monitored() bool { return c.monitorState() != 0 }

// paused reports whether a backup has stopped all processes of the unit.
func (c container) paused() bool { return c.monitorState() == 'T' }

// runs reports whether the container's first process exists.
func (c container) runs() bool {
	pid, err := readPID(c.pidFile)
	return err == nil && !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
}

func (c container) kill(ctx context.Context) error {
	if err := child.Run(ctx, c.runtime, "kill", c.id, "KILL"); err != nil && c.runs() {
		return fmt.Errorf("kill the container: %w", err)
	}
	return errEnded
}

// outcome is how a check has ended.
type outcome int

const (
	passed outcome = iota
	failed
	hung
	paused // it proves nothing, because the container could not answer
)

type result struct {
	outcome outcome
	problem string // if it has failed or hung
}

const (
	// pauseWatch is how often a running check looks whether its container is paused.
	pauseWatch = 100 * time.Millisecond
	// outputWait is how long the children of a check may keep its output open.
	outputWait = 100 * time.Millisecond
)

// exec runs a check in the container. Its error means that there is no result. It creates its files in the directory scratch.
func (c container) exec(ctx context.Context, argv []string, timeout time.Duration, scratch string) (result, error) {
	if c.paused() {
		return result{outcome: paused}, nil
	}

	processFile := filepath.Join(scratch, c.id+".process")
	pidFile := filepath.Join(scratch, c.id+".pid")
	removeFiles := func() {
		_ = os.Remove(processFile) // a reboot empties the directory
		_ = os.Remove(pidFile)
	}
	removeFiles() // of a check that was killed
	defer removeFiles()

	err := c.writeProcess(processFile, argv)
	var found result
	if err == nil {
		found, err = c.execProcess(ctx, processFile, pidFile, timeout)
	}
	if !c.runs() {
		return result{}, errEnded
	}
	return found, err
}

// writeProcess describes a process with the user, the environment and the rights of the container's first one.
func (c container) writeProcess(file string, argv []string) error {
	var config struct {
		Process map[string]json.RawMessage `json:"process"`
	}
	if err := jsonfile.Read(filepath.Join(c.bundle, "config.json"), &config); err != nil {
		return fmt.Errorf("read the container's config: %w", err)
	}
	if config.Process == nil {
		return errors.New("the container's config has no process")
	}

	config.Process["args"], _ = json.Marshal(argv) // strings cannot fail
	delete(config.Process, "terminal")
	text, _ := json.Marshal(config.Process) // it was just read
	return os.WriteFile(file, text, 0o600)
}

func (c container) execProcess(ctx context.Context, processFile, pidFile string, timeout time.Duration) (result, error) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	var output tail
	cmd := exec.CommandContext(limited, c.runtime, "exec", "--process", processFile, "--pid-file", pidFile, c.id)
	cmd.Stdout = &output
	cmd.Stderr = &output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return killCheck(cmd.Process.Pid, pidFile) }
	cmd.WaitDelay = outputWait
	if err := cmd.Start(); err != nil {
		return result{}, err
	}
	wasPaused := c.watchPauses(cmd)

	switch {
	case ctx.Err() != nil:
		return result{}, context.Cause(ctx)
	case cmd.ProcessState.Success():
		return result{outcome: passed}, nil
	case wasPaused:
		return result{outcome: paused}, nil
	case limited.Err() != nil:
		return result{outcome: hung, problem: fmt.Sprintf("it did not end within its timeout of %s", timeout)}, nil
	}
	problem := strings.TrimSuffix(cmd.ProcessState.String()+": "+output.String(), ": ")
	return result{outcome: failed, problem: problem}, nil
}

// watchPauses waits for a command, and reports whether the container was paused meanwhile.
func (c container) watchPauses(cmd *exec.Cmd) (wasPaused bool) {
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()

	for tick := time.Tick(pauseWatch); ; {
		select {
		case <-ended: // the command has its state
			return wasPaused || c.paused()
		case <-tick:
			wasPaused = wasPaused || c.paused()
		}
	}
}

// killCheck kills a check with its children, which have their own process group. The runtime then ends by itself.
func killCheck(runtime int, pidFile string) error {
	group := runtime
	if pid, err := readPID(pidFile); err == nil {
		if own, err := syscall.Getpgid(pid); err == nil && own > 1 {
			group = own
		}
	}
	return syscall.Kill(-group, syscall.SIGKILL)
}

func readPID(file string) (int, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	pid, err := strconv.Atoi(string(bytes.TrimSpace(text)))
	if err == nil && pid < 1 {
		err = fmt.Errorf("%s has no process ID", file)
	}
	return pid, err
}

// maxOutput is how many bytes of a check's output are kept, as in Docker.
const maxOutput = 4096

// tail is the end of a check's output.
type tail struct{ text []byte }

func (t *tail) Write(more []byte) (int, error) {
	t.text = append(t.text, more...)
	t.text = t.text[max(0, len(t.text)-maxOutput):]
	return len(more), nil
}

// String returns the output as one line.
func (t *tail) String() string {
	return strings.Join(strings.Fields(excerpt.Plain(strings.ToValidUTF8(string(t.text), ""))), " ")
}
