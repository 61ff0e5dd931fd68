package planview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/ops/deploy"
	"devctl/internal/planner"
)

// interruption returns what clients notice of services that have no running instance for a while, and why.
func (d *Deployment) interruption() (Notice, string) {
	notice, reasons := NoticeNothing, []string(nil)
	restarted := d.restarted()
	for _, h := range planner.Handovers(d.Operations, d.Before) {
		from, to := h.From.Service, h.To.Service
		why := fmt.Sprintf("%s has a volume, so it stops before %s starts", from, to)
		if from == to {
			why = from + " stops before it starts with other volumes"
		}
		switch restarts := h.Restarts(); {
		case !d.hasClients(h.From), slices.Contains(reasons, why), restarts && !d.alone(h.To):
		case restarts:
			restarted = append(restarted, from)
		default:
			notice, reasons = NoticeOutage, append(reasons, why)
			restarted = slices.DeleteFunc(restarted, func(name string) bool { return name == from })
		}
	}
	if len(restarted) > 0 && NoticeStall.worse(notice) {
		notice = NoticeStall
	}
	return notice, strings.Join(append(reasons, d.waits(restarted)...), "; ")
}

// waits says who waits for the services whose only instance restarts.
func (d *Deployment) waits(restarted []string) (reasons []string) {
	var others []string
	for _, name := range restarted {
		if s := find(d.ServicesAfter, name); s != nil && len(s.Sites) > 0 {
			reasons = append(reasons, fmt.Sprintf("visitors of %s wait while it restarts, because %s", name, deploy.WhyStopsFirst(*s)))
		} else {
			others = append(others, name)
		}
	}
	if len(others) > 0 {
		const why = "the only instance of %s restarts, so clients wait until it is ready, and fail after 30 s"
		reasons = append(reasons, fmt.Sprintf(why, strings.Join(others, ", ")))
	}
	return reasons
}

// restarted returns the services with clients whose only instance stops before its new version starts.
func (d *Deployment) restarted() (names []string) {
	for _, op := range d.Operations {
		a := op.Assignment
		if op.Kind == planner.Put && op.Replaces != "" && d.hasClients(a) && d.alone(a) {
			names = append(names, a.Service)
		}
	}
	return names
}

// alone reports whether a unit is the only one of its service after the deployment.
func (d *Deployment) alone(a api.Assignment) bool {
	return !slices.ContainsFunc(d.After, func(o api.Assignment) bool { return o.Service == a.Service && o.Unit != a.Unit })
}

// hasClients reports whether a unit is an instance with a port or a host. A preview may not know the ports of an image.
func (d *Deployment) hasClients(a api.Assignment) bool {
	if a.Instance == nil {
		return false
	}
	service := find(d.ServicesBefore, a.Service)
	if service == nil {
		return len(a.Instance.Listens) > 0
	}
	return len(service.Sites) > 0 || len(a.Instance.Listens) > 0 && !isWorker(*service, d.ServicesBefore)
}

// isWorker reports whether a service runs another command in the image of a website, and only has its ports from that image.
func isWorker(s api.Service, all []api.Service) bool {
	published := slices.ContainsFunc(s.Ports, func(p api.ServicePort) bool { return p.Published > 0 })
	sharesImage := slices.ContainsFunc(all, func(site api.Service) bool {
		otherCommand := !slices.Equal(site.Command, s.Command) || !slices.Equal(site.Entrypoint, s.Entrypoint)
		return len(site.Sites) > 0 && sourceOf(site) == sourceOf(s) && otherCommand
	})
	needed := slices.ContainsFunc(all, func(other api.Service) bool {
		return slices.ContainsFunc(other.DependsOn, func(on api.Dependency) bool { return on.Service == s.Name })
	})
	return sharesImage && !published && !needed
}

// sourceOf returns what the image of a service comes from. A built image has the name of its service.
func sourceOf(s api.Service) string {
	switch {
	case s.Origin == nil:
		return s.Image
	case s.Origin.Image != nil:
		return s.Origin.Image.Name
	}
	return cmp.Or(s.Origin.Sources, s.Image)
}
