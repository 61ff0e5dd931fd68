package compose

import (
	"encoding/json"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/web/login"
	"devctl/internal/sso"
	"devctl/stacks"
)

// authSetting is a boolean, or the limits of an api.Auth.
type authSetting struct{ text json.RawMessage }

func (a *authSetting) UnmarshalJSON(text []byte) error {
	a.text = slices.Clone(text)
	return nil
}

// onlyCallers reports whether the setting lists callers, and has no key that was meant to limit users.
func (a authSetting) onlyCallers() bool {
	var only struct{ Callers []string }
	return decode(a.text, &only) == nil && len(only.Callers) > 0
}

// auth returns who may use the hosts of a service, or nil if they need no login. An empty value is a mistake, so a variable that is
// not set opens nothing.
func (l *reader) auth(path string, a authSetting) *api.Auth {
	var limits api.Auth
	switch word := strings.Trim(string(a.text), `"`); { // the value of a variable has quotes
	case a.text == nil || word == "false":
		return nil
	case word == "true":
		return &limits
	case decode(a.text, &limits) != nil || !limits.Limited() && !a.onlyCallers():
		l.report(path, "must be true, or list emails, domains or groups, like {domains: [example.com]}")
		return nil
	}
	for _, list := range [][]string{limits.Emails, limits.Domains} {
		for i, item := range list {
			list[i] = strings.ToLower(item)
		}
	}
	for _, list := range []*[]string{&limits.Emails, &limits.Domains, &limits.Groups, &limits.Callers} { // another order is the same rule
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	return &limits
}

// refuseAuths reports the services that their login would not protect.
func (l *reader) refuseAuths(services []Service, spec *stacks.Spec) {
	all := lists.Map(services, func(s Service) api.Service { return s.Service })
	for _, s := range all {
		problems := login.Problems(s, sso.Provider{Issuer: spec.LoginIssuer()})
		for _, problem := range append(problems, login.CallerProblems(s, all)...) {
			l.report("services."+s.Name+"."+extensionKey+".auth", "%s", problem)
		}
	}
}
