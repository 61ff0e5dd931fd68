package runner

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// runUntil runs a step, and returns its output. It cancels the step at the first line with a text, unless that is empty.
func runUntil(cmd *exec.Cmd, text string) (string, error) {
	reader, writer, err := os.Pipe()
	if err != nil {
		return "", err
	}
	defer reader.Close()
	cmd.Stdout, cmd.Stderr = writer, writer
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	err = cmd.Start()
	writer.Close()
	if err != nil {
		return "", err
	}

	ended := make(chan struct{})
	defer close(ended)
	var out strings.Builder
	for lines := bufio.NewReader(reader); ; {
		line, err := lines.ReadString('\n')
		out.WriteString(line)
		if err != nil {
			return out.String(), cmd.Wait()
		}
		if text != "" && strings.Contains(line, text) {
			text = ""
			go cancel(cmd.Process, ended)
		}
	}
}

// cancel stops a step as GitHub's runner does. It only signals the step's shell, and kills its processes after ten seconds.
func cancel(shell *os.Process, ended <-chan struct{}) {
	for _, step := range []struct {
		signal syscall.Signal
		wait   time.Duration
	}{{syscall.SIGINT, 7500 * time.Millisecond}, {syscall.SIGTERM, 2500 * time.Millisecond}} {
		_ = shell.Signal(step.signal) // it may have exited
		select {
		case <-ended:
			return
		case <-time.After(step.wait):
		}
	}
	_ = syscall.Kill(-shell.Pid, syscall.SIGKILL)
}
