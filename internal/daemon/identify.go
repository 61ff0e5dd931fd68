package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/clouds/metadata"
)

// identifier tells a machine who it is and which main nodes there are.
type identifier interface {
	// Machine returns the identity of the machine.
	Machine(ctx context.Context) (metadata.Machine, error)
	// Mains returns the main nodes as the value of DEVCTL_MAINS, if Ignition could not set it.
	Mains(ctx context.Context) (string, error)
	// Founds reports whether the machine may found the stack's etcd cluster together with the other main nodes. It returns
	// false for every machine that replaces another one, and an error if there is no answer.
	Founds(ctx context.Context, name, machine, mains string) (bool, error)
}

// getter returns a value of the node's environment, or "" if there is none.
type getter func(key string) string

// setting is a line of an environment file.
type setting struct{ key, value string }

// identify adds to the environment what only the machine itself can find out. It retries until it succeeds or ctx ends.
// A node without an identity is of no use, and one with half of it does harm. founded means that the machine already
// has etcd's data.
func identify(ctx context.Context, c identifier, get getter, founded bool, log *slog.Logger) ([]setting, error) {
	var out []setting
	err := persist(ctx, log, "cannot identify this machine yet, retrying", func() (err error) {
		out, err = identifyOnce(ctx, c, get, founded)
		return err
	})
	return out, err
}

// persist retries until try succeeds or ctx ends. It logs every new error.
func persist(ctx context.Context, log *slog.Logger, what string, try func() error) error {
	retry := backoff.Backoff{Min: 200 * time.Millisecond, Max: 5 * time.Second}
	var last string
	for {
		err := try()
		if err == nil {
			return nil
		}
		if err.Error() != last && ctx.Err() == nil {
			log.Warn(what, "error", err)
		}
		last = err.Error()
		if retry.Wait(ctx) != nil {
			return errors.Join(context.Cause(ctx), err)
		}
	}
}

func identifyOnce(ctx context.Context, c identifier, get getter, founded bool) ([]setting, error) {
	here, err := c.Machine(ctx)
	if err != nil {
		return nil, err
	}
	out := []setting{{keyInstance, here.ID}}
	role, name := api.Role(get(keyRole)), get(keyNode)
	if name == "" {
		if role != api.RoleWorker {
			return nil, fmt.Errorf("%s is missing: Ignition sets it on nodes of role %q", keyNode, role)
		}
		name = workerName(here.ID)
		out = append(out, setting{keyNode, name})
	}
	for _, s := range []setting{{keyZone, here.Zone}, {keyAddress, here.Address}} {
		switch said := get(s.key); said {
		case "":
			out = append(out, s)
		case s.value:
		default:
			return nil, fmt.Errorf("%s is %s in the machine's configuration, but the cloud reports %s", s.key, said, s.value)
		}
	}
	mains := get(keyMains)
	if mains == "" {
		if mains, err = c.Mains(ctx); err != nil {
			return nil, err
		}
		if err := checkMains(mains, get(keyMainNames), role, name, here.Address); err != nil {
			return nil, err
		}
		out = append(out, setting{keyMains, mains})
	}
	if role != api.RoleMain {
		return out, nil
	}
	// A machine with data does not have to ask, because the data belongs to a cluster.
	founds := false
	if !founded {
		if founds, err = c.Founds(ctx, name, here.ID, mains); err != nil {
			return nil, err
		}
	}
	if founds {
		return append(out, setting{keyEtcd, "new"}), nil
	}
	return append(out, setting{keyEtcd, "join"}), nil
}

// workerName returns the name of a machine in an elastic group.
func workerName(machine string) string { return "worker-" + machine[max(0, len(machine)-8):] }

// fewestLeft is the smallest number of main nodes to which a stack can shrink.
const fewestLeft = 3

// checkMains rejects a list of main nodes in these cases:
//
//   - An expected main node is missing.
//   - Two main nodes have the same address.
//   - This machine is a main node and the list has another address for it. Then the list means an older or newer
//     machine.
//
// The list may have more nodes than expected. The stack may have grown, or the machine does not have to know all of
// them. A main node also accepts a list without the last names, because it stays when the stack shrinks.
func checkMains(mains, names string, role api.Role, name, address string) error {
	peers, err := parseMains(mains)
	if err != nil {
		return err
	}
	var got, addresses []string
	for _, p := range peers {
		got, addresses = append(got, p.Name), append(addresses, p.Address)
		if a, err := netip.ParseAddr(p.Address); err != nil || !a.Is4() {
			return fmt.Errorf("%s has %s at %q, which is not an IPv4 address", keyMains, p.Name, p.Address)
		}
		if role == api.RoleMain && p.Name == name && p.Address != address {
			return fmt.Errorf("%s still has %s at %s, but this machine is at %s", keyMains, name, p.Address, address)
		}
	}
	slices.Sort(got)
	slices.Sort(addresses)
	want := strings.Split(names, ",")
	slices.Sort(want)
	if slices.Contains(got, name) && len(got) >= fewestLeft {
		want = want[:min(len(want), len(got))]
	}
	if slices.ContainsFunc(want, func(name string) bool { return !slices.Contains(got, name) }) {
		return fmt.Errorf("%s contains %s, but the main nodes are %s", keyMains, strings.Join(got, ", "), strings.Join(want, ", "))
	}
	if len(slices.Compact(addresses)) != len(peers) {
		return fmt.Errorf("%s has two nodes at one address", keyMains)
	}
	if role == api.RoleMain && !slices.Contains(want, name) {
		return fmt.Errorf("%s is not a main node: the main nodes are %s", name, strings.Join(want, ", "))
	}
	return nil
}
