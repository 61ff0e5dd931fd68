package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"devctl/test/browser"
)

// withPages has a service whose only instance starts first, and one whose two instances stop first. It takes the colour
// and more keys for the second one.
const withPages = `  one:
    build: ./web
    expose: [8080]
    environment: {COLOUR: %[1]s}
    deploy: {update_config: {order: start-first}}
    x-devctl: {host: one.example.test, check: {url: "http://127.0.0.1:8080/"}}
  two:
    build: ./web
    expose: [8080]
    environment: {COLOUR: %[1]s}
    deploy: {replicas: 2, update_config: {order: stop-first}}
    x-devctl: {host: two.example.test%[2]s}
`

var pageHosts = []string{"https://one.example.test", "https://two.example.test"}

// pagesKeepTheirFiles loads pages with fingerprinted files during a release and its rollback.
func pagesKeepTheirFiles(t *testing.T, s *stack) {
	before := s.read(t, "stacks/team.yaml")
	write := func(colour, keys string) {
		services := "services:\n" + fmt.Sprintf(withPages, colour, keys)
		s.write(t, "stacks/team.yaml", strings.Replace(before, "services:\n", services, 1))
	}
	write("green", "")
	s.must(t, "deploy")
	roots := rootsOf(s.outputs(t).CA)
	tab := browser.Start(t, s.endpoint(), browser.AnyCertificate).Open(t, "about:blank", 1000)

	write("blue", "")
	for _, change := range []struct{ command, colour string }{{"deploy", "BLUE"}, {"rollback", "GREEN"}} {
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		running.Go(func() {
			defer stop()
			if out, err := s.command(ctx, change.command, "--yes").CombinedOutput(); err != nil {
				t.Errorf("%s: %v\n%s", change.command, err, out)
			}
		})
		for _, host := range pageHosts {
			running.Go(func() { loadPages(ctx, t, visitor(s.endpoint(), roots, true), host) })
			running.Go(func() { loadPages(ctx, t, visitor(s.endpoint(), roots, false), host) })
		}
		shown := map[string]int{}
		for n := 0; ctx.Err() == nil; n++ {
			shown[showPage(t, tab, pageHosts[n%len(pageHosts)])]++
		}
		running.Wait()
		note(t, "during the %s, Chromium has shown %v", change.command, shown)
		for _, host := range pageHosts {
			if got := showPage(t, tab, host); !strings.HasPrefix(got, change.colour) {
				t.Errorf("after the %s, %s shows %q", change.command, host, got)
			}
		}
	}

	write("red", "")
	oldPageOutlivesTheDeploy(t, s, visitor(s.endpoint(), roots, false))

	write("green", ", sticky: true")
	s.must(t, "deploy")
	expectStickyAndCompressed(t, visitor(s.address(21), roots, false), visitor(s.address(22), roots, false))
	s.write(t, "stacks/team.yaml", before)
	s.must(t, "deploy", "--yes")
}

// oldPageOutlivesTheDeploy deploys the colour red. The command does not wait for the old instance, which then only
// serves the files of its pages.
func oldPageOutlivesTheDeploy(t *testing.T, s *stack, client *http.Client) {
	oldPage, err := fetch(client, pageHosts[0]+"/page")
	files := pageFile.FindAllString(oldPage, -1)
	if len(files) == 0 {
		t.Fatalf("the page %q has no files: %v", oldPage, err)
	}

	begun := time.Now()
	s.must(t, "deploy", "one")
	note(t, "the deploy of a service with a hostname and a check took %s", time.Since(begun))

	for _, file := range files {
		if _, err := fetch(client, pageHosts[0]+file); err != nil {
			t.Errorf("after the deploy, the old page lacks %s: %v", file, err)
		}
	}
	for range 4 {
		if text, err := fetch(client, pageHosts[0]); !strings.Contains(text, "red") {
			t.Errorf("after the deploy, the host answers %q: %v", text, err)
		}
	}
}

// showPage returns the text of a page. Its script adds a word, and its style turns all into capitals.
func showPage(t *testing.T, tab *browser.Tab, host string) string {
	t.Helper()
	url := fmt.Sprint(host, "/page?", time.Now().UnixNano())
	tab.Go(url)
	tab.Until(fmt.Sprintf("location.href == %q && document.readyState == 'complete'", url))
	text := tab.Shows()
	if !strings.HasSuffix(text, " WORKS") {
		t.Errorf("%s shows %q at %s", host, text, time.Now().Format(time.StampMilli))
	}
	return text
}

var pageFile = regexp.MustCompile(`/assets/[^"]+`)

// loadPages fetches the page of a host and its files until ctx ends.
func loadPages(ctx context.Context, t *testing.T, client *http.Client, host string) {
	get := func(path string) string {
		text, err := fetch(client, host+path)
		if err != nil {
			t.Errorf("%s%s failed at %s: %v", host, path, time.Now().Format(time.StampMilli), err)
		}
		return text
	}
	for ctx.Err() == nil {
		page := get("/page")
		time.Sleep(300 * time.Millisecond) // a visitor on a slow network
		for _, file := range pageFile.FindAllString(page, -1) {
			get(file)
		}
	}
}

// expectStickyAndCompressed uses a client for each worker, all with the same cookies.
func expectStickyAndCompressed(t *testing.T, clients ...*http.Client) {
	cookies, _ := cookiejar.New(nil) // only options can fail
	instances := map[string]bool{}
	for n := range 8 {
		client := clients[n%len(clients)]
		client.Jar = cookies
		text, err := fetch(client, pageHosts[1])
		if err != nil {
			t.Fatal(err)
		}
		instances[text] = true
	}
	if len(instances) != 1 {
		t.Errorf("one visitor has reached %v", instances)
	}
	resp, err := clients[0].Get(pageHosts[1] + "/page")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if !resp.Uncompressed {
		t.Errorf("the page was not compressed: %v", resp.Header)
	}
}
