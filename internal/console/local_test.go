package console

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/sockets"
)

// send sends a request like "GET /session" with headers like "Name: value". It returns the status and the text of the answer.
func send(t *testing.T, s *httptest.Server, request, body string, headers ...string) (int, string) {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(t.Context(), method, s.URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		req.Header.Set(name, value)
	}
	req.Host = cmp.Or(req.Header.Get("Host"), req.Host)
	resp, err := s.Client().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if h := resp.Header; h.Get("Content-Security-Policy") != policy || h.Get("Set-Cookie")+h.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("%s has the headers %v", request, h)
	}
	text, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text)
}

// use opens a link, and returns the header with its token, or "".
func use(t *testing.T, s *httptest.Server, link string) string {
	t.Helper()
	_, text := send(t, s, "POST /session", fmt.Sprintf(`{"code":%q}`, strings.TrimPrefix(link, linkStart)), Header+": none")
	var answer struct{ Token string }
	if json.Unmarshal([]byte(text), &answer) != nil || answer.Token == "" {
		return ""
	}
	return Header + ": " + answer.Token
}

func start(t *testing.T, controllers http.Handler) (*Local, *httptest.Server) {
	l := NewLocal(Session{Stack: "test", User: "alice", Role: api.Viewer}, controllers)
	s := httptest.NewServer(l)
	t.Cleanup(s.Close)
	return l, s
}

func TestRequests(t *testing.T) {
	t.Parallel()
	l, s := start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "passed ", r.URL) }))
	token := use(t, s, l.Link())
	for _, c := range []struct {
		request string
		headers []string
		status  int
		want    string
	}{
		{"GET /", nil, 200, "<title>"},
		{"GET /session", []string{token}, 200, `{"stack":"test","user":"alice","role":"viewer",`},
		{"GET /v1/events?after=3", []string{token, "Sec-Fetch-Site: same-origin"}, 200, "passed /v1/events?after=3"},
		{"PUT /v1/drain", []string{token, "Host: localhost:8800"}, 200, "passed"},
		{"GET /v1/status", nil, 403, "own pages"},
		{"POST /session", nil, 403, "own pages"},
		{"OPTIONS /v1/drain", []string{"Origin: https://other.test"}, 403, "own pages"},
		{"PUT /v1/drain", []string{token, "Sec-Fetch-Site: same-site"}, 403, "own pages"},
		{"GET /v1/status", []string{Header + ": none"}, 401, "not signed in"},
		{"GET /session", []string{Header + ": " + strings.TrimPrefix(l.Link(), linkStart)}, 401, "not signed in"},
		{"GET /v1/status", []string{token, "Host: localhost.other.test"}, 421, "only answers at"},
		{"GET /v1/snapshot", []string{token}, 403, "does not offer"},
		{"GET /v1/status/../snapshot", []string{token}, 403, "does not offer"},
		{"GET /v1/backup", []string{token}, 403, "does not offer"},
	} {
		if status, text := send(t, s, c.request, "", c.headers...); status != c.status || !strings.Contains(text, c.want) {
			t.Errorf("%s with %q: %d %s, want %d %s", c.request, c.headers, status, text, c.status, c.want)
		}
	}
}

func TestLinksWorkOnce(t *testing.T) {
	t.Parallel()
	l, s := start(t, nil)
	works := func(token string) bool {
		status, _ := send(t, s, "GET /session", "", cmp.Or(token, Header+": none"))
		return status == http.StatusOK
	}
	link := l.Link()
	printed := use(t, s, link)
	if use(t, s, "") != "" || use(t, s, link) != "" || !works(printed) || !works(use(t, s, l.Link())) {
		t.Error("each printed link must sign one browser in")
	}
	link = l.LaunchLink()
	if l.redeem(strings.TrimPrefix(link, linkStart), true, time.Now()) != "" {
		t.Error("another user can use the browser's link")
	}
	if launched := use(t, s, link); !works(launched) || use(t, s, link) != "" || works(launched) || !works(printed) {
		t.Error("the browser's link must work once, and a second use must end only its own session")
	}
	if l.redeem(strings.TrimPrefix(l.LaunchLink(), linkStart), false, time.Now().Add(2*launchTime)) != "" {
		t.Error("the browser's link does not expire")
	}
}

func TestOwnerOf(t *testing.T) {
	t.Parallel()
	address := netip.MustParseAddrPort
	loopback := netip.MustParseAddr("127.0.0.1")
	table := []sockets.Socket{
		{Local: address("127.0.0.1:80"), Remote: loopback, RemotePort: 4096, State: sockets.Established, User: 1000},
		{Local: address("127.0.0.1:4096"), Remote: loopback, RemotePort: 81, State: sockets.Established, User: 1002},
		{Local: address("127.0.0.1:4096"), Remote: loopback, RemotePort: 80, State: sockets.Established, User: 1001},
		{Local: address("127.0.0.1:4097"), Remote: loopback, RemotePort: 80, State: sockets.CloseWait, User: 1003},
	}
	for from, want := range map[string]int{"127.0.0.1:4096": 1001, "127.0.0.1:4097": 0, "127.0.0.2:4096": 0, "[::1]:4096": 0} {
		if got, found := ownerOf(table, from, "127.0.0.1:80"); got != want || found != (want != 0) {
			t.Errorf("%s belongs to %d (found: %t), want %d", from, got, found, want)
		}
	}
}

// answering are controllers with one answer.
type answering struct {
	body io.ReadCloser
	err  error
}

func (a answering) Relay(context.Context, string, string, []byte) (*http.Response, error) {
	return &http.Response{Body: a.body}, a.err
}

func TestRelayExplains(t *testing.T) {
	t.Parallel()
	for want, err := range map[string]error{
		`409 {"error":"no","hint":"Wait."}`:                    &api.Error{Status: 409, Message: "no", Hint: "Wait."},
		`502 {"error":"lost","hint":"The change may have been`: errors.New("lost"),
	} {
		l, s := start(t, Relay(answering{err: err}))
		if got := fmt.Sprintln(send(t, s, "PUT /v1/drain", "{}", use(t, s, l.Link()))); !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestRelayStreams(t *testing.T) {
	t.Parallel()
	stream, controller := io.Pipe()
	s := httptest.NewServer(Relay(answering{body: stream}))
	defer s.Close()
	go fmt.Fprintln(controller, "first")
	resp, err := s.Client().Get(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if line, err := bufio.NewReader(resp.Body).ReadString('\n'); line != "first\n" {
		t.Errorf("the open stream has %q: %v", line, err)
	}
	controller.CloseWithError(errors.New("lost"))
	if _, err := io.ReadAll(resp.Body); err == nil {
		t.Error("a broken stream looks complete")
	}
}
