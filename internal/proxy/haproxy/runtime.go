package haproxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/liveness"
)

// Reconcile fills the backend of the HAProxy behind the runtime socket with the wanted servers. It sends only what has
// to change: a server keeps its slot, and slots without a server are in maintenance. After a restart of HAProxy, it
// fills all slots again. It never reloads HAProxy.
//
// The servers must be IPv4 addresses. HAProxy would read what else a string or an IPv6 zone contains as commands.
//
// The unsure servers among them may be replicas. They get no clients before their first check.
//
// It returns the number of these servers, how many of them pass HAProxy's check, and which configuration it has loaded.
func Reconcile(ctx context.Context, sock string, want []netip.AddrPort, unsure ...netip.AddrPort) (api.LoadBalancer, error) {
	info, err := ask(ctx, sock, "show info") // first, so that the servers are not those of an older process
	if err != nil {
		return api.LoadBalancer{}, err
	}
	have, err := show(ctx, sock, showSlots)
	if err != nil {
		return api.LoadBalancer{}, err
	}

	changes, err := plan(have, want, unsure...)
	if err != nil {
		return api.LoadBalancer{}, err
	}
	for _, c := range changes {
		if err := set(ctx, sock, c); err != nil {
			return api.LoadBalancer{}, err
		}
	}

	if len(changes) > 0 {
		if have, err = show(ctx, sock, showSlots); err != nil {
			return api.LoadBalancer{}, err
		}
	}
	return api.LoadBalancer{Backends: len(want), Up: up(have, want), Config: loadedID(info)}, nil
}

// slot is one server of the backend, as HAProxy reports it.
type slot struct {
	server netip.AddrPort
	name   string // redis1 …
	ready  bool   // not in maintenance and not draining
	up     bool   // passes its check
}

// nowhere is the server in slots that are not in use. They are in maintenance, so HAProxy never connects there.
var nowhere = netip.MustParseAddrPort("127.0.0.1:1")

// change is a command for one slot.
type change struct {
	slot    string
	words   string // after "set server BACKEND/SLOT "
	expects string // HAProxy's answer on success; "" for nothing
}

// plan returns the changes that put the servers into the slots, in the given order. Without a server it returns none,
// because an empty backend would only make things worse.
func plan(have []slot, want []netip.AddrPort, unsure ...netip.AddrPort) ([]change, error) {
	if len(want) == 0 {
		return nil, nil
	}
	missing := slices.Clone(want)
	if len(missing) > len(have) {
		return nil, fmt.Errorf("fill HAProxy backend %q: %d servers for %d slots", backend, len(missing), len(have))
	}

	var (
		changes []change
		empty   []string
	)
	state := func(name, word string) { changes = append(changes, change{slot: name, words: "state " + word}) }
	move := func(name string, to netip.AddrPort) {
		changes = append(changes, change{slot: name, words: fmt.Sprintf("addr %s port %d", to.Addr(), to.Port()), expects: "changed"})
	}

	for _, s := range have {
		if i := slices.Index(missing, s.server); i >= 0 && !misplaced(s, have) {
			missing = slices.Delete(missing, i, i+1) // a second slot with this address is emptied
			if !s.ready {
				state(s.name, "ready")
			}
			continue
		}
		if s.ready {
			state(s.name, "maint")
		}
		if s.server != nowhere {
			move(s.name, nowhere)
		}
		empty = append(empty, s.name)
	}

	for _, server := range missing {
		own := slices.IndexFunc(empty, func(name string) bool { return shardOf(name) == int(server.Port()) })
		name := empty[max(own, 0)] // more than two servers of a shard get the slots of others
		empty = slices.DeleteFunc(empty, func(other string) bool { return other == name })
		move(name, server)
		if slices.Contains(unsure, server) { // a server counts as up when its maintenance ends
			state(name, "drain")
			changes = append(changes, change{slot: name, words: "health down"})
		}
		state(name, "ready")
	}
	return changes, nil
}

// misplaced reports whether a server has the slot of another shard, although one of its own is free. Its port does not lead there.
func misplaced(s slot, all []slot) bool {
	port := int(s.server.Port())
	return shardOf(s.name) != port && slices.ContainsFunc(all, func(own slot) bool { return own.server == nowhere && shardOf(own.name) == port })
}

// shardOf returns the Redis port of the shard that a slot is for.
func shardOf(slot string) int {
	number, _ := strconv.Atoi(strings.TrimPrefix(slot, backend))
	return api.RedisPort((number-1)%api.MaxShards + 1)
}

