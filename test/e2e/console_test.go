package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/browser"
)

const consoleServices = `services:
  shop:
    build: ./web
    expose: [8080]
    x-devctl: {host: shop.example.test}
    environment: {COLOUR: green}
    deploy: {replicas: 2}
  wiki: {build: ./web, volumes: ["articles:/data"]}
volumes: {articles: }
`

// TestConsole uses each action of the console in a browser.
func TestConsole(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2econsole", "198.18.121.0/24")
	s.serve(t, consoleServices)
	s.withPages(t)
	s.withoutRedis(t)
	s.editSpec(t, "count: 3", "count: 1")
	s.editSpec(t, "config:\n", "config:\n  devctl:monitoring: {}\n")
	s.must(t, "up", "--yes")
	b := browser.Start(t, s.endpoint())

	s.step(t, "services", func(t *testing.T, s *stack) { s.openConsole(t, b).changeServices(s) })
	s.step(t, "slow and failed requests", func(t *testing.T, s *stack) { s.openConsole(t, b).findRequests(s) })
	s.step(t, "a stopped service", func(t *testing.T, s *stack) {
		p := s.openConsole(t, b)
		p.act("services?name=wiki", "Stop wiki", "")
		p.page("overview", "wiki stopped", "service wiki is stopped", "stop of wiki requested by admin")
		p.act("services?name=wiki", "Start wiki", "")
		p.page("overview", "Healthy", "instance 1 of wiki")
	})
	s.step(t, "data", func(t *testing.T, s *stack) { s.openConsole(t, b).changeData(s) })
	s.step(t, "monitoring", func(t *testing.T, s *stack) {
		p := s.openConsole(t, b)
		for _, address := range []string{"overview", "nodes?name=main-1", "services?name=shop"} {
			p.showsHistory(address)
		}
		p.Picture("history")
	})
	s.step(t, "the public page", func(t *testing.T, s *stack) { visitorGetsRedis(t, s, b) })
	s.step(t, "drain", func(t *testing.T, s *stack) {
		p := s.openConsole(t, b)
		p.act("nodes?name=worker-2", "Drain worker-2", "")
		p.Until("!" + browser.Exists("td [href*=app-shop]"))
		p.act("nodes?name=worker-2", "End drain of worker-2", "")
		p.Has("[aria-label='Drain worker-2']")
	})
	s.step(t, "a viewer sees faults", func(t *testing.T, s *stack) {
		s.must(t, "access", "grant", "a-viewer", "--role", "viewer", "--file", "viewer.json")
		p, st := s.openConsole(t, b, "--access=viewer.json"), s.status(t)
		p.page("volumes", "Role: viewer", "articles", "in use")
		p.page("events", "drain of worker-2 started")
		p.page("overview", "Healthy")
		for _, c := range []struct{ node, sign string }{{"worker-2", ".node.bad[data-node=worker-2]"}, {"main-1", ".topbar.old"}} {
			id := node(t, st, c.node).ID
			pause(t, id)
			p.Has(c.sign)
			p.Picture("without-" + c.node)
			docker(t, "unpause", id)
			p.Shows("Healthy")
		}
	})
	// This comes last, because the console is not healthy while the alarm fires.
	s.step(t, "alarms", func(t *testing.T, s *stack) {
		p := s.openConsole(t, b)
		s.must(t, "alarms", "test")
		p.act("alarms", "Silence Test", "1")
		p.act("alarms", "End the silence of Test", "")
	})
}

// consoleTab is a browser's tab with the console.
type consoleTab struct {
	*browser.Tab
	t   *testing.T
	url string
}

// openConsole runs `devctl console` until the test ends, and opens its link.
func (s *stack) openConsole(t *testing.T, b *browser.Browser, flags ...string) consoleTab {
	t.Helper()
	cmd := s.command(t.Context(), append([]string{"console", "--no-browser"}, flags...)...)
	cmd.Stderr = t.Output()
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	link, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("read the link: %v", err)
	}
	p := consoleTab{Tab: b.Open(t, strings.TrimSpace(link), 1280), t: t}
	t.Cleanup(p.Close)
	p.url, _, _ = strings.Cut(link, "#")
	p.Shows(s.name, "main-1", "worker-2", "shop", "MiB")
	return p
}

func (p consoleTab) page(address string, want ...string) {
	p.t.Helper()
	p.Go(p.url + "#/" + address)
	p.Shows(want...)
}

// act presses a button on a page, types into the first field of its dialog, and confirms.
func (p consoleTab) act(address, button, typed string) {
	p.t.Helper()
	p.page(address)
	p.Activate(fmt.Sprintf("[aria-label=%q]", button))
	if typed != "" {
		p.Fill("dialog input", typed)
	}
	p.Has("dialog[open]")
	p.Click("dialog [type=submit]")
	p.Until("!" + browser.Exists("dialog:not(:has(.notice))"))
	if refusal := p.Eval(browser.Exists("dialog") + "?.innerText"); refusal != nil {
		p.t.Fatal(refusal)
	}
}

