package deploy

import (
	"context"
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/ops"
	"devctl/stacks"
	"devctl/units"
)

// WhyStopsFirst says why the old version of a service with a host stops before the new one starts. It follows "because".
func WhyStopsFirst(s api.Service) string {
	switch {
	case s.Singleton:
		return "it is a singleton"
	case s.Order == api.OrderOfService:
		return "its deploy.update_config.order is stop-first"
	case len(s.Stored()) > 0:
		return "it has a volume (if two versions can share it, set deploy.update_config.order: start-first)"
	case s.Order == api.OrderOfMemory:
		return "its node lacks the memory for both versions"
	}
	return "the spec's " + stacks.ReleaseOrderKey + " is stop-first"
}

// replaces reports whether a service runs, and gets other containers.
func replaces(s api.Service, running *api.Deployment) bool {
	old := running.Service(s.Name)
	return old != nil && !s.Control.Stopped && !units.SameInstances(s, *old)
}

// fitOrders lets a service stop first if its node lacks the memory for a second version. A node that does not tell is
// assumed to have enough.
func fitOrders(ctx context.Context, stack ops.Stack, now api.Assigned, services []api.Service) {
	overlaps := func(s api.Service) bool {
		return s.StartFirst && s.Order == api.OrderOfStack && replaces(s, now.Deployment)
	}
	if !slices.ContainsFunc(services, overlaps) {
		return
	}
	usage, _ := ops.Ask(ctx, stack.API.Usage)
	for i, s := range services {
		if !overlaps(s) {
			continue
		}
		if after, fits := withSecondVersion(s.Name, now.Assignments, usage); fits {
			usage = after
		} else {
			services[i].StartFirst = false
			services[i].Order = api.OrderOfMemory
		}
	}
}

// withSecondVersion returns what the nodes use while each runs one more instance of a service, and whether they can.
// The new version gets a quarter more than the old one uses.
func withSecondVersion(service string, current []api.Assignment, before map[string]api.NodeUsage) (map[string]api.NodeUsage, bool) {
	after := maps.Clone(before)
	for _, a := range current {
		node := before[a.Node]
		if a.Service != service || node.MemorySize == 0 {
			continue
		}
		node.Memory += node.Units[a.Unit].Memory * 5 / 4
		if node.Memory > node.MemorySize {
			return nil, false
		}
		after[a.Node] = node
	}
	return after, true
}

// sayWaits names the services whose visitors wait for a reason that the user can remove. A preview has said it already.
func (d Deploy) sayWaits(now api.Assigned, wanted []api.Service) {
	for _, s := range wanted {
		waits := len(s.Sites) > 0 && s.Instances == 1 && !s.StartFirst && replaces(s, now.Deployment)
		if d.Previewed == nil && waits && s.Order == api.OrderOfMemory {
			d.Stack.Say("Visitors of %s wait while it restarts, because %s.", s.Name, WhyStopsFirst(s))
		}
	}
}
