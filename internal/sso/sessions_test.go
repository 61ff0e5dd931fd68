package sso

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func TestOldestSessionsEnd(t *testing.T) {
	t.Parallel()
	var s Sessions
	bob := s.add(Session{Name: "bob"}, noon)
	var newest Session
	for range maxOwnSessions + 5 {
		newest = s.add(Session{Name: "alice"}, noon.Add(-time.Hour)) // the clock of another controller
	}
	if len(s.All) != maxOwnSessions+1 || s.All[0].Number != bob.Number || newest.Number != bob.Number+maxOwnSessions+5 {
		t.Errorf("after many logins of one user: %+v", s)
	}
	for i := range 40 {
		newest = s.add(Session{Name: fmt.Sprint(i), Grant: Grant{RefreshToken: strings.Repeat("x", 30<<10)}}, noon)
	}
	if text, _ := json.Marshal(s); len(text) > maxSessionBytes || len(s.All) < 15 || s.All[len(s.All)-1].Number != newest.Number {
		t.Errorf("%d sessions have %d bytes", len(s.All), len(text))
	}
}

func TestTidy(t *testing.T) {
	t.Parallel()
	alice := api.Access{Name: "alice", Role: api.Admin, Created: noon}
	links, withProvider, otherClient := testSite(), testSite(), testSite()
	withProvider.Provider, otherClient.Provider = Provider{Issuer: "https://id.test", ClientID: "1"}, Provider{Issuer: "https://id.test", ClientID: "2"}
	for _, c := range []struct {
		name string
		site Site
		user api.Access
		now  time.Time
		left string
	}{
		{"links", links, alice, noon, "alice link"},
		{"revoked", links, api.Access{Name: "other"}, noon, ""},
		{"granted again", links, api.Access{Name: "alice", Role: api.Admin, Created: noon.Add(time.Second)}, noon, ""},
		{"another role", links, api.Access{Name: "alice", Role: api.Viewer, Created: noon}, noon, ""},
		{"expired", links, alice, noon.Add(time.Hour), ""},
		{"provider", withProvider, alice, noon, "bob"},
		{"another client", otherClient, alice, noon, ""},
	} {
		end := noon.Add(time.Hour)
		s := Sessions{Home: "wiki.test", Links: []Link{{Access: alice, Expires: end}}, All: []Session{
			{Name: "alice", Expires: end, Access: alice},
			{Name: "bob", Expires: end, Grant: Grant{Issuer: "https://id.test", ClientID: "1"}},
		}}
		shared := s
		_, changed := s.Tidy(c.site, []api.Access{c.user}, c.now)
		_, again := s.Tidy(c.site, []api.Access{c.user}, c.now)
		var left []string
		for _, one := range s.All {
			left = append(left, one.Name)
		}
		left = append(left, slices.Repeat([]string{"link"}, len(s.Links))...)
		if strings.Join(left, " ") != c.left || !changed || again || s.Home != "wiki.test" || shared.All[1].Name != "bob" || shared.Links[0].Access != alice {
			t.Errorf("%s: left are %q, want %q; changed: %v, then %v; home: %s", c.name, left, c.left, changed, again, s.Home)
		}
	}
}
