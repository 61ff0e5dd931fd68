package readiness

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/sockets"
)

// forwardingPause is the time between two looks at the node's listeners.
const forwardingPause = 5 * time.Second

// Forwarding finds the instances to which the node does not forward connections, as after a flush of its firewall.
//
// podman reserves each port of an instance with a listener that accepts nothing. Without the rule that forwards the
// port, connections succeed and then wait there. So Forwarding watches these listeners, and only connects itself when
// others have ended up at one. Some programs count connections that send nothing as attacks.
type Forwarding struct {
	Machine Machine

	looked  time.Time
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
			if f.broken(ports[target]) {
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
	f.looked, f.waiting = now, backlogs()
	if f.ports == nil {
		f.ports = map[int]forwardedPort{}
	}
	maps.DeleteFunc(f.ports, func(port int, _ forwardedPort) bool { return f.waiting[port] == 0 })
}

// broken reports whether connections to a port end at podman's listener. They stay there after a repair.
func (f *Forwarding) broken(port int) bool {
	last := f.ports[port]
	suspected := last.broken || f.waiting[port] != last.waiting
	if !suspected || last.tried.Equal(f.looked) {
		return last.broken
	}
	before := backlogs()[port]
	connected := f.Machine.Connects(port)
	after := backlogs()[port]
	isFull := !connected && last.broken // a full listener takes no more connections
	f.ports[port] = forwardedPort{tried: f.looked, waiting: after, broken: after > before || isFull}
	return f.ports[port].broken
}

func backlogs() map[int]int {
	waiting, _ := sockets.Backlogs("/proc/self") // without them, no instance is suspected
	return waiting
}
