package verify

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/dial"
	"devctl/internal/ops"
)

// dialTimeout is how long a port may be silent. Firewalls of clouds drop packets without an answer.
const dialTimeout = 5 * time.Second

func (t Trial) health(context.Context) (string, error) {
	st := t.status
	if found := faults(st); len(found) > 0 {
		return "", ops.WithNext(errors.New(strings.Join(found.Sentences(), "\n")), "%s shows more", "status")
	}
	nodes := ops.Count(len(st.Nodes), "node is", "nodes are")
	if len(st.Serving) > 0 {
		return fmt.Sprintf("%s ready, and the endpoint is on %s", nodes, strings.Join(st.Serving, ", ")), nil
	}
	return fmt.Sprintf("%s ready, and %s has the endpoint", nodes, st.Endpoint.Holder), nil
}

// faults returns the outages, and what is wrong with the nodes and devctl's own parts. Planned work is not a fault.
func faults(st api.Status) api.Conditions {
	own := st.Conditions.Blocking()
	if !st.Healthy && len(own) == 0 { // the controllers of another release have other codes
		own = st.Conditions
	}
	return append(st.Conditions.At(api.SeverityDown), own.At(api.SeverityDegraded)...)
}

func (t Trial) logs(ctx context.Context) (string, error) {
	var errs []error
	for _, n := range t.status.Nodes {
		if err := t.Logs(ctx, n.Name); err != nil {
			errs = append(errs, ops.WithNext(fmt.Errorf("%s: %w", n.Name, err), "%s tries it again", "logs "+n.Name))
		}
	}
	return "the controllers read the journal of each node", errors.Join(errs...)
}

const errNoKeys = skipped("the spec has no devctl:sshKeys")

// needsKeys reports whether commands only reach a node with a key in the spec.
func (t Trial) needsKeys() bool { return t.Cloud.Exec == nil && !t.Cloud.InPlace }

// shell runs a command on one node of each role.
func (t Trial) shell(ctx context.Context) (string, error) {
	if t.needsKeys() && len(t.Spec.SSHKeys) == 0 {
		return "", errNoKeys
	}
	var names []string
	for _, n := range slices.CompactFunc(slices.Clone(t.status.Nodes), func(a, b api.NodeStatus) bool { return a.Role == b.Role }) {
		var said strings.Builder
		code, err := t.Exec(ctx, n.Name, []string{"true"}, nil, io.Discard, &said)
		if err == nil && code != 0 {
			err = fmt.Errorf("exit code %d: %s", code, strings.TrimSpace(said.String()))
		}
		if t.needsKeys() {
			err = ops.WithNext(err, "the spec must have your SSH key in devctl:sshKeys and your address in devctl:adminCidrs")
		}
		if err != nil {
			return "", ops.WithNext(fmt.Errorf("%s: %w", n.Name, err), "%s tries it again", "ssh "+n.Name)
		}
		names = append(names, n.Name)
	}
	return "ran a command on " + strings.Join(names, ", "), nil
}

// ports connects to the TCP ports that services publish, and sends nothing.
func (t Trial) ports(ctx context.Context) (string, error) {
	var errs []error
	for _, s := range t.status.Services {
		for _, p := range s.Ports {
			if p.Published != 0 && s.Instances > 0 && !t.Spec.Closes(p.Published, false) {
				errs = append(errs, t.reach(ctx, t.Spec.Endpoint.PortCIDRs.KeyOfTCP(p.Published), p.Published))
			}
		}
	}
	if len(t.status.URLs()) > 0 {
		errs = append(errs, t.reach(ctx, t.Spec.Endpoint.PortCIDRs.KeyOfTCP(api.HTTPSPort), api.HTTPSPort))
	}
	if len(errs) == 0 {
		return "", skipped("no service publishes a TCP port for clients")
	}
	all := len(errs)
	if errs = slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, errClosed) }); len(errs) == 0 {
		return "", errClosed
	}
	detail := "the endpoint takes connections at " + ops.Count(len(errs), "published port", "published ports")
	if len(errs) < all {
		detail += fmt.Sprintf("; %d more %s", all-len(errs), errClosed)
	}
	return detail, errors.Join(errs...)
}

// firewall checks that etcd is closed at the address where this machine reaches a controller.
func (t Trial) firewall(ctx context.Context) (string, error) {
	if t.Cloud.OpenPorts {
		return "", skipped("no cloud's firewall is in front of this stack")
	}
	var knocks errgroup.Group // each waits for its timeout
	for _, controller := range t.Outputs.Controllers {
		host, _, _ := net.SplitHostPort(controller)
		knocks.Go(func() error {
			if knock(ctx, host, api.EtcdClientPort) == nil {
				return fmt.Errorf("this machine reaches etcd at %s:%d", host, api.EtcdClientPort)
			}
			return nil
		})
	}
	if err := knocks.Wait(); err != nil {
		return "", ops.WithNext(err, "close this port in the firewall of the main nodes")
	}
	return "this machine cannot reach etcd", ctx.Err()
}

// reach connects to a port of the endpoint, which has this key in portCidrs.
func (t Trial) reach(ctx context.Context, key string, port int) error {
	err := knock(ctx, t.Outputs.Endpoint.Address, port)
	if len(t.Outputs.Addresses) > 1 && err == nil {
		err = knockAtEach(ctx, t.Outputs.Addresses, port)
	}
	if ctx.Err() == nil && t.closed(key, err) {
		return errClosed
	}
	if t.Cloud.OpenPorts {
		return ops.WithNext(err, "%s shows the endpoint", "status")
	}
	return ops.WithNext(err, "this machine must be in the port's ranges under devctl:endpoint; %s shows the endpoint", "status")
}

func knock(ctx context.Context, host string, port int) error {
	conn, err := dial.Timeout(ctx, net.JoinHostPort(host, strconv.Itoa(port)), dialTimeout)
	if err != nil {
		return err
	}
	return conn.Close()
}

// knockAtEach does not let one server answer for another, as knock does.
func knockAtEach(ctx context.Context, servers []string, port int) error {
	dialer := net.Dialer{Timeout: dialTimeout}
	for _, host := range servers {
		conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err != nil {
			return err
		}
		_ = conn.Close() // nothing was sent
	}
	return nil
}
