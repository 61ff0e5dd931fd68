package nodecmd

import (
	"context"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/session"
	"devctl/internal/ops/compose"
	"devctl/internal/proxy/haproxy"
	"devctl/units"
)

// hostLogs shows the requests for a host that the proxies have logged.
func hostLogs(ctx context.Context, sess *session.Session, opts logsOptions, from journals, host string) error {
	opts.host = strings.ToLower(host)
	return unitLogs(ctx, sess, opts, from, []string{units.ServicesProxyName})
}

// hosts returns those of the services.
func (j journals) hosts() []string {
	return api.Hosts(lists.Map(j.services, func(s compose.Service) api.Service { return s.Service }))
}

// hasHost reports whether the only argument is a host of a service.
func (j journals) hasHost(args []string) bool {
	serves := func(host string) bool { return includes(host, strings.ToLower(args[0])) }
	return len(args) == 1 && slices.ContainsFunc(j.hosts(), serves)
}

// includes reports whether a name is a host, or belongs to it because that is a wildcard.
func includes(host, name string) bool { return host == name || host == api.WildcardOf(name) }

// sitesAt returns the hosts in the URLs of a status.
func sitesAt(urls []string) []api.Site {
	return lists.Map(urls, func(url string) api.Site {
		host, _, _ := strings.Cut(strings.TrimPrefix(url, "https://"), "/")
		return api.Site{Host: host}
	})
}

// requestFor returns the request in a line of the proxy's journal, or nil unless it is one for the host.
func requestFor(host string, line []byte) []byte {
	name, request := haproxy.ParseRequest(string(line))
	if name == "" || !includes(host, name) && !includes(name, host) { // a wildcard counts what it leaves out for all its names
		return nil
	}
	return []byte(request)
}