// up counts the wanted servers that pass their check.
func up(have []slot, want []netip.AddrPort) int {
	count := 0
	for _, s := range have {
		if s.ready && s.up && slices.Contains(want, s.server) {
			count++
		}
	}
	return count
}

const showSlots = "show servers state " + backend

// show returns the slots that a command lists, in the order of the configuration.
func show(ctx context.Context, sock, command string) ([]slot, error) {
	text, err := ask(ctx, sock, command)
	if err != nil {
		return nil, err
	}
	slots, err := parseSlots(text)
	if err != nil {
		return nil, fmt.Errorf("show servers of HAProxy: %w", err)
	}
	return slots, nil
}

// parseServers reads the answer to "show servers state". It has the version of the format, a line with the names of the
// columns after a #, and one line per server.
func parseServers(text string) (rows []statRow, _ error) {
	version, rest, _ := strings.Cut(strings.TrimSpace(text), "\n")
	header, rest, _ := strings.Cut(rest, "\n")
	columns := strings.Fields(strings.TrimPrefix(header, "#"))
	if strings.TrimSpace(version) != "1" || len(columns) == 0 {
		return nil, fmt.Errorf("unexpected answer %.100q", text)
	}
	for line := range strings.Lines(rest) {
		rows = append(rows, statRow{columns, strings.Fields(line)})
	}
	return rows, nil
}

// parseSlots is parseServers for slots.
func parseSlots(text string) (slots []slot, _ error) {
	rows, err := parseServers(text)
	for _, row := range rows {
		s, err := row.slot()
		if err != nil {
			return nil, fmt.Errorf("unexpected line %.100q", strings.Join(row.fields, " "))
		}
		slots = append(slots, s)
	}
	return slots, err
}

func (r statRow) slot() (slot, error) {
	const (
		configured = 0x04 // "disabled" in the configuration, which is not the current state
		running    = 2
	)
	server, errServer := netip.ParseAddrPort(r.text("srv_addr") + ":" + r.text("srv_port"))
	admin, errAdmin := strconv.Atoi(r.text("srv_admin_state"))
	operational, errOperational := strconv.Atoi(r.text("srv_op_state"))

	s := slot{server: server, name: r.text("srv_name"), ready: admin&^configured == 0, up: operational == running}
	return s, errors.Join(errServer, errAdmin, errOperational)
}

// set sends one change and checks HAProxy's answer.
func set(ctx context.Context, sock string, c change) error {
	line := fmt.Sprintf("set server %s/%s %s", backend, c.slot, c.words)
	answer, err := ask(ctx, sock, line)
	if err != nil {
		return err
	}
	answer = strings.TrimSpace(answer)
	if c.expects == "" && answer != "" || !strings.Contains(answer, c.expects) {
		return fmt.Errorf("ask HAProxy to %s: it answered %q", line, answer)
	}
	return nil
}

// ask sends one line and returns the answer. HAProxy closes the connection afterwards.
func ask(ctx context.Context, sock, line string) (string, error) {
	return askWithin(ctx, time.Second, sock, line)
}

func askWithin(ctx context.Context, timeout time.Duration, sock, line string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "unix", sock)
	if err != nil {
		return "", fmt.Errorf("connect to HAProxy's runtime API: %w", err)
	}
	defer conn.Close()

	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return "", fmt.Errorf("ask HAProxy to %s: %w", line, err)
	}
	if _, err := io.WriteString(conn, line+"\n"); err != nil {
		return "", fmt.Errorf("ask HAProxy to %s: %w", line, err)
	}

	answer, err := io.ReadAll(conn)
	if err != nil {
		return "", fmt.Errorf("ask HAProxy to %s: %w", line, err)
	}
	return string(answer), nil
}

// Probe is that of a load balancer.
var Probe = liveness.Ask("unix", Socket, "show info\n")

// Probe returns that of the proxy. Its master passes the question on.
func (p Proxy) Probe() liveness.Probe { return liveness.Ask("unix", p.Socket(), "@1 show info;quit\n") }

// serveTimeout is how long a load balancer may take to answer a check. On a busy machine, one that works may need seconds.
const serveTimeout = 5 * time.Second

// Serves returns a function that checks whether HAProxy on this machine serves.
func Serves(statsPort string) func(context.Context) error {
	client := &http.Client{Transport: &http.Transport{Proxy: nil, DisableKeepAlives: true}, Timeout: serveTimeout}
	return func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://127.0.0.1:"+statsPort+"/livez", nil)
		if err != nil {
			return err
		}
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }()
		_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, 1<<10))
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("HAProxy responded with %s", resp.Status)
		}
		return nil
	}
}
