package routes

import (
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

// Adapt leaves the ports that are taken on this node out of a proxy's configuration.
func Adapt(a api.Assignment) (api.Assignment, string) {
	p, isProxy := proxyOf(a.Unit)
	if !isProxy {
		return a, ""
	}

	i := slices.IndexFunc(a.Files, func(f api.File) bool { return f.Path == p.Config() })
	if i < 0 {
		return a, ""
	}
	config, ports := haproxy.WithoutTaken(a.Files[i].Content)
	if len(ports) == 0 {
		return a, ""
	}

	a.Files = slices.Clone(a.Files)
	a.Files[i].Content = config
	return a, fmt.Sprint("another program listens on port ", ports[0])
}

// status warns about the ports that adapt has left out.
func status(v kind.View) (st kind.Status) {
	for _, n := range v.Nodes {
		for _, u := range n.Units {
			_, isProxy := proxyOf(u.Name)
			if isProxy && u.Ready() && u.Adapted != "" {
				c := api.CodePortTaken.Of(n.Name, "%s of %s, so clients do not reach the service there", u.Adapted, n.Name)
				st.Add(c.WithNext("stop that program, or choose another port"))
			}
		}
	}
	return st
}
