package readiness

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
)

const (
	knockPause = 5 * time.Second // between two looks at an instance
	// maxRefusals in a row mean that a port is not forwarded. After one, a container may just be ending.
	maxRefusals = 2
)

// Answer is what a port of the node does with the first packet of a connection.
type Answer int

// The answers of a port.
const (
	Silent Answer = iota
	Open
	Refused
)

// Ports is what Forwarding can find out about the ports of instances.
type Ports interface {
	// Knock starts a connection to a port of the node, and gives it up before a program can accept it.
	Knock(port int) Answer
	// Listeners is as in Node.
	Listeners(unit string) (all []Listener, known bool)
}

// Forwarding finds the instances to which the node does not forward connections, as after a flush of its firewall.
// The node then refuses a port at which the container listens.
type Forwarding struct {
	Ports Ports

	all map[string]*forwarded // by unit
}

// forwarded is what is known about the ports of an instance since it became ready. They are those in the container.
type forwarded struct {
	looked   time.Time
	opened   map[int]bool
	refusals map[int]int // in a row
}

// Judge corrects the status of an instance that runs, if its clients cannot reach it.
func (f *Forwarding) Judge(a api.Assignment, u api.UnitStatus, now time.Time) api.UnitStatus {
	if !u.Ready() {
		f.Forget(a.Unit)
		return u
	}
	ports := f.of(a)
	if now.Sub(ports.looked) >= knockPause {
		ports.looked = now
		f.look(a, ports)
	}
	for _, target := range slices.Sorted(maps.Keys(ports.refusals)) {
		if ports.refusals[target] >= maxRefusals {
			const text = "%s cannot be reached: the node's firewall does not forward connections to its port %d"
			u.Active = "failed"
			u.Sub = api.SubUnreachable
			u.Cause = fmt.Sprintf(text, a.Service, target)
			u.Message = u.Cause
			break
		}
	}
	return u
}

// Forget forgets a unit that is removed, or gets another container.
func (f *Forwarding) Forget(unit string) { delete(f.all, unit) }

func (f *Forwarding) of(a api.Assignment) *forwarded {
	if f.all == nil {
		f.all = map[string]*forwarded{}
	}
	if f.all[a.Unit] == nil {
		f.all[a.Unit] = &forwarded{opened: map[int]bool{}, refusals: map[int]int{}}
	}
	return f.all[a.Unit]
}

// look knocks at each port. Only one that has worked counts: a program may listen on an address to which no rule leads.
func (f *Forwarding) look(a api.Assignment, ports *forwarded) {
	for target, port := range a.Instance.Ports {
		worked := ports.opened[target] || slices.Contains(a.Instance.SitePorts, target)
		switch answer := f.Ports.Knock(port); {
		case answer == Open:
			ports.opened[target] = true
			delete(ports.refusals, target)
		case answer == Refused && worked && f.listens(a.Unit, target):
			ports.refusals[target]++
		default:
			delete(ports.refusals, target)
		}
	}
}

// listens reports whether the container of a unit has a port open for others.
func (f *Forwarding) listens(unit string, port int) bool {
	all, _ := f.Ports.Listeners(unit) // an unknown container has none
	return slices.ContainsFunc(all, func(l Listener) bool { return int(l.Port()) == port && !l.Addr().IsLoopback() })
}
