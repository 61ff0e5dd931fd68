// Package maintenancemode keeps which hostnames show visitors a page in place of their services. That is no part of a
// deployment, so it lasts through them. Package routes puts it into the proxies.
package maintenancemode

import (
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

// Kind has no units.
var Kind = kind.Kind{Keeper: newKeeper, Health: kind.Health{Status: status}}

// Link returns the URL with which a browser gets past the page of a hostname.
func Link(host, teamKey string) string {
	return "https://" + host + haproxy.MaintenancePath + "?" + teamKey
}

const key kind.Key[pages] = api.KeyRoot + "maintenance-mode"

// pages are in the order in which users have switched them on. A later one wins.
type pages []api.MaintenancePage

func (all pages) AddTo(f *api.StackFacts) { f.MaintenancePages = all }

// Of returns the page of each hostname that is in maintenance mode.
func Of(d api.Target) haproxy.Maintenance { return pages(d.MaintenancePages).byHost(d.Deployment) }

func (all pages) byHost(d api.Deployment) haproxy.Maintenance {
	out := haproxy.Maintenance{}
	for _, page := range all {
		for _, host := range covered(d, page) {
			out[host] = page
		}
	}
	return out
}

// covered returns the hostnames to which a page applies. That for the whole stack leaves out environments.
func covered(d api.Deployment, page api.MaintenancePage) []string {
	switch {
	case page.Host != "":
		return lists.Filter(hostsOf(d, ""), func(host string) bool { return host == page.Host })
	case page.App != "":
		return hostsOf(d, page.App)
	}
	return api.Hosts(lists.Filter(d.Services, func(s api.Service) bool { return s.OfEnvironment == "" }))
}

// hostsOf returns the hostnames that an app may switch, which no other owner shares. The stack's owner may switch all.
func hostsOf(d api.Deployment, app string) []string {
	if app == "" {
		return api.Hosts(d.Services)
	}
	others := lists.Filter(d.Services, func(s api.Service) bool { return d.Apps.Of(s.Name) != app })
	return lists.Without(api.Hosts(d.Apps.Only(app, d.Services)), api.Hosts(others))
}

// after returns the pages after a request of an app, and the hostnames that it switches.
func (all pages) after(d api.Deployment, app string, req api.MaintenanceModeRequest) (_ pages, changed []string) {
	named := pages{{App: app}}
	if len(req.Hosts) > 0 {
		named = lists.Map(req.Hosts, func(host string) api.MaintenancePage { return api.MaintenancePage{Host: host} })
	}
	if req.On {
		for _, page := range named {
			page.Message = req.Message
			page.KeyHash = req.KeyHash
			all = append(all.withoutPage(page), page)
		}
		return all, hostsIn(named.byHost(d))
	}

	before := hostsIn(all.byHost(d))
	if app == "" && len(req.Hosts) == 0 {
		return nil, before
	}
	for _, page := range named {
		all = all.withoutPage(page).withoutHosts(d, covered(d, page))
	}
	return all, lists.Without(before, hostsIn(all.byHost(d)))
}

func (all pages) withoutPage(page api.MaintenancePage) pages {
	return lists.Filter(all, func(other api.MaintenancePage) bool { return other.Host != page.Host || other.App != page.App })
}

// withoutHosts replaces each page that covers one of these hostnames with pages for its other ones.
func (all pages) withoutHosts(d api.Deployment, hosts []string) (out pages) {
	for _, page := range all {
		own := covered(d, page)
		rest := lists.Without(own, hosts)
		if len(rest) == len(own) {
			out = append(out, page)
			continue
		}
		for _, host := range rest {
			out = append(out, api.MaintenancePage{Host: host, Message: page.Message, KeyHash: page.KeyHash})
		}
	}
	return out
}

func hostsIn(m haproxy.Maintenance) []string { return slices.Sorted(maps.Keys(m)) }

func status(v kind.View) (st kind.Status) {
	if hosts := hostsIn(key.In(v.Values).byHost(v.Deployment)); len(hosts) > 0 {
		text := "get status 503 at " + strings.Join(hosts, ", ") + ", until `devctl maintenance off`"
		st.Rows = []api.KindStatus{{Name: "visitors", Text: text}}
	}
	return st
}
