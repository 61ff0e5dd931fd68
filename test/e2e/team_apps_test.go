package e2e

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"image"
	"image/png"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"devctl/test/browser"
	"devctl/test/poll"
)

// The addresses of examples/team, and the key that its proxy hides.
const (
	wikiURL  = "https://wiki.team.test"
	ciURL    = "https://ci.team.test"
	proxyURL = "https://api.team.test"
	apiKey   = "key-of-the-team"
)

// visit loads an address again and again, until it shows all the texts.
func visit(t *testing.T, tab *browser.Tab, url string, want ...string) {
	t.Helper()
	poll.Until(t, url, func() error {
		tab.Go(url)
		shown := tab.Shows(" ") // any page that is loaded, also one with an error
		for _, text := range want {
			if !strings.Contains(shown, text) {
				return fmt.Errorf("no %q in %q", text, shown)
			}
		}
		return nil
	})
}

// fill types text into a field.
func fill(tab *browser.Tab, selector, text string) {
	tab.Click(selector)
	tab.Call("Input.insertText", browser.Object{"text": text}, nil)
}

// noise returns a picture that no other run has.
func noise(t *testing.T) []byte {
	t.Helper()
	picture := image.NewGray(image.Rect(0, 0, 200, 200))
	rand.Read(picture.Pix)
	var file bytes.Buffer
	if err := png.Encode(&file, picture); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func editWiki(t *testing.T, tab *browser.Tab, page, text string) {
	t.Helper()
	visit(t, tab, wikiURL+"/index.php?action=edit&title="+page, "Creating "+page)
	fill(tab, "#wpTextbox1", text)
	tab.Click("#wpSave")
	tab.Shows(text, "This page was last edited")
}

func uploadToWiki(t *testing.T, tab *browser.Tab, file string) {
	t.Helper()
	visit(t, tab, wikiURL+"/index.php/Special:Upload", "Source filename")
	var field struct{ Result struct{ ObjectID string } }
	tab.Call("Runtime.evaluate", browser.Object{"expression": "wpUploadFile"}, &field)
	tab.Call("DOM.setFileInputFiles", browser.Object{"objectId": field.Result.ObjectID, "files": []string{file}}, nil)
	tab.Eval("document.querySelector('[name=wpUpload]').click()") // a preview moves the button
	tab.Shows("File:"+filepath.Base(file), "File history")
}

// findInWiki checks the first page and its author, and downloads the picture.
func findInWiki(t *testing.T, tab *browser.Tab, picture []byte) {
	t.Helper()
	visit(t, tab, wikiURL+"/index.php/Plans", "Written before the fault.")
	visit(t, tab, wikiURL+"/index.php?title=Plans&action=history", "Alice talk contribs")
	poll.Until(t, "the wiki has the picture", func() error {
		var got struct{ Result struct{ Value string } }
		tab.Call("Runtime.evaluate", browser.Object{"awaitPromise": true, "expression": `
			fetch("/index.php/Special:FilePath/Plan.png", {cache: "no-store"}).then(r => r.arrayBuffer()).then(b => crypto.subtle.digest("SHA-256", b))
				.then(sum => [...new Uint8Array(sum)].join(" "), String)`}, &got)
		if want := fmt.Sprint(sha256.Sum256(picture)); "["+got.Result.Value+"]" != want {
			return fmt.Errorf("its hash is %s, want %s", got.Result.Value, want)
		}
		return nil
	})
}

// outside is a server outside the stack. It has a Git repository, and an API that needs a key and counts its calls.
type outside struct {
	address string
	calls   atomic.Int64
}

// serve answers until the test ends.
func (o *outside) serve(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "Makefile"), []byte("all:\n\t@expr 6 '*' 7000\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	git := exec.Command("sh", "-ec", "git init; git add .; git -c user.name=test -c user.email=test@team.test commit -m test; git update-server-info")
	git.Dir = dir
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatalf("git: %v\n%s", err, out)
	}
	routes := http.NewServeMux()
	routes.Handle("/.git/", http.FileServer(http.Dir(dir)))
	routes.HandleFunc("/v1/weather", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+apiKey || r.Header.Get("Cookie")+r.Header.Get("X-Forwarded-User") != "" {
			t.Errorf("the API must get the key, and nothing about the user: %v", r.Header)
		}
		fmt.Fprintf(w, "call %d about %s", o.calls.Add(1), r.FormValue("city"))
	})
	listener, err := net.Listen("tcp", o.address)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: routes}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
}

// build lets Buildbot run make in the repository, and reads the log of the build with this number.
func (o *outside) build(t *testing.T, tab *browser.Tab, number int) {
	t.Helper()
	visit(t, tab, ciURL, "Signed in as alice")
	repository := "http://" + o.address + "/.git"
	fill(tab, "[name=repository]", repository)
	tab.Click("button")
	tab.Shows(fmt.Sprintf("#%d\t%s\tbuild successful", number, repository))
	visit(t, tab, fmt.Sprint(tab.Eval("document.querySelector('tbody a').href")), "42000")
}

// askThroughProxy checks that only new questions reach the API.
func (o *outside) askThroughProxy(t *testing.T, tab *browser.Tab) {
	t.Helper()
	tab.Call("Network.enable", nil, nil)
	tab.Call("Network.setCacheDisabled", browser.Object{"cacheDisabled": true}, nil)
	for _, want := range []string{"call 1 about Oslo", "call 2 about Lima", "call 1 about Oslo"} {
		tab.Go(proxyURL + "/weather?city=" + want[len(want)-4:])
		if got := tab.Shows("call"); got != want {
			t.Errorf("the proxy answers %q, want %q", got, want)
		}
	}
	tab.Call("Network.disable", nil, nil)
}
