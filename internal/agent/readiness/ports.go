package readiness

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Listener is a TCP socket that listens in a container.
type Listener struct {
	netip.AddrPort
	// Stalled is set if connections wait, and the program has accepted none. Servers such as gunicorn open their port
	// before they load the app.
	Stalled bool
}

// portUse says who needs the ports of an instance.
type portUse int

const (
	forServices portUse = iota // many programs never open the ports that their image names
	forClients                 // they are published
	asBefore                   // they are published, and the old version has listened
	forHosts
)

// awaitedSet has the ports in a container that matter most.
type awaitedSet struct {
	ports []int
	use   portUse
	all   bool // otherwise one of them is enough
}

// awaitedPorts returns what an instance must open. old are the published ports on which its old version has listened.
func awaitedPorts(i *api.Instance, old []int) awaitedSet {
	published := publishedPorts(i)
	kept := lists.Filter(published, func(port int) bool { return slices.Contains(old, port) })
	switch {
	case len(i.SitePorts) > 0:
		return awaitedSet{ports: lists.Union(i.SitePorts, kept), use: forHosts, all: true}
	case len(kept) > 0:
		return awaitedSet{ports: kept, use: asBefore, all: true}
	case len(published) > 0 && len(old) > 0:
		return awaitedSet{ports: published, use: asBefore}
	case len(published) > 0:
		return awaitedSet{ports: published, use: forClients}
	}
	return awaitedSet{ports: slices.Sorted(maps.Keys(i.Ports)), use: forServices}
}

// publishedPorts returns the ports in the container that the endpoint leads to.
func publishedPorts(i *api.Instance) []int {
	published := lists.Filter(i.Listens, func(p api.ServicePort) bool { return p.Published > 0 })
	return lists.Map(published, func(p api.ServicePort) int { return p.Target })
}

// openPorts returns the published ports on which an instance listens now.
func (w *Watcher) openPorts(a api.Assignment) []int {
	published := publishedPorts(a.Instance)
	if len(published) == 0 {
		return nil
	}
	listeners, _ := w.node.Listeners(a.Unit) // without a container, it has none
	return lists.Filter(published, func(port int) bool { return examine(listeners, port) == finding{} })
}

// finding says why a port is closed. It is empty for an open one.
type finding struct {
	cause    string // follows the service's name
	loopback bool
}

// maxNamed is how many other listeners a finding names.
const maxNamed = 3

// examine returns what the listeners of a container say about one of its ports.
func examine(all []Listener, port int) finding {
	onPort := lists.Filter(all, func(l Listener) bool { return int(l.Port()) == port })
	outer, reachable := lists.Find(onPort, func(l Listener) bool { return !l.Addr().IsLoopback() })
	switch {
	case reachable && outer.Stalled:
		return finding{cause: fmt.Sprintf("has opened port %d, but accepts no connections", port)}
	case reachable:
		return finding{}
	case len(onPort) > 0:
		return finding{cause: fmt.Sprintf("listens on %s, not on 0.0.0.0", onPort[0]), loopback: true}
	case len(all) > 0:
		others := lists.Union(lists.Map(all, Listener.place))
		named := strings.Join(others[:min(len(others), maxNamed)], " and ")
		return finding{cause: fmt.Sprintf("listens on %s, not on port %d", named, port)}
	}
	return finding{cause: fmt.Sprintf("does not listen on port %d", port)}
}

func (l Listener) place() string {
	if l.Addr().IsLoopback() {
		return l.String()
	}
	return fmt.Sprint("port ", l.Port())
}
