package planview

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/plan"
)

// interruption returns what clients notice of services that have no running instance for a while, and why.
func (d *Deployment) interruption() (Notice, string) {
	notice, reasons := NoticeNothing, []string(nil)
	restarted := d.restarted()
	for _, h := range plan.Handovers(d.Operations, d.Before) {
		from, to := h.From.Service, h.To.Service
		why := fmt.Sprintf("%s has a volume, so it stops before %s starts", from, to)
		if from == to {
			why = from + " stops before it starts with other volumes"
		}
		if d.hasClients(h.From) && !slices.Contains(reasons, why) {
			notice, reasons = NoticeOutage, append(reasons, why)
			restarted = slices.DeleteFunc(restarted, func(name string) bool { return name == from })
		}
	}
	if len(restarted) > 0 {
		const why = "the only instance of %s restarts, so clients wait until it is ready, and fail after 30 s"
		reasons = append(reasons, fmt.Sprintf(why, strings.Join(restarted, ", ")))
		if NoticeStall.worse(notice) {
			notice = NoticeStall
		}
	}
	return notice, strings.Join(reasons, "; ")
}

// restarted returns the services with clients whose only instance stops before its new version starts.
func (d *Deployment) restarted() (names []string) {
	for _, op := range d.Operations {
		a := op.Assignment
		other := func(o api.Assignment) bool { return o.Service == a.Service && o.Unit != a.Unit }
		if op.Kind == plan.Put && op.Replaces != "" && d.hasClients(a) && !slices.ContainsFunc(d.After, other) {
			names = append(names, a.Service)
		}
	}
	return names
}

// hasClients reports whether a unit is an instance with a port or a host. A preview may not know the ports of an image.
func (d *Deployment) hasClients(a api.Assignment) bool {
	if a.Instance == nil {
		return false
	}
	service := find(d.ServicesBefore, a.Service)
	hasHost := service != nil && len(service.Sites) > 0
	return hasHost || len(a.Instance.Listens) > 0
}
