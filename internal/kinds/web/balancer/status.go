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
		out.Add(api.CodeBalancerFailing.Of("", "no load balancer is assigned to a worker yet"))
	}

	address := v.Deployment.Endpoint.ForClients()
	if address == "" || v.Deployment.Endpoint.Everywhere() {
		return out
	}
	out.Add(repeatedMoves(v)...)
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
		out.Add(api.CodeBalancerFailing.Of("", "HAProxy on %s does not answer", a.Node).On(a.Node))
	case lb.Config != "" && !slices.ContainsFunc(a.Files, isLoaded):
		out.Add(api.CodeUnitChanging.Of(a.Node, "HAProxy on %s has not loaded its new configuration yet", a.Node))
	case lb.Up < shards:
		out.Add(api.CodeBalancerFailing.Of("", "HAProxy on %s reaches %d of %d primaries", a.Node, lb.Up, shards).On(a.Node))
		event.Message = fmt.Sprintf("HAProxy on %s reaches %d of %d backends", a.Node, lb.Up, shards)
	default:
		event.Message = fmt.Sprintf("HAProxy on %s is up with %d backends", a.Node, lb.Up)
		event.Detail = true
	}
	out.Lines = append(out.Lines, kind.Line{About: a.Node, Event: event})
}

// addEndpoint adds who holds the endpoint's address.
func addEndpoint(out *kind.Status, address string, holders []string) {
	event := api.Event{Level: kind.Warning}
	switch len(holders) {
	case 0:
		event.Message = "no node holds the endpoint's address " + address
		out.Add(api.CodeEndpointDown.Of("", "%s", event.Message))
	case 1:
		event.Level = kind.Info
		event.Node = holders[0]
		event.Message = fmt.Sprintf("the endpoint %s is held by %s", address, holders[0])
	default:
		names := strings.Join(holders, " and ")
		event.Message = fmt.Sprintf("%s hold the endpoint's address %s at the same time", names, address)
		out.Add(api.CodeEndpointSplit.Of("", "%s", event.Message))
	}
	out.Lines = append(out.Lines, kind.Line{About: "endpoint", Event: event})
}
