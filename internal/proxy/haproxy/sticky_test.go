package haproxy

import (
	"net/http"
	"net/http/cookiejar"
	"testing"
)

func stickyFront(replicas int, instances ...Instance) Front {
	site := siteOf("a.test", replicas, instances...)
	site.Front.Sticky = true
	return Front{Sites: []Site{site}}
}

func withCookies(c *http.Client) *http.Client {
	c.Jar, _ = cookiejar.New(nil) // only options can fail
	return c
}

// staysAt checks that all kinds of requests reach the instance that has given this answer.
func staysAt(t *testing.T, c *http.Client, want string) {
	t.Helper()
	for _, method := range []string{"GET", "POST", "GET", "GET", "POST", "POST"} {
		if got := answer(c, method, "https://a.test/", ""); got != want {
			t.Errorf("%s: got %q, want %q", method, got, want)
		}
	}
}

func TestVisitorsStayThroughAnyProxy(t *testing.T) {
	t.Parallel()
	a, b := startBundledApp(t, "v1-a", false), startBundledApp(t, "v1-b", false)
	one := runFront(t, 17350, 17351, stickyFront(2, a.Instance, b.Instance))
	other := runFront(t, 17352, 17353, stickyFront(2, b.Instance, a.Instance))
	visitors := map[string]*http.Client{}
	for range 2 {
		c := withCookies(one.client())
		first := visit(c, "https://a.test/")
		visitors[first] = c
		staysAt(t, c, first)
		c.Transport = other.oldClient().Transport
		staysAt(t, c, first)
	}
	if len(visitors) != 2 {
		t.Fatalf("new visitors are not balanced: %v", visitors)
	}
	a.server.Close()
	staysAt(t, visitors["200 v1-a"], "200 v1-b")
}

func TestVisitorsStayThroughAReload(t *testing.T) {
	t.Parallel()
	a, b := startBundledApp(t, "v1-a", false), startBundledApp(t, "v1-b", false)
	config := stickyFront(2, a.Instance, b.Instance)
	front := runFront(t, 17356, 17357, config)
	first := withCookies(front.oldClient())
	want := visit(first, "https://a.test/")
	var connections []*http.Client
	for range 10 {
		c := front.oldClient()
		c.Jar = first.Jar
		staysAt(t, c, want)
		connections = append(connections, c)
	}

	front.reload(t, config)
	front.awaitPassingOn(t)
	for _, c := range connections {
		staysAt(t, c, want)
	}
}

func TestVisitorsStayDuringRelease(t *testing.T) {
	t.Parallel()
	before, after := startBundledApp(t, "v1-a", false), startBundledApp(t, "v2-a", false)
	front := runFront(t, 17354, 17355, stickyFront(2, before.outdated(), after.Instance, booting))
	pagesOf(front.client(), "a.test") // the proxy learns that one instance boots
	visitors := map[string]*http.Client{}
	for range 4 {
		c := withCookies(front.client())
		visitors[visit(c, "https://a.test/")] = c
	}
	for first, c := range visitors {
		for _, file := range []string{"app-v1.js", "app-v2.js"} {
			if got := visit(c, "https://a.test/"+file); got != "200 script" {
				t.Errorf("%s: got %q", file, got)
			}
			staysAt(t, c, first)
		}
	}
	if len(visitors) != 2 {
		t.Fatalf("new visitors are not balanced: %v", visitors)
	}

	front.change(t, stickyFront(1, before.outdated(), after.Instance))
	c := visitors["200 v1-a"]
	staysAt(t, c, "200 v2-a")
	visit(c, "https://a.test/app-v1.js")
	if got := answer(c, "POST", "https://a.test/", ""); got != "200 v2-a" {
		t.Errorf("after a file of the old version, a POST got %q", got)
	}
}
