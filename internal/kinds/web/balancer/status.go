package balancer

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

func status(v kind.View) kind.Status {
	var out kind.Status
	problem := func(format string, args ...any) string {
		text := fmt.Sprintf(format, args...)
		out.Problems = append(out.Problems, text)
		return text
	}
	want := v.Deployment.Redis.Shards
	for _, a := range v.Assignments {
		if !Runs(a) {
			continue
		}
		n, live := v.Node(a.Node)
		text := ""
		switch lb := n.LoadBalancer; {
		case !live:
		case lb == nil:
			problem("HAProxy on %s does not answer", a.Node)
		case lb.Config != "" && !slices.ContainsFunc(a.Files, func(f api.File) bool { return haproxy.ConfigID(f.Content) == lb.Config }):
			problem("HAProxy on %s has not loaded its new configuration yet", a.Node)
		case lb.Up < want:
			problem("HAProxy on %s reaches %d of %d primaries", a.Node, lb.Up, want)
			text = fmt.Sprintf("HAProxy on %s reaches %d of %d backends", a.Node, lb.Up, want)
		default:
			text = fmt.Sprintf("HAProxy on %s is up with %d backends", a.Node, lb.Up)
		}
		out.Lines = append(out.Lines, kind.Line{About: a.Node, Event: api.Event{Level: kind.Info, Node: a.Node, Message: text}})
	}
	if v.Deployment.Balancer.Instances == 0 {
		return out
	}
	if len(out.Lines) == 0 {
		problem("no load balancer is assigned to a worker yet")
	}
	address := v.Deployment.Endpoint.ForClients()
	if address == "" || v.Deployment.Endpoint.Everywhere() {
		return out
	}
	out.Warnings = repeatedMoves(v)
	held := api.Event{Level: kind.Warning}
	switch len(v.Holders) {
	case 0:
		held.Message = problem("no node holds the endpoint's address %s", address)
		out.Outages = append(out.Outages, held.Message)
	case 1:
		held = api.Event{Level: kind.Info, Node: v.Holders[0], Message: fmt.Sprintf("the endpoint %s is held by %s", address, v.Holders[0])}
	default:
		held.Message = problem("%s hold the endpoint's address %s at the same time", strings.Join(v.Holders, " and "), address)
	}
	out.Lines = append(out.Lines, kind.Line{About: "endpoint", Event: held})
	return out
}
