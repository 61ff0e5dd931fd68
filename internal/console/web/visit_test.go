package web_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/backoff"
	"devctl/internal/console"
	"devctl/test/browser"
	"devctl/test/poll"
	"devctl/units"
)

const desktop, phone = 1280, 320 // widths of screens

// visit is a tab with the real console, which gets its answers from a stack.
type visit struct {
	*browser.Tab
	t       *testing.T
	url     string
	local   *console.Local
	begun   time.Time
	streams atomic.Int32 // of logs

	mu       sync.Mutex
	stack    *stack
	rename   *strings.Replacer     // for the JSON of all answers
	refusals map[string]*api.Error // by path
	requests []string              // all but GET, with their bodies
	refused  []string              // their addresses
}

func open(t *testing.T, b *browser.Browser, s *stack, role api.AccessRole, width int) *visit {
	v := &visit{t: t, begun: time.Now(), stack: s, rename: strings.NewReplacer(), refusals: map[string]*api.Error{}}
	v.local = console.NewLocal(console.Session{Stack: "production", User: "ops@example.com", Role: role}, v)
	server := httptest.NewServer(v.local)
	t.Cleanup(server.Close)
	v.url = server.URL
	v.Tab = b.Open(t, v.url+v.local.Link(), width)
	t.Cleanup(v.Close)
	v.Shows("Zone a")
	return v
}

// page opens a page, and waits for texts.
func (v *visit) page(address string, want ...string) {
	v.t.Helper()
	// A real event comes later, while the last page may have the same texts.
	v.Eval(fmt.Sprintf("history.pushState(null, '', %q), dispatchEvent(new Event('hashchange'))", "#/"+address))
	v.Shows(want...)
}

func (v *visit) locked(work func()) {
	v.mu.Lock()
	defer v.mu.Unlock()
	work()
}

// confirm submits the open dialog, and checks that it sends one request, which ends with want.
func (v *visit) confirm(want string) {
	v.t.Helper()
	v.Activate("dialog [type=submit]")
	v.Until("!" + browser.Exists("dialog"))
	v.locked(func() {
		if len(v.requests) != 1 || !strings.HasSuffix(v.requests[0], want) {
			v.t.Errorf("requests = %q, want %q", v.requests, want)
		}
		v.requests = nil
	})
}

func (v *visit) awaitStreams(want int32) {
	v.t.Helper()
	poll.Until(v.t, "streams of logs", func() error {
		if got := v.streams.Load(); got != want {
			return fmt.Errorf("%d are open, want %d", got, want)
		}
		return nil
	})
}

func (v *visit) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == api.PathJournal {
		v.follow(w, r)
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	switch s, refusal := v.stack, v.refusals[r.URL.Path]; {
	case refusal != nil:
		v.refused = append(v.refused, r.URL.String())
		httpbody.WriteJSON(w, refusal.Status, refusal)
	case r.Method != http.MethodGet:
		body, _ := io.ReadAll(r.Body)
		v.requests = append(v.requests, fmt.Sprintf("%s %s %s", r.Method, r.URL, body))
		if drops := s.status.Backups.Drops; len(drops) > 0 {
			writeLines(w, v.rename, api.Drop{DropSubject: drops[0].DropSubject, Step: api.DropClosing})
		}
	case r.URL.Path == api.PathEvents:
		after, _ := strconv.Atoi(r.FormValue("after"))
		writeLines(w, v.rename, s.events[after:]...)
	case strings.HasPrefix(r.URL.Path, api.PathPrometheus):
		fmt.Fprintf(w, `{"data":{"result":[{"values":[[%s,"0.42"]]}]}}`, r.FormValue("end"))
	case r.URL.Path == api.PathHistory && r.FormValue("app") != "":
		writeLines(w, v.rename, s.appHistory)
	default:
		writeLines(w, v.rename, map[string]any{
			api.PathStatus: s.status, api.PathInventory: s.inventory, api.PathHistory: s.history, api.PathAlarms: s.alarms,
			api.PathRedisList: s.redis, api.PathBackupList: s.backups, api.PathUsage: s.usage(time.Since(v.begun)),
			api.PathUptimes: s.uptimes, api.PathVolumeSizes: s.sizes,
			api.PathRedisUsage: api.RedisUsage{Keys: 12345, Memory: 64 * mib, Used: 16 * mib},
			api.PathRedis:      []api.RedisServerStatus{{Password: "the-password"}},
		}[r.URL.Path])
	}
}

func (v *visit) follow(w http.ResponseWriter, r *http.Request) {
	v.streams.Add(1)
	defer v.streams.Add(-1)
	journal := &v.stack.journal
	if r.FormValue("unit") == units.ServicesProxyName {
		journal = &v.stack.proxyJournal
	}

	sent := 0
	for range backoff.Ticks(r.Context(), 100*time.Millisecond) {
		v.locked(func() {
			writeLines(w, v.rename, (*journal)[sent:]...)
			sent = len(*journal)
		})
		_ = http.NewResponseController(w).Flush()
	}
}

// writeLines writes a line of JSON for each value, and an empty one.
func writeLines[T any](w io.Writer, rename *strings.Replacer, values ...T) {
	for _, value := range values {
		text, _ := json.Marshal(value) // it is plain data
		fmt.Fprintln(w, rename.Replace(string(text)))
	}
	fmt.Fprintln(w)
}
