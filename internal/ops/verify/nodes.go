package verify

import (
	"cmp"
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

// reloadTimeout is how long the health step waits for units that reload, as they do after a new certificate.
const reloadTimeout = 30 * time.Second

func noneReloads(st api.Status) bool {
	reloads := func(n api.NodeStatus) bool { return slices.ContainsFunc(n.Units, api.UnitStatus.Reloading) }
	return !slices.ContainsFunc(st.Nodes, reloads)
}

// settledStatus returns a status in which no unit reloads.
func (t Trial) settledStatus(ctx context.Context) (api.Status, error) {
	if noneReloads(t.status) {
		return t.status, nil
	}
	reloaded := ops.Condition{Who: "verify", Until: "all reloads have ended", Timeout: reloadTimeout, Fits: noneReloads}
	return t.Stack.Wait(ctx, reloaded)
}

func (t Trial) health(ctx context.Context) (string, error) {
	st, err := t.settledStatus(ctx)
	if err != nil {
		return "", ops.WithNext(err, "%s shows more", "status")
	}

	if !st.Healthy || st.WithVerdict().Verdict == api.VerdictDown {
		return "", ops.WithNext(errors.New(cmp.Or(strings.Join(st.Problems, "\n"), "the stack is not healthy")), "%s shows more", "status")
	}
	nodes := ops.Count(len(st.Nodes), "node is", "nodes are")
	if len(st.Serving) > 0 {
		return fmt.Sprintf("%s ready, and the endpoint is on %s", nodes, strings.Join(st.Serving, ", ")), nil
	}
	return fmt.Sprintf("%s ready, and %s has the endpoint", nodes, st.Endpoint.Holder), nil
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
			if p.Published != 0 && s.Instances > 0 {
				errs = append(errs, t.reach(ctx, t.Spec.Endpoint.PortCIDRs.KeyOfTCP(p.Published), p.Published))
			}
		}
	}
	if len(t.status.URLs()) > 0 {
		errs = append(errs, t.reach(ctx, t.Spec.Endpoint.PortCIDRs.KeyOfTCP(api.HTTPSPort), api.HTTPSPort))
	}
	if len(errs) == 0 {
		return "", skipped("no service publishes a TCP port")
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
