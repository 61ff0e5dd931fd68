// Package browser drives a headless Chromium in tests and benchmarks.
package browser

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/test/poll"
)

var screenshots = flag.String("screenshots", "", "existing folder for pictures of the pages")

// AnyCertificate is the flag for servers whose authority the browser does not know.
const AnyCertificate = "--ignore-certificate-errors"

// Start starts a Chromium that ends with the test. It finds all names that end in .test at an address, which may have a port.
func Start(t *testing.T, address string, flags ...string) *Browser {
	t.Helper()
	b, err := Launch(append([]string{"--host-resolver-rules=MAP *.test " + address + ", MAP *.test. " + address}, flags...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if b.Close(); t.Failed() {
			t.Logf("Chromium: %s\nfailed requests: %q", b.log.String(), slices.Compact(b.failures))
		}
	})
	return b
}

// Tab is a tab in a test. The test fails if the page reports an exception, or a violation of its security policy.
type Tab struct {
	*Page
	t *testing.T
}

// Open opens an address in a new tab.
func (b *Browser) Open(t *testing.T, url string, width int) *Tab {
	t.Helper()
	page, err := b.NewPage(width, func(report string) { t.Errorf("the page reports: %s", report) })
	if err != nil {
		t.Fatal(err)
	}
	p := &Tab{Page: page, t: t}
	p.Go(url)
	return p
}

// Go opens an address in this tab.
func (p *Tab) Go(url string) {
	p.t.Helper()
	p.Call("Page.navigate", Object{"url": url}, nil)
}

// Close closes the tab.
func (p *Tab) Close() {
	p.t.Helper()
	if err := p.Page.Close(); err != nil {
		p.t.Fatalf("close the tab: %v", err)
	}
}

// Call runs a command and decodes its result.
func (p *Tab) Call(method string, params Object, result any) {
	p.t.Helper()
	if err := p.Send(method, params, result); err != nil {
		p.t.Fatalf("%s: %v", method, err)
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
		if err := p.Send("Runtime.evaluate", Object{"expression": "document.readyState == 'complete' ? document.body.innerText : ''"}, &answer); err != nil {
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

// Until waits until a JavaScript expression is true.
func (p *Tab) Until(condition string) {
	p.t.Helper()
	if err := p.Await(p.t.Context(), condition); err != nil {
		p.t.Fatalf("%v; the page shows %q", err, p.Shows())
	}
}

// Has waits until an element exists.
func (p *Tab) Has(selector string) {
	p.t.Helper()
	p.Until(Exists(selector))
}

// Fill replaces the text in a field.
func (p *Tab) Fill(selector, text string) {
	p.t.Helper()
	p.Has(selector)
	p.Eval(fmt.Sprintf("document.querySelector(%q).focus(), document.activeElement.select()", selector))
	p.Call("Input.insertText", Object{"text": text}, nil)
}

// Activate waits for a button or a link, and presses Enter on it. Unlike a click, this cannot miss an element that moves.
func (p *Tab) Activate(selector string) {
	p.t.Helper()
	p.Until(fmt.Sprintf("document.querySelector(%q)?.focus(), document.activeElement.matches(%[1]q)", selector))
	p.Press("Enter")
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
	codes := map[string]int{"Tab": 9, "Enter": 13, "Escape": 27, "ArrowRight": 39}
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
