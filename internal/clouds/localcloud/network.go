package localcloud

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/api/types/volume"
	"github.com/moby/moby/client"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/image/docker"
)

// NetworkName returns the name of a stack's network.
func NetworkName(stack string) string { return api.ResourceName(stack) }

// CheckNew returns an error if the stack already has machines on a network with these addresses. Call it before you
// create the network. Machines are only created when the state contains the network, so these belong to another state.
func (c *Cloud) CheckNew(ctx context.Context, stack, cidr string) error {
	found, err := c.FindNetwork(ctx, stack)
	if err == nil && found == "" && c.EtcdData == nil { // a snapshot knows where the volumes are
		return c.checkNoDisks(ctx, stack)
	}
	if err != nil || found != cidr {
		return err // a network with other addresses is about to be replaced
	}
	nodes, err := c.Nodes(ctx, stack, "")
	if err != nil || len(nodes) == 0 {
		return err
	}
	return fmt.Errorf("stack %[1]q already runs on this Docker engine, and its state is somewhere else; "+
		"if another user or another DEVCTL_HOME owns it, use another name for this stack; if its state is lost, `devctl destroy -s %[1]s --no-backup` removes it with its data", stack)
}

// checkNoDisks returns an error if the disks of a stack have outlived its machines, as after `docker system prune` of a stopped stack.
// New machines would delete them, or not know which one has the volume of a service.
func (c *Cloud) checkNoDisks(ctx context.Context, stack string) error {
	disks, err := c.Volumes(ctx, "list the volumes of stack "+stack, ofRole(stack, ""))
	if err != nil || !slices.ContainsFunc(disks, func(v volume.Volume) bool {
		return v.Labels[labelRole] != "" || strings.HasPrefix(v.Name, api.ResourceName(stack, "volumes"))
	}) {
		return err
	}
	return fmt.Errorf("the machines of stack %[1]q are gone, and new ones cannot use its disks: `docker volume ls -f label=%[2]s` lists them; "+
		"copy what you need, then `devctl destroy -s %[1]s --no-backup` removes them and keeps the backups", stack, stackLabel(stack))
}

// EnsureNetwork makes sure that the stack has its network: a bridge with the addresses of cidr, and its first address
// as the gateway. Several processes may call it at the same time.
func (c *Cloud) EnsureNetwork(ctx context.Context, stack, cidr string) error {
	prefix, err := netip.ParsePrefix(cidr)
	if err != nil {
		return fmt.Errorf("network of stack %q: %w", stack, err)
	}
	limited, cancel := context.WithTimeout(ctx, docker.CallTimeout)
	defer cancel()
	for {
		found, err := c.FindNetwork(limited, stack)
		if err != nil {
			return err
		}
		if found == prefix.Masked().String() {
			return nil
		}
		if found != "" {
			return fmt.Errorf("stack %q already has a network, with addresses %s instead of %s; "+
				"if another project owns it, use another name for this stack; otherwise run `devctl destroy -s %s` first", stack, found, cidr, stack)
		}
		err = c.createNetwork(limited, stack, prefix)
		// Docker refuses a second network with the same addresses. If no other network has them, another process is
		// creating ours, and it will appear in a moment.
		if !errdefs.IsPermissionDenied(err) && !errdefs.IsConflict(err) {
			return err
		}
		if backoff.Sleep(limited, 50*time.Millisecond) != nil {
			return err
		}
	}
}

// FindNetwork returns the CIDR of the stack's network, or "" if it has none.
func (c *Cloud) FindNetwork(ctx context.Context, stack string) (cidr string, err error) {
	networks, err := c.networksOf(ctx, stack)
	if err != nil {
		return "", err
	}
	for _, n := range networks {
		for _, p := range n.Subnets() {
			return p.String(), nil
		}
	}
	return "", nil
}

func (c *Cloud) networksOf(ctx context.Context, stack string) ([]docker.Network, error) {
	all, err := c.Networks(ctx)
	return lists.Filter(all, func(n docker.Network) bool { return n.Labels[labelStack] == stack }), err
}

func (c *Cloud) createNetwork(ctx context.Context, stack string, prefix netip.Prefix) error {
	name := NetworkName(stack)
	err := c.Call(ctx, fmt.Sprintf("create network %q", name), func(ctx context.Context) error {
		_, err := c.API.NetworkCreate(ctx, name, client.NetworkCreateOptions{
			Driver: "bridge",
			IPAM: &network.IPAM{Config: []network.IPAMConfig{{
				Subnet:  prefix.Masked(),
				Gateway: prefix.Masked().Addr().Next(),
			}}},
			Labels: map[string]string{labelStack: stack},
		})
		return err
	})
	if err == nil {
		return nil
	}
	// Docker only says that addresses overlap. Also name the other network.
	_, others, listErr := c.networkClaims(ctx, stack)
	if listErr != nil {
		return errors.Join(err, listErr)
	}
	if conflict := overlap(prefix, others); conflict != nil {
		return conflict
	}
	return err
}

// RemoveNetwork removes the stack's network and all machines that still use it. A killed run may have created machines
// that are not in the state, and Docker does not delete a network in use. It does nothing if there is no network.
func (c *Cloud) RemoveNetwork(ctx context.Context, stack string) error {
	if err := errors.Join(c.leaveRouter(ctx, stack), c.removeProxies(ctx, roleGateway, stack, "")); err != nil {
		return err
	}
	if err := c.RemoveGroup(ctx, stack, "", func(string) {}); err != nil {
		return err
	}

	networks, err := c.networksOf(ctx, stack)
	if err != nil {
		return err
	}
	return c.Call(ctx, fmt.Sprintf("remove network %q", NetworkName(stack)), func(ctx context.Context) error {
		for _, n := range networks {
			_, err := c.API.NetworkRemove(ctx, n.ID, client.NetworkRemoveOptions{})
			if err != nil && !errdefs.IsNotFound(err) {
				return c.explainInUse(ctx, stack, n.ID, err)
			}
		}
		return nil
	})
}

// explainInUse adds to the error of a network's removal who still uses the network, and what to do.
func (c *Cloud) explainInUse(ctx context.Context, stack, id string, err error) error {
	if !strings.Contains(err.Error(), "active endpoints") {
		return err
	}
	details, inspectErr := c.API.NetworkInspect(ctx, id, client.NetworkInspectOptions{})
	if inspectErr != nil {
		return errors.Join(err, inspectErr)
	}
	for _, other := range details.Network.Containers { // not a machine: all machines are gone
		return fmt.Errorf("%w; container %[2]q uses it; run `docker network disconnect -f %[3]s %[2]s`, then `devctl destroy -s %[4]s` again",
			err, other.Name, details.Network.Name, stack)
	}
	return fmt.Errorf("%w; no container uses it, but Docker before 28.1 can miscount them; restart Docker, then run `devctl destroy -s %s` again",
		err, stack)
}

// stackNetworks returns the networks of all stacks, by stack.
func (c *Cloud) stackNetworks(ctx context.Context) (map[string]netip.Prefix, error) {
	all := map[string]netip.Prefix{}
	networks, err := c.Networks(ctx)
	for _, n := range networks {
		if stack := n.Labels[labelStack]; stack != "" && len(n.Subnets()) > 0 {
			all[stack] = n.Subnets()[0]
		}
	}
	return all, err
}
