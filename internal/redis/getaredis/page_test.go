package getaredis

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"devctl/api"
	"devctl/internal/redis/sentinel"
	"devctl/test/browser"
	"devctl/test/poll"
)

// serve returns the address of a page, and its server.
func serve(t *testing.T, page http.Handler) (string, *httptest.Server) {
	s := httptest.NewServer(page)
	t.Cleanup(func() {
		s.CloseClientConnections() // or Close waits for them
		s.Close()
	})
	return strings.Replace(s.URL, "127.0.0.1", "getaredis.test", 1), s
}

// TestPage uses the page in a real browser, as visitors do.
func TestPage(t *testing.T) {
	t.Parallel()
	b := browser.Start(t, "127.0.0.1") // like the address of a stack, getaredis.test is not a secure context
	running := []string{"198.18.0.10:30017", server.Password, "11 h", "1.0 of 5 MB"}

	for name, screen := range map[string]struct {
		width      int
		motion     string
		animations float64
	}{"wide": {1200, "no-preference", 1}, "narrow": {320, "reduce", 0}} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			finish := make(chan bool)
			servers := &fake{request: func(ctx context.Context, _ string) (Server, error) {
				requests.Add(1)
				select {
				case <-finish:
				case <-ctx.Done():
				}
				return server, nil
			}}
			url, _ := serve(t, servers.handler())
			p := b.Open(t, url, screen.width)
			p.Call("Emulation.setEmulatedMedia", browser.Object{"features": []browser.Object{{"name": "prefers-reduced-motion", "value": screen.motion}}}, nil)
			text := p.Shows("Get A Redis", "12 hours", "5 MB", "5 connections", "6 at the same time", "1234 Redis instances started so far.")
			if strings.Contains(text, "Password") || strings.Contains(text, "Copy") {
				t.Errorf("the page shows a server at the start: %s", text)
			}
			p.Picture(name + "-start")

			p.Click("#getaredis")
			p.Shows("Starting your Redis.")
			p.Click("#getaredis")
			if n := p.Eval("document.getAnimations().length"); n != screen.animations {
				t.Errorf("%v animations while visitors wait, want %v", n, screen.animations)
			}
			p.Picture(name + "-waiting")
			p.Shows("This can take a minute.")
			finish <- true
			p.Shows(append(running, "Your Redis is ready.")...)
			p.Picture(name + "-done")

			p.Click("dl .copy")
			p.Shows("Copied the password.")
			if got := p.Clipboard(); got != server.Password {
				t.Errorf("the copied password is %q", got)
			}
			p.Picture(name + "-copied")

			p.Call("Page.reload", nil, nil)
			p.Shows(append(running, "Your Redis is ready.")...)
			p.Picture(name + "-restored")
			if n := requests.Load(); n != 1 {
				t.Errorf("the page requested %d servers", n)
			}

			servers.busy.Store(true)
			p.Eval("document.dispatchEvent(new Event('visibilitychange'))")
			p.Shows("11 h ", "all its connections are in use")
			p.Picture(name + "-busy")

			servers.deleted.Store(true)
			p.Eval("document.dispatchEvent(new Event('visibilitychange'))")
			p.Shows("Your Redis was deleted.\nYou can get a new one.", "Get A Redis")
			p.Picture(name + "-deleted")
			p.Call("Page.reload", nil, nil)
			p.Shows("One click", "Get A Redis")
		})
	}

	t.Run("reload while it starts", func(t *testing.T) {
		finish := make(chan bool)
		servers := &fake{ids: make(chan string, 2), request: func(ctx context.Context, _ string) (Server, error) {
			select {
			case <-finish:
			case <-ctx.Done():
			}
			return server, nil
		}}
		url, _ := serve(t, servers.handler())
		p := b.Open(t, url, 1200)
		p.Shows("One click")
		p.Click("#getaredis")
		first := <-servers.ids

		p.Call("Page.reload", nil, nil)
		if again := <-servers.ids; first == "" || again != first {
			t.Errorf("the requests have the IDs %q and %q", first, again)
		}
		close(finish)
		p.Shows(running...)
	})

	t.Run("expired", func(t *testing.T) {
		servers := &fake{request: func(context.Context, string) (Server, error) { return server, nil }}
		page := servers.handler()
		url, _ := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if servers.deleted.Load() {
				w.Header().Set("Date", expires.Format(http.TimeFormat))
			}
			page.ServeHTTP(w, r)
		}))
		p := b.Open(t, url, 400)
		p.Shows("One click")
		p.Click("#getaredis")
		p.Shows(running...)

		servers.deleted.Store(true)
		p.Call("Page.reload", nil, nil)
		p.Shows("Your Redis was deleted.", "Its time is over.")
	})

	t.Run("errors", func(t *testing.T) {
		answers := make(chan error, 1)
		page := (&fake{request: func(context.Context, string) (Server, error) { return server, <-answers }}).handler()
		url, s := serve(t, page)
		p := b.Open(t, url, 400)
		p.Shows("One click")
		for _, c := range []struct {
			name string
			err  error
			want string
		}{
			{"no-room", ErrNoRoom, "No Redis is available right now."},
			{"refused", ErrCallerLimit, "You have reached the limit."},
			{"error", errors.New("etcd is down"), "No Redis is available right now."},
		} {
			answers <- c.err
			p.Click("#getaredis")
			if text := p.Shows(c.want, "Get A Redis"); strings.Contains(text, c.err.Error()) {
				t.Errorf("visitors see %q", c.err)
			}
			p.Picture(c.name)
		}
		answers <- nil
		p.Click("#getaredis")
		p.Shows(running...)

		other := b.Open(t, url, 400)
		other.Shows("One click")
		s.CloseClientConnections()
		s.Close()
		other.Click("#getaredis")
		other.Shows("The server does not answer.", "Get A Redis")
		other.Picture("unreachable")
		p.Call("Page.bringToFront", nil, nil)
		p.Shows("198.18.0.10:30017", "No answer, trying again")
		p.Picture("unreachable-later")

		proxy := http.NewServeMux()
		proxy.Handle("/", page)
		proxy.HandleFunc("POST /instance", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/html")
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = w.Write([]byte("<h1>503 Service Unavailable</h1>"))
		})
		url, _ = serve(t, proxy)
		p = b.Open(t, url, 400)
		p.Shows("One click")
		p.Click("#getaredis")
		p.Shows("(error 503)", "Get A Redis")
	})

	t.Run("keyboard", func(t *testing.T) {
		url, _ := serve(t, (&fake{request: func(context.Context, string) (Server, error) { return server, nil }}).handler())
		p := b.Open(t, url, 1200)
		p.Call("Emulation.setEmulatedMedia", browser.Object{"features": []browser.Object{{"name": "prefers-color-scheme", "value": "dark"}}}, nil)
		p.Shows("Get A Redis")
		p.Press("Tab")
		p.Picture("keyboard-start")
		p.Press("Enter")
		p.Shows(running...)
		p.Press("Tab", "Enter")
		p.Shows("Copied the address.")
		if got := p.Clipboard(); got != "198.18.0.10:30017" {
			t.Errorf("the copied address is %q", got)
		}
		p.Press("Tab", "Tab", "ArrowRight")
		p.Shows("package main")
		p.Picture("keyboard-example")
		p.Press("Tab", "Enter")
		p.Shows("Copied the Go program.")
		if got, want := p.Clipboard(), p.Eval("document.activeElement.previousElementSibling.textContent"); got != want {
			t.Errorf("the copied program is %q, want %q", got, want)
		}
		p.Picture("keyboard-copied")
	})

	t.Run("examples", func(t *testing.T) {
		mine := server
		mine.Address = startRedis(t)
		url, _ := serve(t, (&fake{request: func(context.Context, string) (Server, error) { return mine, nil }}).handler())
		p := b.Open(t, url, 1200)
		p.Shows("Get A Redis")
		p.Click("#getaredis")
		p.Shows(mine.Address)
		const modules = "/usr/share/nodejs" // Debian's
		dir := t.TempDir()
		if err := os.Symlink(modules, filepath.Join(dir, "node_modules")); err != nil { // import ignores NODE_PATH
			t.Fatal(err)
		}
		for _, example := range []struct{ name, file, command string }{
			{"Go", "main.go", "go run"},
			{"Python", "get.py", "/usr/bin/python3"},
			{"Node.js", "app.mjs", "NODE_PATH=" + modules + " node"},
			{"Ruby", "get.rb", "/usr/bin/ruby"},
			{"redis-cli", "connect.sh", "echo GET greeting | sh"},
		} {
			code, _ := p.Eval(fmt.Sprintf(`[...document.querySelectorAll("label")].find(l => l.textContent == %q).nextElementSibling.firstChild.textContent`, example.name)).(string)
			file := filepath.Join(dir, example.file)
			if err := os.WriteFile(file, []byte(code), 0o600); err != nil {
				t.Fatal(err)
			}
			if out, err := exec.Command("sh", "-c", example.command+" "+file).CombinedOutput(); err != nil || !strings.HasPrefix(string(out), "hello") {
				t.Errorf("%s: %v, got %q", example.name, err, out)
			}
		}
	})
}

// startRedis starts a real Redis server on request, and returns its address.
func startRedis(t *testing.T) string {
	t.Helper()
	hash := sha256.Sum256([]byte(server.Password))
	config := sentinel.Server(api.RedisServer{Name: "test", Memory: 5 << 20, Hash: hex.EncodeToString(hash[:])}, "").Files[0].Content
	address := fmt.Sprintf("127.90.%d.%d", os.Getpid()>>8&255, os.Getpid()&255)
	cmd := exec.Command("redis-server", "-", "--bind", address, "--port", fmt.Sprint(server.Port), "--maxclients", "5")
	cmd.Stdin = strings.NewReader(strings.ReplaceAll(config, "/var/lib/redis", t.TempDir()))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	poll.Until(t, "Redis answers", func() error {
		return exec.Command("redis-cli", "-h", address, "-p", fmt.Sprint(server.Port), "PING").Run()
	})
	return address
}
