package sso

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
)

const (
	// providerSession is how long a login at the provider lasts at most. One with a link lasts as long as the user's access.
	providerSession = 7 * 24 * time.Hour
	linkTime        = time.Hour
	maxOwnSessions  = 10
	// maxSessionBytes keeps all sessions in one value of etcd, also if their tokens grow.
	maxSessionBytes = 512 << 10
)

// Sessions is all that the login stores.
type Sessions struct {
	All []Session `json:"all,omitempty"` // by number
	// Last is at least the highest number that a session ever had.
	Last    int64  `json:"last,omitempty"`
	Links   []Link `json:"links,omitempty"`
	Home    string `json:"home,omitempty"`    // see Site.Home
	Problem string `json:"problem,omitempty"` // why the last check at the provider has failed
}

// Session is the login of one browser, at all hosts. It comes from an Access or from a Grant.
type Session struct {
	Number int64 `json:"number"`
	Person
	Expires time.Time  `json:"expires"`
	Access  api.Access `json:"access,omitzero"`
	Grant   Grant      `json:"grant,omitzero"`
	Flows   []string   `json:"flows,omitempty"` // that its browser had when it returned from the provider
}

// Link is a link that has not been used yet.
type Link struct {
	Hash    string     `json:"hash"` // of its token
	Access  api.Access `json:"access"`
	Host    string     `json:"host"` // where it leads
	Expires time.Time  `json:"expires"`
}

// find returns the session with a number, unless it has ended.
func (s Sessions) find(number int64, now time.Time) (Session, bool) {
	at := slices.IndexFunc(s.All, func(one Session) bool { return one.Number == number && now.Before(one.Expires) })
	if at < 0 {
		return Session{}, false
	}
	return s.All[at], true
}

// Advance uses up the numbers before a time. After a restore of etcd, this ends the sessions that the snapshot does not have.
func (s *Sessions) Advance(now time.Time) { s.Last = max(s.Last, now.UnixMilli()) }

// add numbers a session and adds it. If there are too many, the oldest ones end.
func (s *Sessions) add(one Session, now time.Time) Session {
	s.Advance(now)
	s.Last++
	one.Number = s.Last
	s.All = append(s.All, one)
	own, size, kept := 0, 0, map[int64]bool{}
	for _, other := range slices.Backward(s.All) {
		if other.Name == one.Name {
			if own++; own > maxOwnSessions {
				continue
			}
		}
		text, _ := json.Marshal(other) // it is plain data
		size += len(text)
		kept[other.Number] = size <= maxSessionBytes
	}
	s.End(func(other Session) bool { return !kept[other.Number] })
	return one
}

// ofOtherTab returns the session that another tab of the same browser has started for the same user. With one for
// each tab, the hosts would get different sessions, and a logout would only end one of them.
func (s Sessions) ofOtherTab(next Session, now time.Time) (Session, bool) {
	return lists.Find(s.All, func(one Session) bool {
		sameBrowser := slices.ContainsFunc(one.Flows, func(id string) bool { return slices.Contains(next.Flows, id) })
		sameUser := one.Grant.sameAccount(next.Grant) && one.Email == next.Email && slices.Equal(one.Groups, next.Groups)
		return sameBrowser && sameUser && now.Before(one.Expires)
	})
}

// share gives a new grant to all sessions of its user. Dex has one refresh token for each user and client.
func (s *Sessions) share(g Grant) {
	for i, one := range s.All {
		if one.Grant.sameAccount(g) {
			s.All[i].Grant = g
		}
	}
}

// End ends some sessions, and returns them.
func (s *Sessions) End(ends func(Session) bool) (ended []Session) {
	var kept []Session
	for _, one := range s.All {
		if ends(one) {
			ended = append(ended, one)
		} else {
			kept = append(kept, one)
		}
	}
	s.All = kept
	return ended
}

// Tidy removes what has expired, and what belongs to an earlier provider or to an access that is not among those of users now.
// It returns the sessions that it has ended, and reports whether it has changed anything. Copies of s stay as they are.
func (s *Sessions) Tidy(site Site, users []api.Access, now time.Time) (ended []Session, changed bool) {
	hasAccess := func(a api.Access) bool {
		return site.Provider.Issuer == "" && slices.ContainsFunc(users, func(u api.Access) bool {
			return u.Name == a.Name && u.Role == a.Role && u.Created.Equal(a.Created)
		})
	}
	ended = s.End(func(one Session) bool {
		return !now.Before(one.Expires) || !hasAccess(one.Access) && !site.Provider.issued(one.Grant)
	})
	before := *s
	s.Links = slices.DeleteFunc(slices.Clone(s.Links), func(l Link) bool { return !now.Before(l.Expires) || !hasAccess(l.Access) })
	s.Home = site.Home(s.Home)
	return ended, len(ended) > 0 || len(s.Links) < len(before.Links) || s.Home != before.Home
}

// Valid returns the numbers that HAProxy accepts, as its patterns. All future numbers are among them, so a new session works at once.
func (s Sessions) Valid() []string {
	var out []string
	for _, one := range s.All {
		out = append(out, fmt.Sprint(one.Number))
	}
	return append(out, fmt.Sprintf("%d:", s.Last+1))
}

// AddLink replaces the link of a user with a new one that leads to a host.
func (s *Sessions) AddLink(site Site, user api.Access, host string, now time.Time) api.Link {
	token := rand.Text()
	link := Link{Hash: api.HashOf(token), Access: user, Host: host, Expires: now.Add(min(linkTime, user.Expires.Sub(now))).UTC().Truncate(time.Second)}
	s.Links = append(slices.DeleteFunc(s.Links, func(l Link) bool { return l.Access.Name == user.Name }), link)
	return api.Link{URL: "https://" + site.Home(s.Home) + pathLink + "?token=" + token, Expires: link.Expires}
}

// findLink returns the link with a token, unless it has expired.
func (s Sessions) findLink(token string, now time.Time) (Link, bool) {
	hash := api.HashOf(token)
	at := slices.IndexFunc(s.Links, func(l Link) bool { return l.Hash == hash && now.Before(l.Expires) })
	if at < 0 {
		return Link{}, false
	}
	return s.Links[at], true
}

// useLink replaces a link with a session. It reports whether the link was valid.
func (s *Sessions) useLink(token string, now time.Time) (Session, bool) {
	link, found := s.findLink(token, now)
	if !found {
		return Session{}, false
	}
	s.Links = slices.DeleteFunc(s.Links, func(l Link) bool { return l.Hash == link.Hash })
	return s.add(Session{Person: PersonOf(link.Access), Expires: link.Access.Expires, Access: link.Access}, now), true
}
