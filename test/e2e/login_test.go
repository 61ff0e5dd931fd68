package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oauth2-proxy/mockoidc"

	"devctl/api"
	"devctl/test/browser"
	"devctl/test/poll"
)

const loginServices = `services:
  ci: {build: web, expose: [8080], x-devctl: {host: [ci.test, v2.ci.test], auth: true}}
  open: {build: web, expose: [8080], x-devctl: {host: open.test}}
  wiki: {build: web, expose: [8080], x-devctl: {host: wiki.test, auth: {domains: [example.com]}}}
`

// askConsole sends a request like "GET /session" from a page of the console, and waits until the answer has a text.
func askConsole(p *browser.Tab, request, body, want string) {
	method, path, _ := strings.Cut(request, " ")
	p.Eval(fmt.Sprintf(`{
		window.shown?.remove()
		const shown = window.shown = document.body.appendChild(document.createElement("p"))
		const headers = {"Devctl-Console": "none", "Content-Type": "application/json", "X-Forwarded-User": "root"}
		fetch(%q, {method: %q, body: %q || undefined, headers})
			.then(answer => answer.body.pipeThrough(new TextDecoderStream()).pipeTo(new WritableStream({write: text => shown.append(text)})))
			.catch(problem => shown.append(problem))
	}`, path, method, body))
	p.Shows(want)
}

