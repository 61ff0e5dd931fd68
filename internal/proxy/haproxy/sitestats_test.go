package haproxy

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"devctl/test/poll"
)

func TestParseUnreached(t *testing.T) {
	t.Parallel()
	const stats = `# pxname,svname,status,check_status,last_chk,addr,
_front.web.80,works,UP,L4OK,,10.0.0.1:1,
_front.web.80,starts,DOWN,L4CON,Connection refused,10.0.0.1:2,
_front.web.80,dropped,DOWN,* L4TOUT,,10.0.0.2:1,
_front.web.80,rejected,DOWN,L4CON,"No route to host, at step 1",10.0.0.3:1,
_front.web.80,late-once,UP 1/2,L4TOUT,,10.0.0.4:1,
_front.web.80.pool,dropped,DOWN (via _front.web.80/dropped),,,10.0.0.2:1,
shop_postgres-5432,replica,DOWN,L4TOUT,,10.0.0.2:2,

`
	rows, err := parseStats(stats)
	got := siteStats(rows).Unreached()
	if want := []string{"10.0.0.2:1", "10.0.0.3:1"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
	if _, err := parseStats("Can't find the target PID\n"); err == nil {
		t.Error("an error of HAProxy counts as a table")
	}
}

// TestSiteStatsCountAnswers has an instance that answers, fails, and closes a connection without an answer.
func TestSiteStatsCountAnswers(t *testing.T) {
	t.Parallel()
	site := siteWith(t, "web", "a.test", "", func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/fail":
			w.WriteHeader(http.StatusInternalServerError)
		case "/missing":
			w.WriteHeader(http.StatusNotFound)
		case "/close":
			panic(http.ErrAbortHandler)
		}
	})
	front := runFront(t, 17470, 17471, Front{Sites: []Site{site}})
	client := front.client()
	answer(client, http.MethodGet, "https://a.test/fail", "a.test")
	for _, path := range []string{"/", "/missing", "/fail", "/close"} {
		answer(client, http.MethodPost, "https://a.test"+path, "a.test")
	}
	poll.Until(t, "all answers count", func() error {
		stats, err := AskSiteStats(t.Context(), front.socket)
		answers, failures := 0, 0
		for _, s := range stats.Servers {
			if s.Service == "web" && s.Checked {
				answers += s.Answers
				failures += s.Failures
			}
		}
		if err != nil || answers != 4 || failures != 2 || stats.OwnErrors["web"] != 1 {
			return fmt.Errorf("%d of %d answers have failed: %+v, %v", failures, answers, stats, err)
		}
		return nil
	})
}
