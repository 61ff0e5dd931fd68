package routes

import (
	"cmp"
	"testing"
	"time"

	"devctl/internal/proxy/haproxy"
)

// visits is what happens at a proxy in each of some seconds.
type visits struct {
	seconds, good, bad int
	restart, reload    bool // before these seconds
	address            string
	unanswered         int
	down               bool
}

func TestAnswerWatch(t *testing.T) {
	t.Parallel()
	const failing, lastFailed, fine = "failing", "last failed", "fine"
	broken := visits{seconds: 5, bad: 20}
	for name, tc := range map[string]struct {
		story []visits
		want  string
	}{
		"idle":                     {[]visits{{seconds: 60}}, fine},
		"only errors":              {[]visits{broken}, failing},
		"after many good answers":  {[]visits{{seconds: 60, good: 1000}, broken}, failing},
		"nearly only errors":       {[]visits{{seconds: 5, good: 1, bad: 19}}, failing},
		"half of them":             {[]visits{{seconds: 60, good: 10, bad: 10}}, fine},
		"no valid answers":         {[]visits{{seconds: 9, good: 9}, {seconds: 5, unanswered: 20}}, failing},
		"no instance runs":         {[]visits{{seconds: 5, unanswered: 20, down: true}, {seconds: 1}}, fine},
		"one a second":             {[]visits{{seconds: 10, bad: 1}}, failing},
		"a few errors":             {[]visits{{seconds: 9, bad: 1}}, lastFailed},
		"a few, some time ago":     {[]visits{{seconds: 9, bad: 1}, {seconds: 10}}, fine},
		"a short burst":            {[]visits{{seconds: 9, good: 50}, {seconds: 2, bad: 50}}, lastFailed},
		"it recovers":              {[]visits{broken, {seconds: 1, good: 3}}, fine},
		"visitors give up":         {[]visits{broken, {seconds: 60}}, failing},
		"long ago":                 {[]visits{broken, {seconds: 301}}, fine},
		"the proxy reloads":        {[]visits{broken, {seconds: 1, bad: 1, reload: true}}, failing},
		"a fix that stops first":   {[]visits{broken, {seconds: 1, restart: true}}, fine},
		"a fix that starts first":  {[]visits{broken, {seconds: 1, reload: true, address: "10.0.0.1:2"}}, fine},
		"a fix that does not help": {[]visits{broken, {seconds: 1, restart: true}, broken}, failing},
	} {
		var w answerWatch
		now := time.Now()
		server := haproxy.SiteServer{Service: "web", Address: "10.0.0.1:1", Checked: true, Answers: 50, Failures: 50}
		unanswered := 0
		observe := func() {
			own := map[string]int{"web": unanswered}
			w.observe(haproxy.SiteStats{Servers: []haproxy.SiteServer{server}, OwnErrors: own}, now)
		}
		observe()
		for _, v := range tc.story {
			if v.reload {
				server.Answers, server.Failures = 0, 0
			}
			if v.restart {
				server.Downs++
			}
			server.Address = cmp.Or(v.address, server.Address)
			server.Down = v.down
			for range v.seconds {
				now = now.Add(time.Second)
				server.Answers += v.good + v.bad
				server.Failures += v.bad
				unanswered += v.unanswered
				observe()
			}
		}
		got := fine
		if sure, unsure := w.failing(now); len(sure) > 0 {
			got = failing
		} else if len(unsure) > 0 {
			got = lastFailed
		}
		if got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}

func TestOneBrokenInstanceOfTwo(t *testing.T) {
	t.Parallel()
	var w answerWatch
	now := time.Now()
	for second := range 20 {
		w.observe(haproxy.SiteStats{Servers: []haproxy.SiteServer{
			{Name: "broken", Service: "web", Address: "10.0.0.1:1", Checked: true, Answers: second, Failures: second},
			{Name: "good", Service: "web", Address: "10.0.0.2:1", Checked: true, Answers: second},
		}}, now.Add(time.Duration(second)*time.Second))
	}
	if failing, _ := w.failing(now.Add(20 * time.Second)); len(failing) > 0 {
		t.Errorf("%q are failing", failing)
	}
}

// TestRemovedInstanceLeavesNoErrors rolls a broken release back. The proxy's counters keep its errors.
func TestRemovedInstanceLeavesNoErrors(t *testing.T) {
	t.Parallel()
	good := haproxy.SiteServer{Name: "good", Service: "web", Address: "10.0.0.1:1", Checked: true}
	broken := haproxy.SiteServer{Name: "broken", Service: "web", Address: "10.0.0.2:1", Checked: true, Answers: 50, Failures: 50}
	var w answerWatch
	now := time.Now()
	w.observe(haproxy.SiteStats{Servers: []haproxy.SiteServer{good, broken}}, now)
	w.observe(haproxy.SiteStats{Servers: []haproxy.SiteServer{good}, OwnErrors: map[string]int{"web": 50}}, now)
	if failing, lastFailed := w.failing(now); len(failing)+len(lastFailed) > 0 {
		t.Errorf("%q are failing, and the last answers of %q have failed", failing, lastFailed)
	}
}
