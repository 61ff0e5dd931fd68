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

func TestStart(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ downFrom, downUntil, want int }{ // in seconds
		"all are reached":         {downFrom: -1, downUntil: -1, want: 3},
		"its routes are outdated": {downFrom: 1, downUntil: 20, want: 23},
		"a service is broken":     {downFrom: 1, downUntil: 1000, want: 60},
	} {
		start := time.Now()
		var watch startWatch
		for second := 0; ; second++ {
			stats := haproxy.SiteStats{Servers: []haproxy.SiteServer{
				{Service: "web", Checked: true, Down: second >= tc.downFrom && second <= tc.downUntil},
				{Service: "web", Checked: true, Down: true},
				{Service: "web"},
				{Service: "wiki", Checked: true},
			}}
			if watch.ready(stats, start.Add(time.Duration(second)*time.Second)) {
				if second != tc.want {
					t.Errorf("%s: it waits %d s, want %d s", name, second, tc.want)
				}
				break
			}
		}
	}
}
