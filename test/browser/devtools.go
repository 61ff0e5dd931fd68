package browser

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"devctl/internal/base/backoff"
	"devctl/test/poll"
)

// Browser is a headless Chromium. It reads commands of the DevTools protocol from one pipe and answers on another.
type Browser struct {
	cmd               *exec.Cmd
	dir               string
	log               strings.Builder
	failures          []string // of requests
	commands, answers *os.File
	reader            *bufio.Reader
	last              int // the ID of the last command
}

// Launch starts a Chromium that runs until Close.
func Launch(flags ...string) (*Browser, error) {
	dir, errDir := os.MkdirTemp("", "chromium") // the paths of its sockets have to be short
	fromUs, commands, errCommands := os.Pipe()
	answers, toUs, errAnswers := os.Pipe()
	if err := errors.Join(errDir, errCommands, errAnswers); err != nil {
		return nil, err
	}
	defer fromUs.Close()
	defer toUs.Close()
	cmd := exec.Command("chromium", "--headless", "--remote-debugging-pipe", "--user-data-dir="+filepath.Join(dir, "profile"),
		"--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync")
	cmd.Args = append(cmd.Args, flags...)
	if os.Getuid() == 0 {
		cmd.Args = append(cmd.Args, "--no-sandbox") // Chromium does not start as root without it
	}
	b := &Browser{cmd: cmd, dir: dir, commands: commands, answers: answers, reader: bufio.NewReader(answers)}
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	cmd.Stderr = &b.log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.ExtraFiles = []*os.File{fromUs, toUs} // Chromium uses the descriptors 3 and 4
	if err := start(cmd); err != nil {
		b.Close()
		return nil, fmt.Errorf("start Chromium: %w; next: scripts/prerequisites test", err)
	}
	return b, nil
}

// Close ends the browser and removes its files.
func (b *Browser) Close() {
	if b.cmd.Process != nil {
		_ = syscall.Kill(-b.cmd.Process.Pid, syscall.SIGKILL)
		_ = b.cmd.Wait() // until no process writes to the log, or to the profile
	}
	_, _, _ = b.commands.Close(), b.answers.Close(), os.RemoveAll(b.dir)
}

// Page is a tab whose methods return errors.
type Page struct {
	browser  *Browser
	target   string
	session  string
	complain func(report string)
}

// Object contains the parameters of a command.
type Object map[string]any

// NewPage opens an empty tab. complain gets its exceptions, and the violations of its security policy.
func (b *Browser) NewPage(width int, complain func(report string)) (*Page, error) {
	p := &Page{browser: b, complain: complain}
	var target struct{ TargetID, SessionID string }
	if err := p.Send("Target.createTarget", Object{"url": "about:blank"}, &target); err != nil {
		return nil, err
	}
	if err := p.Send("Target.attachToTarget", Object{"targetId": target.TargetID, "flatten": true}, &target); err != nil {
		return nil, err
	}
	p.target, p.session = target.TargetID, target.SessionID
	screen := Object{"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 600}
	return p, errors.Join(p.Send("Runtime.enable", nil, nil), p.Send("Log.enable", nil, nil), p.Send("Page.enable", nil, nil),
		p.Send("Emulation.setDeviceMetricsOverride", screen, nil))
}

// Close asks the browser to close the tab. The page itself would refuse while it opens another address.
func (p *Page) Close() error {
	whole := Page{browser: p.browser, complain: p.complain}
	return whole.Send("Target.closeTarget", Object{"targetId": p.target}, nil)
}

// Send runs a command and decodes its result.
func (p *Page) Send(method string, params Object, result any) error {
	p.browser.last++
	command, err := json.Marshal(Object{"id": p.browser.last, "method": method, "params": params, "sessionId": p.session})
	if err != nil {
		return err
	}
	_ = p.browser.answers.SetReadDeadline(time.Now().Add(poll.Limit))
	if _, err := p.browser.commands.Write(append(command, 0)); err != nil {
		return err
	}
	for {
		line, err := p.browser.reader.ReadBytes(0)
		if err != nil {
			return err
		}
		line = line[:len(line)-1]
		var answer struct {
			ID     int
			Method string
			Params struct{ Entry struct{ Source, Text string } }
			Result json.RawMessage
			Error  json.RawMessage
		}
		if err := json.Unmarshal(line, &answer); err != nil {
			return err
		}
		switch {
		case answer.Method == "Runtime.exceptionThrown", answer.Method == "Log.entryAdded" && answer.Params.Entry.Source != "network":
			p.complain(string(line))
		case answer.Method == "Log.entryAdded":
			p.browser.failures = append(p.browser.failures, answer.Params.Entry.Text)
		case answer.ID != p.browser.last:
		case answer.Error != nil:
			return errors.New(string(answer.Error))
		case result != nil:
			return json.Unmarshal(answer.Result, result)
		default:
			return nil
		}
	}
}

// Exists returns the condition that the page has an element.
func Exists(selector string) string { return fmt.Sprintf("document.querySelector(%q)", selector) }

// Await waits until a JavaScript expression is true.
func (p *Page) Await(ctx context.Context, condition string) error {
	ctx, cancel := context.WithTimeout(ctx, poll.Limit)
	defer cancel()
	var err error // the command fails while the browser replaces a page
	for range backoff.Ticks(ctx, 25*time.Millisecond) {
		var answer struct{ Result struct{ Value bool } }
		if err = p.Send("Runtime.evaluate", Object{"expression": "!!(" + condition + ")"}, &answer); answer.Result.Value {
			return nil
		}
	}
	return fmt.Errorf("wait for %s: %w", condition, errors.Join(ctx.Err(), err))
}
