package routes

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

// takenPort starts the message of a proxy that runs without some of its ports.
const takenPort = "another program listens on port "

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
	return a, fmt.Sprint(takenPort, ports[0])
}

// status warns about the ports that adapt has left out.
func status(v kind.View) (st kind.Status) {
	for _, n := range v.Nodes {
		for _, u := range n.Units {
			_, isProxy := proxyOf(u.Name)
			if isProxy && u.Ready() && strings.HasPrefix(u.Message, takenPort) {
				const text = "%s of %s, so clients do not reach the service there: stop that program, or choose another port"
				st.Warnings = append(st.Warnings, fmt.Sprintf(text, u.Message, n.Name))
			}
		}
	}
	return st
}
