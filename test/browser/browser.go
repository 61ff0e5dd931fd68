// Package browser drives a headless Chromium in tests.
package browser

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"devctl/test/poll"
)

var screenshots = flag.String("screenshots", "", "existing folder for pictures of the pages")

// AnyCertificate is the flag for servers whose authority the browser does not know.
const AnyCertificate = "--ignore-certificate-errors"

// Browser is a headless Chromium. It reads commands of the DevTools protocol from one pipe and answers on another.
type Browser struct {
	commands, answers *os.File
	reader            *bufio.Reader
	last              int // the ID of the last command
}

// Start starts a Chromium that ends with the test. It finds all names that end in .test at an address, which may have a port.
func Start(t *testing.T, address string, flags ...string) *Browser {
	t.Helper()
	var log strings.Builder
	dir := t.TempDir()
	cmd := exec.Command("chromium", "--headless", "--remote-debugging-pipe", "--user-data-dir="+dir,
		"--host-resolver-rules=MAP *.test "+address, "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync")
	cmd.Args = append(cmd.Args, flags...)
	if os.Getuid() == 0 {
		cmd.Args = append(cmd.Args, "--no-sandbox") // Chromium does not start as root without it
	}
	sockets, err := os.MkdirTemp("", "chromium") // a socket's path has to be short, and dir contains the test's name
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(sockets) })
	cmd.Env = append(os.Environ(), "TMPDIR="+sockets)
	cmd.Stderr = &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	fromTest, commands, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	answers, toTest, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.ExtraFiles = []*os.File{fromTest, toTest} // Chromium uses the descriptors 3 and 4
	if err := cmd.Start(); err != nil {
		t.Fatalf("start Chromium: %v; next: scripts/prerequisites test", err)
	}
	_, _ = fromTest.Close(), toTest.Close()
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait() // until no process writes to the log, or to the profile
		_, _ = commands.Close(), answers.Close()
		if t.Failed() {
			t.Logf("Chromium: %s", log.String())
		}
	})
	return &Browser{commands: commands, answers: answers, reader: bufio.NewReader(answers)}
}

// Tab is a tab of the browser.
type Tab struct {
	*Browser
	t       *testing.T
	session string
}

