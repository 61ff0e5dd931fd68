package haproxy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"devctl/test/poll"
	"devctl/test/size"
)

const slowness = 1100 * time.Millisecond

// answerAsNamed answers as the path of a request says.
func answerAsNamed(w http.ResponseWriter, r *http.Request) {
	switch name, _, _ := strings.Cut(r.URL.Path[1:], "/"); name {
	case "failed":
		w.WriteHeader(http.StatusInternalServerError)
	case "missing":
		w.WriteHeader(http.StatusNotFound)
	case "crashed":
		panic(http.ErrAbortHandler)
	case "slow":
		time.Sleep(slowness)
	case "hanging":
		select {
		case <-r.Context().Done():
		case <-time.After(3 * slowness):
		}
	case "download":
		_ = http.NewResponseController(w).Flush()
		time.Sleep(2 * slowness)
	case "events":
		time.Sleep(slowness)
		w.Header().Set("Content-Type", "text/event-stream")
	case "socket":
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		time.Sleep(slowness)
		fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n")
		time.Sleep(slowness)
	}
}

// awaitLog returns the proxy's output once it has all the texts.
func (r *runningFront) awaitLog(t *testing.T, want ...string) (log string) {
	t.Helper()
	poll.Until(t, "the log", func() error {
		text, err := os.ReadFile(r.process.Stdout.(*os.File).Name())
		log = string(text)
		for _, line := range want {
			if !strings.Contains(log, line) {
				return fmt.Errorf("it lacks %q: %v", line, err)
			}
		}
		return nil
	})
	return log
}

// rawRequest sends a request for a.test that Go would refuse or change, and waits for the end of its connection.
func (r *runningFront) rawRequest(t *testing.T, target, headers string) {
	encryption := r.encryption.Clone()
	encryption.ServerName = "a.test"
	conn := tls.Client(sendRaw(t, "127.0.0.1", r.at["443"], ""), encryption)
	defer conn.Close()
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: a.test\r\n%s\r\n\r\n", target, headers)
	_, _ = io.Copy(io.Discard, conn)
}

func TestSlowAndFailedRequestsAreLogged(t *testing.T) {
	t.Parallel()
	all := siteWith(t, "all", "all.test", "", answerAsNamed)
	all.Front.LogRequests = true
	stopped := Site{Host: "stopped.test", Port: 80, Service: "stopped"}
	r := runFront(t, 17392, 17393, Front{Sites: []Site{siteWith(t, "web", "a.test", "", answerAsNamed), all, stopped}})

	client := r.client()
	var requests sync.WaitGroup
	for _, request := range []string{
		"GET a.test/download", "GET a.test/events", "GET a.test/slow?token=secret", "POST a.test/slow", "GET a.test/failed?secret",
		"POST a.test/crashed", "GET stopped.test/", "GET all.test/fine?secret", "GET a.test/quick", "GET a.test/missing",
	} {
		method, url, _ := strings.Cut(request, " ")
		requests.Go(func() { answer(client, method, "https://"+url, "") })
	}
	for name, impatient := range map[string]*http.Client{"new": r.client(), "old": r.oldClient()} {
		answer(impatient, "GET", "https://all.test/", "a.test.other") // no site has this name
		requests.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), 2*slowness)
			defer cancel()
			req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "https://a.test/hanging/"+name, nil)
			send(impatient, req)
		})
	}
	r.rawRequest(t, "/socket", "Connection: Upgrade\r\nUpgrade: echo")
	r.rawRequest(t, "/failed/<b>\x9b%0a?secret", "Connection: close\r\nCookie: secret\r\nAuthorization: secret")
	requests.Wait()

	log := r.awaitLog(t, "request a.test 200 GET /slow ", "request a.test 200 POST /slow ", "request a.test 500 GET /failed ",
		"request a.test 502 POST /crashed ", "request stopped.test 503 GET / ", "request all.test 200 GET /fine ",
		" GET /hanging/new ", " GET /hanging/old ", "request a.test 500 GET /failed/<b>#9B%0a ")

	// On a busy machine, any answer may start late.
	unwanted := regexp.MustCompile(`secret|/events|/socket|a.test.other|/(quick|missing) \d{1,3} ms|/download 2\d{3} ms`)
	if found := unwanted.FindString(log); found != "" {
		t.Errorf("the log has %s", found)
	}
}

func TestRequestLogIsBounded(t *testing.T) {
	size.Long(t, "it waits for the end of a period")
	t.Parallel()
	all := siteWith(t, "all", "all.test", "", answerAsNamed)
	all.Front.LogRequests = true
	r := runFront(t, 17394, 17395, Front{Sites: []Site{
		siteWith(t, "tenants", "*.w.test", "", answerAsNamed), siteWith(t, "web", "a.test", "", answerAsNamed), all,
	}})

	const sent = 200
	client := r.client()
	for n := range sent {
		answer(client, "GET", "https://one.w.test/failed", fmt.Sprintf("n%d.w.test", n))
		answer(client, "GET", "https://all.test/failed", "")
	}
	answer(client, "GET", "https://a.test/failed", "")
	r.awaitLog(t, "request a.test 500 GET /failed ")

	leftOut := regexp.MustCompile(`(?m)^request \*\.w\.test left out (\d+) more slow or failed requests in 10 s$`)
	poll.Until(t, "each request is logged or counted", func() error {
		log := r.awaitLog(t, "left out")
		logged := strings.Count(log, ".w.test 500 ")
		counted := 0
		periods := leftOut.FindAllStringSubmatch(log, -1)
		for _, found := range periods {
			n, _ := strconv.Atoi(found[1])
			counted += n
		}
		if full := strings.Count(log, "all.test 500 "); logged+counted != sent || logged > 20*(len(periods)+2) || full != sent {
			return fmt.Errorf("%d are logged and %d counted, and the full log has %d", logged, counted, full)
		}
		return nil
	})

	poll.Until(t, "it logs again", func() error {
		answer(client, "GET", "https://later.w.test/failed", "")
		if !strings.Contains(r.awaitLog(t), "request later.w.test 500 GET /failed ") {
			return errors.New("the request is left out")
		}
		return nil
	})
}

func TestParseRequest(t *testing.T) {
	t.Parallel()
	const start = "2027-01-01T10:00:00+0000 worker-1 services-proxy[7]: "
	for line, want := range map[string]string{
		start + "request a.test 503 GET /x 2 ms from 192.0.2.1\n": "a.test|2027-01-01T10:00:00+0000 a.test 503 GET /x 2 ms from 192.0.2.1\n",
		start + "[WARNING] (1) : request a.test is none\n":        "|",
	} {
		if host, short := ParseRequest(line); host+"|"+short != want {
			t.Errorf("got %q and %q from %q", host, short, line)
		}
	}
}