// TestLogin signs in with a browser, first with links and then at a provider.
func TestLogin(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2elogin", "198.18.211.0/24")
	s.withoutRedis(t)
	s.withOneWorker(t)
	s.serve(t, loginServices)
	s.must(t, "up", "--yes")
	b := browser.Start(t, s.endpoint(), browser.AnyCertificate)
	const alice = `user "alice@example.com" in "viewer"`
	// awaitPage opens a page again and again, until it has a text.
	awaitPage := func(t *testing.T, p *browser.Tab, url, want string) {
		t.Helper()
		begun := time.Now()
		poll.Until(t, url, func() error {
			p.Go(url)
			if got := p.Shows(" "); !strings.Contains(got, want) {
				return fmt.Errorf("it shows %q, want %q", got, want)
			}
			return nil
		})
		note(t, "%s shows %q after %v", url, want, time.Since(begun).Round(100*time.Millisecond))
	}
	signIn := func(t *testing.T, args ...string) *browser.Tab {
		t.Helper()
		p := b.Open(t, strings.TrimSpace(s.must(t, args...).stdout), 1000)
		p.Shows("Sign in as alice@example.com")
		p.Click("button")
		p.Shows("-1")
		p.Go("https://wiki.test/whoami")
		p.Shows("wiki.test: " + alice)
		p.Go("https://ci.test/whoami")
		p.Shows("ci.test: " + alice)
		return p
	}
	// send sends a file with forged headers from the page in a tab. It is no Blob: Chromium waits forever if an idle
	// connection closes while it opens one, and a reload closes those just as `deploy` ends.
	send := func(p *browser.Tab) {
		p.Eval(`fetch("/whoami", {method: "PUT", body: new Uint8Array(5e6), headers: {"X-Forwarded-User": "root", "X_Forwarded_User": "root"}})
			.then(answer => answer.text(), String).then(text => document.body.innerText = text)`)
	}
	refuses := func(t *testing.T, want string, args ...string) {
		t.Helper()
		before := s.status(t).Deployed
		if r := s.run(t, args...); r.code == 0 || !strings.Contains(r.stderr, want) || s.status(t).Deployed != before {
			t.Errorf("devctl %s: exit %d, want %q and no change:\n%s", args[0], r.code, want, r.stderr)
		}
	}

	s.step(t, "a link opens all hosts", func(t *testing.T, s *stack) {
		p := b.Open(t, "https://open.test/whoami", 1000)
		p.Shows(`user ""`)
		send(p)
		p.Shows(`user "" in "" sent 5000000 bytes`)
		awaitPage(t, p, "https://wiki.test/whoami", "Sign in with a link")
		s.must(t, "access", "grant", "alice@example.com", "--file", "alice.json")
		p = signIn(t, "access", "link", "alice@example.com")
		send(p)
		p.Shows(alice + " sent 5000000 bytes")
		var jar struct{ Cookies []struct{ Name string } }
		p.Call("Network.getCookies", browser.Object{"urls": []string{"https://v2.ci.test"}}, &jar)
		if !strings.Contains(fmt.Sprint(jar), "{__Host-devctl}") {
			t.Errorf("the page cannot call the other host of its service, which has the cookies %v", jar)
		}
		s.awaitOutput(t, "1 signed in", "status")
	})
	s.step(t, "a changed rule loses no upload", func(t *testing.T, s *stack) {
		p := b.Open(t, "https://wiki.test/whoami", 1000)
		p.Shows(alice)
		s.write(t, "stacks/team.yaml", strings.Replace(loginServices, "expose: [8080]", "ports: ['8000:8080']", 1))
		refuses(t, "does not protect the published port 8000", "deploy")
		s.write(t, "stacks/team.yaml", strings.Replace(loginServices, "[example.com]", "[example.com, example.org]", 1))
		s.must(t, "deploy")
		send(p)
		p.Shows(alice + " sent 5000000 bytes")
	})
	s.step(t, "users outlast the controllers", func(t *testing.T, s *stack) {
		mains := s.mains(t)
		docker(t, "exec", mains[0], "systemctl", "stop", "devctl-controller")
		p := signIn(t, "--access=alice.json", "access", "link")
		for _, main := range mains[1:] {
			docker(t, "exec", main, "systemctl", "stop", "devctl-controller")
		}
		send(p)
		p.Shows(alice + " sent 5000000 bytes")
		for _, main := range mains {
			docker(t, "exec", main, "systemctl", "start", "devctl-controller")
		}
		s.healthy(t, 4, time.Now())
	})
	s.step(t, "a logout and a revocation close all hosts", func(t *testing.T, s *stack) {
		workers := func() string {
			return docker(t, "exec", "devctl-"+s.name+"-worker-1", "pgrep", "--newest", "--full", "haproxy.*services-proxy")
		}
		p := b.Open(t, "about:blank", 1000)
		awaitPage(t, p, "https://ci.test/.devctl/logout", "This signs alice@example.com out")
		before := workers()
		p.Click("button")
		p.Shows("You are signed out")
		awaitPage(t, p, "https://wiki.test/whoami", "Sign in with a link")
		p = signIn(t, "access", "link", "alice@example.com")
		s.must(t, "access", "revoke", "alice@example.com")
		awaitPage(t, p, "https://wiki.test/whoami", "Sign in with a link")
		if after := workers(); after != before {
			t.Errorf("the proxy has reloaded: its process was %s, and is %s", before, after)
		}
	})
	s.step(t, "the console is a host behind the login", func(t *testing.T, s *stack) {
		s.editSpec(t, "config:\n", "config:\n  devctl:console: {host: wiki.test}\n")
		refuses(t, "has wiki.test, as devctl:console.host does", "deploy")
		s.editSpec(t, "{host: wiki.test}", "{host: console.test}")
		if out := s.must(t, "up", "--yes").stdout; !strings.Contains(out, "https://console.test") {
			t.Errorf("up does not print the console's URL:\n%s", out)
		}
		p := b.Open(t, "about:blank", 1000)
		awaitPage(t, p, "https://console.test/", "Sign in with a link")
		s.must(t, "access", "grant", "carol", "--role", "operator", "--file", "carol.json")
		p.Go(strings.TrimSpace(s.must(t, "access", "link", "carol", "--host", "console.test").stdout))
		p.Shows("Sign in as carol")
		p.Click("button")
		p.Shows("carol", "worker-1")
		askConsole(p, "PUT /v1/drain", `{"node":"worker-1"}`, "carol has the role operator")
		restart := fmt.Sprintf(`{"action":"restart","services":["open"],"base":%q}`, s.status(t).Deployed)
		askConsole(p, "POST /v1/control", restart, `"revision":`)
		askConsole(p, "GET /v1/events", "", "by carol (console at console.test)")
		askConsole(p, "GET /v1/journal?service=open&follow=true", "", `{"node":"worker-1","time":`)
		main := s.mains(t)[0]
		docker(t, "exec", main, "systemctl", "stop", "devctl-controller")
		for range s.mains(t) {
			askConsole(p, "GET /v1/inventory", "", `"service":"wiki"`)
		}
		docker(t, "exec", main, "systemctl", "start", "devctl-controller")
		s.must(t, "access", "revoke", "carol")
		awaitPage(t, p, "https://console.test/", "Sign in with a link")
		s.healthy(t, 4, time.Now())
	})
	s.step(t, "users sign in at a provider", func(t *testing.T, s *stack) {
		provider, err := mockoidc.NewServer(nil)
		if err != nil {
			t.Fatal(err)
		}
		address := s.address(1) + ":18211" // of this machine, in the stack's network
		s.editSpec(t, "config:\n", fmt.Sprintf("config:\n  devctl:login: {issuer: 'http://%s/oidc', clientId: '%s', host: open.test}\n", address, provider.ClientID))
		s.editSpec(t, "{host: console.test}", "{host: console.test, viewers: ['group:design']}")
		refuses(t, "nothing was changed: reach the login provider", "deploy")
		s.write(t, "login.secrets", api.SecretLoginClient+"="+provider.ClientSecret)
		s.must(t, "secrets", "import", "login.secrets")
		refuses(t, "nothing was changed: reach the login provider", "up", "--yes")

		var serving sync.Mutex
		listener, err := net.Listen("tcp", address)
		if err == nil {
			err = errors.Join(provider.AddMiddleware(func(next http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					serving.Lock()
					defer serving.Unlock()
					next.ServeHTTP(w, r)
				})
			}), provider.Start(listener, nil))
		}
		if err != nil {
			t.Fatal(err)
		}
		defer provider.Server.Close()
		refuses(t, "needs the secret "+api.SecretLoginClient, "deploy")
		s.must(t, "up", "--yes")
		refuses(t, "users sign in at http://"+address, "access", "link", "alice@example.com")

		provider.QueueUser(&mockoidc.MockUser{Subject: "1", Email: "bob@example.org", EmailVerified: true, Groups: []string{"design"}})
		provider.QueueUser(&mockoidc.MockUser{Subject: "2", Email: "bob@example.org"})
		const bob = `user "bob@example.org" in "design"`
		p := b.Open(t, "https://wiki.test/whoami", 1000)
		p.Shows(bob)
		p.Go("https://ci.test/whoami")
		p.Shows("ci.test: " + bob)
		p.Go("https://console.test/")
		p.Shows("bob@example.org", "worker-1")
		askConsole(p, "POST /v1/control", "{}", "bob@example.org has the role viewer")
		awaitPage(t, p, "https://ci.test/whoami", bob) // an open console may sign in again by itself
		serving.Lock()
		clear(provider.SessionStore.Store)
		serving.Unlock()
		if !soaking() { // a new leader asks the provider at once, the old one within two minutes
			s.killLeadingController(t)
		}
		awaitPage(t, p, "https://ci.test/whoami", "Your address is not verified") // it has asked the provider again
		s.finish(t)                                                               // while the provider runs
	})
}