// Open opens an address in a new tab.
func (b *Browser) Open(t *testing.T, url string, width int) *Tab {
	t.Helper()
	p := &Tab{Browser: b, t: t}
	var target struct{ TargetID, SessionID string }
	p.Call("Target.createTarget", Object{"url": "about:blank"}, &target)
	p.Call("Target.attachToTarget", Object{"targetId": target.TargetID, "flatten": true}, &target)
	p.session = target.SessionID
	p.Call("Runtime.enable", nil, nil)
	p.Call("Log.enable", nil, nil)
	p.Call("Page.enable", nil, nil)
	p.Call("Emulation.setDeviceMetricsOverride", Object{"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 600}, nil)
	p.Go(url)
	return p
}

// Go opens an address in this tab.
func (p *Tab) Go(url string) {
	p.t.Helper()
	p.Call("Page.navigate", Object{"url": url}, nil)
}

// Object contains the parameters of a command.
type Object map[string]any

// Call runs a command and decodes its result.
func (p *Tab) Call(method string, params Object, result any) {
	p.t.Helper()
	if err := p.try(method, params, result); err != nil {
		p.t.Fatalf("%s: %v", method, err)
	}
}

// try is Call for a command that may fail. The test also fails if the page reports an exception, or a violation of its
// security policy.
func (p *Tab) try(method string, params Object, result any) error {
	p.t.Helper()
	p.last++
	command, err := json.Marshal(Object{"id": p.last, "method": method, "params": params, "sessionId": p.session})
	if err != nil {
		return err
	}
	_ = p.answers.SetReadDeadline(time.Now().Add(poll.Limit))
	if _, err := p.commands.Write(append(command, 0)); err != nil {
		return err
	}
	for {
		line, err := p.reader.ReadBytes(0)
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
			p.t.Errorf("the page reports: %s", line)
		case answer.ID != p.last:
		case answer.Error != nil:
			return errors.New(string(answer.Error))
		case result != nil:
			return json.Unmarshal(answer.Result, result)
		default:
			return nil
		}
	}
}

// Eval returns the value of a JavaScript expression.
func (p *Tab) Eval(expression string) any {
	p.t.Helper()
	var answer struct {
		Result           struct{ Value any }
		ExceptionDetails json.RawMessage
	}
	p.Call("Runtime.evaluate", Object{"expression": expression, "returnByValue": true}, &answer)
	if answer.ExceptionDetails != nil {
		p.t.Fatalf("%s: %s", expression, answer.ExceptionDetails)
	}
	return answer.Result.Value
}

// Shows waits until the page is loaded and visitors see all the texts. It returns everything that they see.
func (p *Tab) Shows(want ...string) string {
	p.t.Helper()
	var answer struct{ Result struct{ Value string } }
	poll.Until(p.t, "the page", func() error {
		// This fails while the browser replaces a page.
		if err := p.try("Runtime.evaluate", Object{"expression": "document.readyState == 'complete' ? document.body.innerText : ''"}, &answer); err != nil {
			return err
		}
		for _, w := range want {
			if !strings.Contains(answer.Result.Value, w) {
				return fmt.Errorf("no %q in %q", w, answer.Result.Value)
			}
		}
		return nil
	})
	return answer.Result.Value
}

// Click clicks the middle of an element with the mouse.
func (p *Tab) Click(selector string) {
	p.t.Helper()
	at, _ := p.Eval(fmt.Sprintf(`(() => {
		const element = document.querySelector(%q);
		element.scrollIntoView({ block: "center" });
		const box = element.getBoundingClientRect();
		return { x: box.x + box.width / 2, y: box.y + box.height / 2 };
	})()`, selector)).(map[string]any)
	for _, kind := range []string{"mousePressed", "mouseReleased"} {
		p.Call("Input.dispatchMouseEvent", Object{"type": kind, "x": at["x"], "y": at["y"], "button": "left", "clickCount": 1}, nil)
	}
}

// Press presses keys.
func (p *Tab) Press(keys ...string) {
	p.t.Helper()
	codes := map[string]int{"Tab": 9, "Enter": 13, "ArrowRight": 39}
	for _, key := range keys {
		event := Object{"type": "keyDown", "key": key, "code": key, "windowsVirtualKeyCode": codes[key]}
		if key == "Enter" {
			event["text"] = "\r"
		}
		p.Call("Input.dispatchKeyEvent", event, nil)
		p.Call("Input.dispatchKeyEvent", Object{"type": "keyUp", "key": key, "code": key, "windowsVirtualKeyCode": codes[key]}, nil)
	}
}

// Picture checks that the page fits the width of the screen. It writes a picture if the flag -screenshots is set.
func (p *Tab) Picture(name string) {
	p.t.Helper()
	if p.Eval("document.documentElement.scrollWidth > innerWidth") == true {
		p.t.Errorf("%s: the page is wider than the screen", name)
	}
	if *screenshots == "" {
		return
	}
	var answer struct{ Data []byte }
	p.Call("Page.captureScreenshot", Object{"captureBeyondViewport": true}, &answer)
	if err := os.WriteFile(filepath.Join(*screenshots, name+".png"), answer.Data, 0o600); err != nil {
		p.t.Fatal(err)
	}
}

// Clipboard returns the copied text. It pastes it into a field.
func (p *Tab) Clipboard() string {
	p.t.Helper()
	p.Eval(`{
		window.focused = document.activeElement;
		window.field = document.body.appendChild(document.createElement("textarea"));
		field.focus();
	}`)
	p.Call("Input.dispatchKeyEvent", Object{"type": "keyDown", "commands": []string{"paste"}}, nil)
	text, _ := p.Eval("field.remove(), focused.focus(), field.value").(string)
	return text
}
