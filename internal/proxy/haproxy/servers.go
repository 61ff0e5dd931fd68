package haproxy

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Redis servers on request come and go all the time. So HAProxy listens on a range of ports, and has a slot for each port. The agent
// changes the slots while HAProxy runs.

// Servers is the range of ports for the Redis servers on request.
type Servers struct {
	First, Last int    // 0 if there are none
	TLS         string // as in api.BalancerSpec
	Plain       []int  // ports that never require TLS
	// Internal are ports that do not require it from Insiders, which are addresses and ranges.
	Internal []int
	Insiders []string
	// Published are the ports of services. Those in the range are left out.
	Published []int
	Routes    map[int]Route
}

// Route says where one of these ports leads.
type Route struct {
	Group  string           `json:"group,omitempty"` // the server's name for the Sentinels, if it has replicas
	Copies []netip.AddrPort `json:"copies"`          // the last known primary is the first
}

const (
	serversBackend = "_servers"
	slotPrefix     = "port"
)

// decrypt is the way of encrypted connections. They come back to the same port, where they are like all others.
const decrypt = `
backend encrypted
    server encrypted abns@devctl-%[1]s send-proxy-v2

listen decrypted
    bind abns@devctl-%[1]s accept-proxy ssl crt %[2]s
    server decrypted 127.0.0.1
`

// toSlots ends the listener. A client that waits keeps its old target, also after a failover. So it must not wait much
// longer than a restart takes.
const toSlots = `    # A client only reaches the server of its port. It waits while this one starts.
    use-server port%[dst_port] if TRUE
    default-server weight 0
    no option redispatch
    timeout connect 200ms
    retries 7
`

// listener returns their part of the configuration, up to the slots.
func (s Servers) listener(p Proxy) string {
	if s.First == 0 {
		return ""
	}
	start := "\nlisten " + serversBackend + "\n" + s.binds()
	if s.TLS == "" {
		return start + toSlots
	}
	return fmt.Sprintf(decrypt, p.name(), p.endpointCertificate().Path) + start + s.detectTLS() + toSlots
}

func (s Servers) binds() (text string) {
	first := s.First
	for _, gap := range lists.Union(s.Published, []int{s.Last + 1}) {
		if first < gap && first <= s.Last {
			text += fmt.Sprintf("    bind :%d-%d\n", first, gap-1)
		}
		first = max(first, gap+1)
	}
	return text
}

// detectTLS returns the rules that tell from the first bytes of a client whether it uses TLS.
func (s Servers) detectTLS() string {
	var b strings.Builder
	b.WriteString("    tcp-request inspect-delay 5s\n    tcp-request content accept if { req.ssl_hello_type 1 }\n")
	if s.TLS == api.TLSRequired {
		for _, port := range s.Plain {
			fmt.Fprintf(&b, "    tcp-request content accept if { dst_port %d }\n", port)
		}
		b.WriteString(s.admitInsiders())
		b.WriteString("    tcp-request content reject unless { src 127.0.0.1 }\n") // decrypted connections come from this node
	}
	return b.String() + "    use_backend encrypted if { req.ssl_hello_type 1 }\n"
}

func (s Servers) admitInsiders() string {
	if len(s.Internal) == 0 {
		return ""
	}
	var b strings.Builder
	for _, source := range s.Insiders {
		fmt.Fprintf(&b, "    acl insider src %s\n", source)
	}
	for _, port := range s.Internal {
		fmt.Fprintf(&b, "    tcp-request content accept if insider { dst_port %d }\n", port)
	}
	return b.String()
}

// slots returns a server for each port.
func (s Servers) slots() string {
	var b strings.Builder
	for port := max(s.First, 1); port <= s.Last; port++ {
		fmt.Fprintf(&b, "    server %s%d ", slotPrefix, port)
		if copies := s.Routes[port].Copies; len(copies) > 0 {
			fmt.Fprintln(&b, copies[0])
		} else {
			fmt.Fprintln(&b, nowhere, "disabled")
		}
	}
	return b.String()
}

// Lead makes the slots of a running HAProxy follow the routes. Clients of a slot that changes lose their connections: an
// old primary may still take writes.
//
// sock is the socket of its master process. primaries are the addresses that most Sentinels name, by group. former are
// the sockets of proxies that had the slots before an upgrade, and whose old processes may still have clients.
func Lead(ctx context.Context, sock string, routes map[int]Route, primaries map[string]string, former ...string) error {
	slots, err := show(ctx, sock, "@1 show servers state "+serversBackend+";quit")
	if err != nil {
		return err
	}

	var changed []string
	for _, s := range slots {
		port, _ := strconv.Atoi(strings.TrimPrefix(s.name, slotPrefix)) // each slot has such a name
		route := routes[port]
		want := route.target(s.server, primaries[route.Group])
		if s.server == want && s.ready == (want != nowhere) {
			continue
		}
		if s.ready {
			changed = append(changed, s.name)
		}
		if err = moveSlot(ctx, sock, s.name, want); err != nil { // the next call sees whether it has worked
			break
		}
	}
	return errors.Join(err, disconnectSlots(ctx, sock, former, changed))
}

func moveSlot(ctx context.Context, sock, slot string, to netip.AddrPort) error {
	state := "ready"
	if to == nowhere {
		state = "maint"
	}
	const line = "@1 set server %[1]s addr %[2]s port %[3]d;@1 set server %[1]s state %[4]s;quit"
	_, err := ask(ctx, sock, fmt.Sprintf(line, serversBackend+"/"+slot, to.Addr(), to.Port(), state))
	return err
}

// disconnectSlots closes the connections of slots that have changed, also in processes from before a reload. It does not
// wait for clients that are still connecting to the old address, because the next failover may be due.
func disconnectSlots(ctx context.Context, sock string, former, slots []string) error {
	if len(slots) == 0 {
		return nil
	}
	all, err := workers(ctx, sock)
	if err != nil {
		return err
	}
	all = append(all, formerWorkers(ctx, former)...)

	connecting, err := disconnect(ctx, all, func(s session) bool {
		return s.backend == serversBackend && slices.Contains(slots, s.server)
	})
	if len(connecting) > 0 {
		go disconnectLater(ctx, all, connecting)
	}
	return err
}

// target returns where a slot must lead. It only moves between the server's own copies if the Sentinels report that.
func (r Route) target(now netip.AddrPort, primary string) netip.AddrPort {
	named, _ := netip.ParseAddrPort(primary) // no copy has an invalid address
	switch {
	case len(r.Copies) == 0:
		return nowhere
	case slices.Contains(r.Copies, named):
		return named
	case slices.Contains(r.Copies, now):
		return now
	}
	return r.Copies[0]
}
