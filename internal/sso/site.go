// Package sso is the login in front of a stack's hosts. A Handler signs users in, and gives them a cookie for each host. HAProxy
// checks this cookie alone, with the rules from Site.Admission. docs/dev/decisions/login.md has the reasons.
package sso

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
)

// Site is what a stack puts behind its login.
type Site struct {
	Guards []Guard
	// Host is where users sign in. If it is empty, one of the guards' hosts is used.
	Host string
	// Landing is the host that links open, if it admits their user.
	Landing string
	// Provider has no issuer if users sign in with links.
	Provider Provider
}

// Guard is a service that needs a login.
type Guard struct {
	Service string
	Hosts   []string
	Auth    api.Auth
	// Port is set if the machines of the handlers serve it themselves, at this port. It then gets the cookies, for View.Session.
	Port int
}

// Person is a user who has signed in.
type Person struct {
	Name   string   `json:"name"`
	Email  string   `json:"email,omitempty"` // verified, in lower case
	Groups []string `json:"groups,omitempty"`
	// Organization is set if the domain of the address does not manage the account: another domain, or privateAccount.
	Organization string `json:"organization,omitempty"`
}

// privateAccount is not a valid domain, so no rule can list it.
const privateAccount = "(private)"

// domainOf returns the domain of an address, or "" for other texts.
func domainOf(email string) string {
	if user, domain, _ := strings.CutLast(email, "@"); user != "" {
		return domain
	}
	return ""
}

// memberOf reports whether both the address and the account belong to some domains.
func (p Person) memberOf(domains []string) bool {
	managed := p.Organization == "" || slices.Contains(domains, p.Organization)
	return managed && slices.Contains(domains, domainOf(p.Email))
}

// whyRefused tells an admin what the rules have seen of a user.
func (p Person) whyRefused() string {
	reason := fmt.Sprintf("no rule admits the address or the groups [%.300s]", strings.Join(p.Groups, ", "))
	if p.Organization != "" {
		reason += fmt.Sprintf("; domains must also match the account's organization, which is %.80s", p.Organization)
	}
	return reason
}

// PersonOf returns a user of the controllers. Its groups are its role, and the roles that this includes.
func PersonOf(a api.Access) Person {
	p := Person{Name: a.Name}
	if strings.Contains(a.Name, "@") { // an admin has chosen it
		p.Email = a.Name
	}
	for _, role := range []api.AccessRole{api.Viewer, api.Operator, api.Admin} { // for the login, a previewer is a viewer
		if a.Role.Includes(role) {
			p.Groups = append(p.Groups, string(role))
		}
	}
	return p
}

// Admits reports whether a user may use the service.
func (g Guard) Admits(p Person) bool {
	return !g.Auth.Limited() ||
		domainOf(p.Email) != "" && (slices.Contains(g.Auth.Emails, p.Email) || p.memberOf(g.Auth.Domains)) ||
		slices.ContainsFunc(p.Groups, func(group string) bool { return slices.Contains(g.Auth.Groups, group) })
}

// ruleID identifies the limits of a guard. A cookie lists those that its user meets, so it does not meet changed ones.
func (g Guard) ruleID() string {
	g.Auth.Callers = nil            // they do not limit users
	text, _ := json.Marshal(g.Auth) // it is plain data
	return api.HashOf(string(text))[:16]
}

// Hosts returns all hosts that have the pages of the login, sorted.
func (s Site) Hosts() []string {
	all := map[string]bool{}
	for _, g := range s.Guards {
		for _, host := range g.Hosts {
			all[host] = true
		}
	}
	if len(all) > 0 && s.Host != "" {
		all[s.Host] = true
	}
	return slices.Sorted(maps.Keys(all))
}

// Home returns the host whose cookie opens all others. It keeps the previous one if it can, because users have that cookie.
func (s Site) Home(before string) string {
	switch hosts := s.Hosts(); {
	case len(hosts) == 0:
		return ""
	case s.Host != "":
		return s.Host
	case slices.Contains(hosts, before):
		return before
	default:
		return hosts[0]
	}
}

// OpenTo returns the hosts that have a service for a user. The landing comes first.
func (s Site) OpenTo(p Person) (hosts []string) {
	for _, g := range s.Guards {
		if g.Admits(p) {
			hosts = append(hosts, g.Hosts...)
		}
	}
	if at := slices.Index(hosts, s.Landing); at > 0 {
		hosts[0], hosts[at] = hosts[at], hosts[0]
	}
	return hosts
}