// showsHistory waits until Prometheus has a value for each chart of a page.
func (p consoleTab) showsHistory(address string) {
	p.t.Helper()
	p.page("events", "Level")
	p.page(address)
	p.Activate(".choices :nth-child(2)")
	p.Until(`values = [...document.querySelectorAll(".chart strong")], values.length && values.every((v) => /\d/.test(v.innerText))`)
}

func (p consoleTab) changeServices(s *stack) {
	deploys := func(address, button string) {
		before := s.status(p.t).Deployed
		p.act(address, button, "")
		s.waitStatus(p.t, button, func(st api.Status) error {
			if st.Deployed == before || !st.Settled {
				return fmt.Errorf("revision %s, problems %q", st.Deployed, st.Problems)
			}
			return nil
		})
	}
	deploys("services?name=shop", "Restart shop")
	p.Fill("[type=search]", "stops")
	p.Shows("shop-1 | ", "shop-2 | ")
	p.Picture("service")

	s.write(p.t, "stacks/team.yaml", strings.Replace(consoleServices, "green", "blue", 1))
	s.must(p.t, "deploy")
	p.page("deployments", "changes shop", "environment: COLOUR")
	p.Activate("[aria-label='Roll back to release 1']")
	p.Until(browser.Exists("dialog") + "?.innerText.includes('environment: COLOUR')")
	p.Press("Escape")
	deploys("deployments", "Roll back to release 1")
	p.Has("[aria-label='Roll back to release 2']")
	p.Shows("rollback to #1", "admin")
	p.Picture("deployments")

	p.page("overview", "Release #3", "rollback to #1", "2 of 2")
	p.page("events")
	if text := p.Shows("rollback of shop to release 1 requested by admin", "release 3 is live as a rollback"); strings.Contains(text, "new deployment") {
		p.t.Errorf("the events show details:\n%s", text)
	}
	p.Click("[type=checkbox]")
	p.Shows("new deployment", "app-shop-1")
}

func (p consoleTab) findRequests(s *stack) {
	const host = "shop.example.test"
	client := visitor(s.endpoint(), rootsOf(s.outputs(p.t).CA), false)
	if _, err := fetch(client, "https://"+host+"/report?token=hidden"); err != nil {
		p.t.Fatal(err)
	}
	for range 60 { // more than the log takes
		_, _ = fetch(client, "https://"+host+"/broken") // it is an error
		_, _ = fetch(client, "https://"+host+"/served") // or the status would report an outage
	}

	p.page("services?name=shop")
	p.Activate(".facts [href*=host]")
	for _, line := range []string{" 200 GET /report ", " 500 GET /broken ", " left out "} {
		if text := p.Shows(host + line); unlogged.MatchString(text) {
			p.t.Errorf("the console shows:\n%s", text)
		}
		s.awaitOutput(p.t, host+line, "logs", host)
	}
	p.Picture("requests")
	p.page("logs", "shop-1 | ")
	p.Picture("logs")
}

// visitorGetsRedis uses the public page until an admin deletes the server. The tab reports each violation of the page's policy.
func visitorGetsRedis(t *testing.T, s *stack, b *browser.Browser) {
	url := s.pages(t).Page
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if policy := resp.Header.Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'") {
		t.Errorf("the page's policy is %q", policy)
	}

	p := b.Open(t, url, 1280)
	defer p.Close()
	p.Shows("One click")
	p.Click("#getaredis")
	p.Shows("Your Redis is ready.", s.endpoint()+":", "MB in use")
	p.Picture("public")

	var servers []struct{ Name string }
	if err := json.Unmarshal([]byte(s.must(t, "redis", "list", "-o", "json").stdout), &servers); err != nil || len(servers) != 1 {
		t.Fatalf("the servers are %+v: %v", servers, err)
	}
	s.must(t, "redis", "delete", servers[0].Name, "--yes", "--no-backup")
	p.Call("Page.reload", nil, nil)
	p.Shows("Your Redis was deleted.\nYou can get a new one.")
}

func (p consoleTab) changeData(s *stack) {
	p.act("redis", "Create server", "cache")
	p.Shows("running", "64 MiB")
	s.must(p.t, "redis", "connect", "cache", "SET", "greeting", "hello")
	s.must(p.t, "exec", "wiki", "--", "/app", "note", "an article") // backups leave out empty volumes
	p.act("backups", "Back up now", "")
	p.Shows("finished", "Redis keys", "Redis server cache", "volume articles")
	p.Picture("backups")
	p.page("overview", "Databases", "cache Redis primary")
	p.Picture("overview")

	p.act("redis?name=cache", "Resize cache", "96")
	p.Shows("96 MiB", "Ready to accept connections")
	p.Activate(".facts button")
	p.Shows("Hide password")
	_, rest, _ := strings.Cut(fmt.Sprint(p.Eval(browser.Exists(".facts")+".innerText")), "://default:")
	password, _, _ := strings.Cut(rest, "@")
	if password == "" {
		p.t.Fatal("the server's URL has no password")
	}
	s.awaitOutput(p.t, password, "redis", "show", "cache", "--show-secrets")
	p.showsHistory("redis?name=cache")
	p.act("redis?name=cache", "Delete cache", "cache")
	p.Shows("No Redis servers")
}
