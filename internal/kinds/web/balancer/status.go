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
	for _, a := range v.Assignments {
		if Runs(a) {
			addBalancer(&out, v, a)
		}
	}

	if v.Deployment.Balancer.Instances == 0 {
		return out
	}
	if len(out.Lines) == 0 {
		addProblem(&out, "no load balancer is assigned to a worker yet")
	}

	address := v.Deployment.Endpoint.ForClients()
	if address == "" || v.Deployment.Endpoint.Everywhere() {
		return out
	}
	out.Warnings = repeatedMoves(v)
	addEndpoint(&out, address, v.Holders)
	return out
}

// addBalancer adds the state of one HAProxy.
func addBalancer(out *kind.Status, v kind.View, a api.Assignment) {
	node, live := v.Node(a.Node)
	lb := node.LoadBalancer
	shards := v.Deployment.Redis.Shards
	isLoaded := func(f api.File) bool { return haproxy.ConfigID(f.Content) == lb.Config }

	event := api.Event{Level: kind.Info, Node: a.Node}
	switch {
	case !live:
	case lb == nil:
		addProblem(out, "HAProxy on %s does not answer", a.Node)
	case lb.Config != "" && !slices.ContainsFunc(a.Files, isLoaded):
		addProblem(out, "HAProxy on %s has not loaded its new configuration yet", a.Node)
	case lb.Up < shards:
		addProblem(out, "HAProxy on %s reaches %d of %d primaries", a.Node, lb.Up, shards)
		event.Message = fmt.Sprintf("HAProxy on %s reaches %d of %d backends", a.Node, lb.Up, shards)
	default:
		event.Message = fmt.Sprintf("HAProxy on %s is up with %d backends", a.Node, lb.Up)
	}
	out.Lines = append(out.Lines, kind.Line{About: a.Node, Event: event})
}

// addEndpoint adds who holds the endpoint's address.
func addEndpoint(out *kind.Status, address string, holders []string) {
	event := api.Event{Level: kind.Warning}
	switch len(holders) {
	case 0:
		event.Message = addProblem(out, "no node holds the endpoint's address %s", address)
		out.Outages = append(out.Outages, event.Message)
	case 1:
		event.Level = kind.Info
		event.Node = holders[0]
		event.Message = fmt.Sprintf("the endpoint %s is held by %s", address, holders[0])
	default:
		names := strings.Join(holders, " and ")
		event.Message = addProblem(out, "%s hold the endpoint's address %s at the same time", names, address)
	}
	out.Lines = append(out.Lines, kind.Line{About: "endpoint", Event: event})
}

// addProblem adds a problem, and returns its text.
func addProblem(out *kind.Status, format string, args ...any) string {
	text := fmt.Sprintf(format, args...)
	out.Problems = append(out.Problems, text)
	return text
}
