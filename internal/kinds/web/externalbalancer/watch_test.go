package externalbalancer

import (
	"fmt"
	"testing"
	"time"

	"devctl/internal/proxy/haproxy"
)

func TestNotice(t *testing.T) {
	t.Parallel()
	const never = 1000
	for name, tc := range map[string]struct{ checkEvery, visitsUntil, want int }{ // in seconds
		"frequent checks":       {checkEvery: 1, visitsUntil: 3, want: 10},
		"rare checks":           {checkEvery: 15, want: 60},
		"many failures needed":  {checkEvery: 3, visitsUntil: 30, want: 33},
		"the balancer is gone":  {checkEvery: never, want: 20},
		"it ignores the health": {checkEvery: never, visitsUntil: never, want: never},
	} {
		start := time.Now()
		watch := newNoticeWatch(start)
		var contacts haproxy.Contacts
		second := 1
		for ; second < never; second++ {
			if second%tc.checkEvery == 0 {
				contacts.Check = fmt.Sprint(second)
			}
			if second <= tc.visitsUntil {
				contacts.Visit = fmt.Sprint(second)
			}
			if watch.noticed(contacts, start.Add(time.Duration(second)*time.Second)) {
				break
			}
		}
		if second != tc.want {
			t.Errorf("%s: it waits %d s, want %d s", name, second, tc.want)
		}
	}
}

func TestJoin(t *testing.T) {
	t.Parallel()
	const never = 1000
	for name, tc := range map[string]struct{ downFrom, downUntil, coveredUntil, want int }{ // in seconds
		"all are reached":         {downFrom: -1, downUntil: -1, coveredUntil: never, want: 3},
		"its routes are outdated": {downFrom: 1, downUntil: 20, coveredUntil: never, want: 23},
		"a service is broken":     {downFrom: 1, downUntil: never, coveredUntil: never, want: 60},
		"no other server serves":  {downFrom: 0, downUntil: never, want: 0},
		"the last other one dies": {downFrom: 0, downUntil: never, coveredUntil: 10, want: 10},
	} {
		start := time.Now()
		var port gate
		for second := 0; ; second++ {
			stats := haproxy.SiteStats{Servers: []haproxy.SiteServer{
				{Service: "web", Checked: true, Down: second >= tc.downFrom && second <= tc.downUntil},
				{Service: "web", Checked: true, Down: true},
				{Service: "web"},
				{Service: "wiki", Checked: true},
			}}
			now := start.Add(time.Duration(second) * time.Second)
			if port.passes(observation{time: now, covered: second < tc.coveredUntil, reachesAll: reachesAll(stats)}) {
				if second != tc.want {
					t.Errorf("%s: it waits %d s, want %d s", name, second, tc.want)
				}
				break
			}
		}
	}
}

func TestOneObservationChangesNothingWhileCutOff(t *testing.T) {
	t.Parallel()
	var port gate
	serving := true
	for i, step := range []struct{ covered, want bool }{
		{covered: true, want: true},
		{covered: false, want: true},
		{covered: true, want: true},
		{covered: true, want: false},
		{covered: false, want: false},
		{covered: true, want: false},
		{covered: false, want: false},
		{covered: false, want: true},
	} {
		serving = port.passes(observation{cutOff: true, serving: serving, covered: step.covered})
		if serving != step.want {
			t.Fatalf("after observation %d, the port passes: %v", i+1, serving)
		}
	}
}

func TestMissingChecks(t *testing.T) {
	t.Parallel()
	const never = 1000
	for name, tc := range map[string]struct{ checksUntil, downUntil, timeoutEvery, want int }{ // in seconds
		"they arrive":        {checksUntil: never, want: never},
		"none ever arrives":  {want: 61},
		"they stop":          {checksUntil: 100, want: 151},
		"the proxy was down": {downUntil: 200, want: 260},
		"the proxy is slow":  {timeoutEvery: 10, want: 67},
	} {
		start := time.Now()
		var watch checkWatch
		second := 0
		for ; second < never; second++ {
			check := ""
			if second < tc.checksUntil && second%30 < 5 { // a reload follows each check
				check = fmt.Sprint(second / 30)
			}
			timesOut := tc.timeoutEvery > 0 && second%tc.timeoutEvery == 0
			watch.observe(check, second >= tc.downUntil && !timesOut, start.Add(time.Duration(second)*time.Second))
			if watch.missing() {
				break
			}
		}
		if second != tc.want {
			t.Errorf("%s: it warns after %d s, want %d s", name, second, tc.want)
		}
	}
}
