package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/preflight"
	"devctl/internal/ops"
)

// machinesAtOnce is how many nodes run their trial at the same time.
const machinesAtOnce = 8

// machines runs the trial that new servers get on each node.
func (t Trial) machines(ctx context.Context) (string, error) {
	if t.needsKeys() && len(t.Spec.SSHKeys) == 0 {
		return "", errNoKeys
	}
	nodes := t.status.Nodes
	seeLimits, errs := make([]bool, len(nodes)), make([]error, len(nodes))
	linkErrs := make([]error, len(nodes))
	var trials errgroup.Group
	trials.SetLimit(machinesAtOnce)
	for i, n := range nodes {
		trials.Go(func() error {
			var err error
			if seeLimits[i], err = preflight.Container(ctx, t.shellOn(n.Name)); err != nil {
				errs[i] = fmt.Errorf("%s: %w", n.Name, err)
			}
			if err = t.tryLinks(ctx, n); err != nil {
				linkErrs[i] = fmt.Errorf("%s: %w", n.Name, err)
			}
			return nil
		})
	}
	_ = trials.Wait() // the lists have the errors
	works := "sends signals, answers at its port and sees its limits"
	if slices.Contains(seeLimits, false) {
		works = "sends signals and answers at its port"
	}
	detail := "on each node, a container " + works + "; packets reach the main nodes"
	err := errors.Join(slices.Concat(errs, linkErrs)...)
	if errors.Join(errs...) != nil {
		err = ops.WithNext(err, "%s repairs a node that an older devctl has set up", "up")
	}
	return detail, err
}

// tryLinks checks that a node exchanges packets with the other main nodes.
func (t Trial) tryLinks(ctx context.Context, from api.NodeStatus) error {
	mains := lists.Filter(t.status.Nodes, func(n api.NodeStatus) bool { return n.Role == api.RoleMain && n.Name != from.Name })
	silent, err := preflight.Silent(ctx, t.shellOn(from.Name), lists.Map(mains, func(n api.NodeStatus) string { return n.Address }))
	if err != nil || len(silent) == 0 {
		return err
	}
	lost := lists.Filter(mains, func(n api.NodeStatus) bool { return slices.Contains(silent, n.Address) })
	names := lists.Map(lost, func(n api.NodeStatus) string { return n.Name })
	return fmt.Errorf("no packets come back from %s: check the firewall between them", strings.Join(names, ", "))
}

// shellOn runs the scripts of a trial on a node.
func (t Trial) shellOn(node string) preflight.Shell {
	return func(ctx context.Context, script string, args ...string) (string, error) {
		var out, said strings.Builder
		code, err := t.Exec(ctx, node, append([]string{"/bin/sh", "-euc", script, "devctl"}, args...), nil, &out, &said)
		if err == nil && code != 0 {
			err = fmt.Errorf("exit code %d: %s", code, strings.TrimSpace(said.String()))
		}
		return out.String(), err
	}
}
