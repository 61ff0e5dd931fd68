package haproxy

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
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
	Routes   map[int]Route
}

// Route says where one of these ports leads.
type Route struct {
	Group  string           // the server's name for the Sentinels, if it has replicas
	Copies []netip.AddrPort // the last known primary is the first
}

const serversBackend = "_servers"

// decrypt is the way of encrypted connections. They come back to the same port, where they are like all others.
const decrypt = `
backend encrypted
    server encrypted abns@devctl-services send-proxy-v2

listen decrypted
    bind abns@devctl-services accept-proxy ssl crt %s
    server decrypted 127.0.0.1
`

// listener returns their part of the configuration, up to the slots. It leaves out the ports that the others publish.
func (s Servers) listener(others []Listener) string {
	if s.First == 0 {
		return ""
	}
	var b strings.Builder
	if s.TLS != "" {
		fmt.Fprintf(&b, decrypt, servicesCertificate)
	}
	fmt.Fprintf(&b, "\nlisten %s\n", serversBackend)
	gaps, first := []int{s.Last + 1}, s.First
	for _, l := range others {
		gaps = append(gaps, l.Published...)
	}
	for _, gap := range slices.Sorted(slices.Values(gaps)) {
		if first < gap && first <= s.Last {
			fmt.Fprintf(&b, "    bind :%d-%d\n", first, gap-1)
		}
		first = max(first, gap+1)
	}
	if s.TLS != "" { // the first bytes of a client show whether it uses TLS
		b.WriteString("    tcp-request inspect-delay 5s\n    tcp-request content accept if { req.ssl_hello_type 1 }\n")
		if s.TLS == api.TLSRequired {
			for _, port := range s.Plain {
				fmt.Fprintf(&b, "    tcp-request content accept if { dst_port %d }\n", port)
			}
			b.WriteString(s.admitInsiders())
			b.WriteString("    tcp-request content reject unless { src 127.0.0.1 }\n") // decrypted connections come from this node
		}
		b.WriteString("    use_backend encrypted if { req.ssl_hello_type 1 }\n")
	}
	// A client that waits keeps its old target, also after a failover. So it must not wait much longer than a restart takes.
	b.WriteString(`    # A client only reaches the server of its port. It waits while this one starts.
    use-server port%[dst_port] if TRUE
    default-server weight 0
    no option redispatch
    timeout connect 200ms
    retries 7
`)
	return b.String()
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

func (s Servers) slots() string {
	var b strings.Builder
	for port := max(s.First, 1); port <= s.Last; port++ {
		r := s.Routes[port]
		switch fmt.Fprintf(&b, "    server port%d ", port); {
		case len(r.Copies) == 0:
			fmt.Fprintln(&b, nowhere, "disabled")
		case r.Group == "":
			fmt.Fprintln(&b, r.Copies[0])
		default:
			fmt.Fprintln(&b, r.Copies[0], "#", r.Group, strings.Trim(fmt.Sprint(r.Copies[1:]), "[]"))
		}
	}
	return b.String()
}

// slotLine matches the line of a slot: its name and its address, and then its group and the other copies.
var slotLine = regexp.MustCompile(`^    server (port\d+) (\S+)(?: # (\S+)(.*))?`)

// Routes returns the routes in a configuration, by slot. Those of free slots have no copies.
func Routes(config string) map[string]Route {
	out := map[string]Route{}
	for line := range strings.Lines(config) {
		found := slotLine.FindStringSubmatch(line)
		if found == nil {
			continue
		}
		r := Route{Group: found[3]}
		for text := range strings.FieldsSeq(found[2] + found[4]) {
			if address, err := netip.ParseAddrPort(text); err == nil && address != nowhere {
				r.Copies = append(r.Copies, address)
			}
		}
		out[found[1]] = r
	}
	return out
}

// Lead makes the slots of a running HAProxy follow the routes. sock is the socket of its master process. primaries are the addresses
// that most Sentinels name, by group. Clients of a slot that changes lose their connections: an old primary may still take writes.
func Lead(ctx context.Context, sock string, routes map[string]Route, primaries map[string]string) error {
	text, err := ask(ctx, sock, "@1 show servers state "+serversBackend+";quit")
	if err != nil {
		return err
	}
	slots, err := parseSlots(text)
	if err != nil {
		return fmt.Errorf("show servers of HAProxy: %w", err)
	}
	var changed []string
	for _, s := range slots {
		r := routes[s.name]
		want := r.target(s.server, primaries[r.Group])
		if s.server == want && s.ready == (want != nowhere) {
			continue
		}
		state := "ready"
		if want == nowhere {
			state = "maint"
		}
		line := fmt.Sprintf("@1 set server %[1]s addr %[2]s port %[3]d;@1 set server %[1]s state %[4]s;quit",
			serversBackend+"/"+s.name, want.Addr(), want.Port(), state)
		if s.ready {
			changed = append(changed, s.name)
		}
		if _, err := ask(ctx, sock, line); err != nil { // the next call sees whether it has worked
			return errors.Join(err, disconnectSlots(ctx, sock, changed))
		}
	}
	return disconnectSlots(ctx, sock, changed)
}

// disconnectSlots closes the connections of slots that have changed, also in processes from before a reload. It does not
// wait for clients that are still connecting to the old address, because the next failover may be due.
func disconnectSlots(ctx context.Context, sock string, slots []string) error {
	if len(slots) == 0 {
		return nil
	}
	all, err := workers(ctx, sock)
	if err != nil {
		return err
	}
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
