package readiness

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/sockets"
)

const (
	forwardingPause = 5 * time.Second  // between two looks at the node's listeners
	visitPause      = 30 * time.Second // between two connections to a site that seems to work
)

// Forwarding finds the instances to which the node does not forward connections, as after a flush of its firewall.
//
// podman reserves each port of an instance with a listener that accepts nothing. Without the rule that forwards the
// port, connections succeed and then wait there. So Forwarding watches these listeners, and connects itself when
// others have ended up at one. It also connects to sites from time to time, because they may have no visitors. Other
// programs may count connections that send nothing as attacks.
type Forwarding struct {
	Machine Machine

	looked  time.Time
	visited bool        // a site since then; one is enough while all work
	waiting map[int]int // connections at the node's listeners, by port
	ports   map[int]forwardedPort
}

// forwardedPort is the result of the last attempt to connect to a port of the node.
type forwardedPort struct {
	tried   time.Time
	waiting int
	broken  bool
}

// Judge corrects the status of an instance that runs, if its clients cannot reach it.
func (f *Forwarding) Judge(a api.Assignment, u api.UnitStatus, now time.Time) api.UnitStatus {
	if !u.Ready() {
		return u
	}
	if now.Sub(f.looked) >= forwardingPause {
		f.look(now)
	}
	for _, ports := range []map[int]int{a.Instance.Ports, a.Instance.ReadyPorts} {
		for _, target := range slices.Sorted(maps.Keys(ports)) {
			if f.broken(ports[target], slices.Contains(a.Instance.SitePorts, target)) {
				const text = "%s cannot be reached: the node's firewall does not forward connections to its port %d"
				u.Active, u.Sub = "failed", api.SubUnreachable
				u.Cause = fmt.Sprintf(text, a.Service, target)
				u.Message = u.Cause
				return u
			}
		}
	}
	return u
}

func (f *Forwarding) look(now time.Time) {
	f.looked, f.visited, f.waiting = now, false, backlogs()
	if f.ports == nil {
		f.ports = map[int]forwardedPort{}
	}
	maps.DeleteFunc(f.ports, func(port int, last forwardedPort) bool {
		waiting, listens := f.waiting[port]
		return !listens || waiting < last.waiting // its container has ended
	})
}

// broken reports whether connections to a port end at podman's listener. They stay there after a repair.
func (f *Forwarding) broken(port int, ofSite bool) bool {
	last := f.ports[port]
	waiting, listens := f.waiting[port]
	suspected := last.broken || waiting != last.waiting
	due := ofSite && !f.visited && f.looked.Sub(last.tried) >= visitPause
	if !listens || last.tried.Equal(f.looked) || !(suspected || due) {
		return last.broken
	}
	before := backlogs()[port]
	connected := f.Machine.Connects(port)
	after := backlogs()[port]
	isFull := !connected && last.broken // a full listener takes no more connections
	f.ports[port] = forwardedPort{tried: f.looked, waiting: after, broken: after > before || isFull}
	if !suspected {
		f.visited = !f.ports[port].broken
	}
	return f.ports[port].broken
}

func backlogs() map[int]int {
	waiting, _ := sockets.Backlogs("/proc/self") // without them, no instance is suspected
	return waiting
}
