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
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"

	"devctl/api"
	"devctl/internal/base/backoff"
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
	options := volume.ListOptions{Filters: docker.Labelled(stackLabel(stack))}
	disks, err := docker.Query(ctx, c.Engine, "list the volumes of stack "+stack, c.API.VolumeList, options)
	if err != nil || !slices.ContainsFunc(disks.Volumes, func(v *volume.Volume) bool {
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
	options := network.ListOptions{Filters: docker.Labelled(stackLabel(stack))}
	networks, err := docker.Query(ctx, c.Engine, "look for the network of stack "+stack, c.API.NetworkList, options)
	if err != nil {
		return "", err
	}
	for _, n := range networks {
		for _, p := range subnets(n) {
			return p.String(), nil
		}
	}
	return "", nil
}

func (c *Cloud) createNetwork(ctx context.Context, stack string, prefix netip.Prefix) error {
	name := NetworkName(stack)
	err := c.Call(ctx, fmt.Sprintf("create network %q", name), func(ctx context.Context) error {
		_, err := c.API.NetworkCreate(ctx, name, network.CreateOptions{
			Driver: "bridge",
			IPAM: &network.IPAM{Config: []network.IPAMConfig{{
				Subnet:  prefix.Masked().String(),
				Gateway: prefix.Masked().Addr().Next().String(),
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
	return c.Call(ctx, fmt.Sprintf("remove network %q", NetworkName(stack)), func(ctx context.Context) error {
		networks, err := c.API.NetworkList(ctx, network.ListOptions{Filters: docker.Labelled(stackLabel(stack))})
		if err != nil {
			return err
		}
		for _, n := range networks {
			err := c.API.NetworkRemove(ctx, n.ID)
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
	details, inspectErr := c.API.NetworkInspect(ctx, id, network.InspectOptions{})
	if inspectErr != nil {
		return errors.Join(err, inspectErr)
	}
	for _, other := range details.Containers { // not a machine: all machines are gone
		return fmt.Errorf("%w; container %[2]q uses it; run `docker network disconnect -f %[3]s %[2]s`, then `devctl destroy -s %[4]s` again",
			err, other.Name, details.Name, stack)
	}
	return fmt.Errorf("%w; no container uses it, but Docker before 28.1 can miscount them; restart Docker, then run `devctl destroy -s %s` again",
		err, stack)
}

func subnets(n network.Summary) []netip.Prefix {
	var all []netip.Prefix
	for _, config := range n.IPAM.Config {
		if p, err := netip.ParsePrefix(config.Subnet); err == nil && p.Addr().Is4() {
			all = append(all, p.Masked())
		}
	}
	return all
}

// stackNetworks returns the networks of all stacks, by stack.
func (c *Cloud) stackNetworks(ctx context.Context) (map[string]netip.Prefix, error) {
	all := map[string]netip.Prefix{}
	options := network.ListOptions{Filters: docker.Labelled(labelStack)}
	networks, err := docker.Query(ctx, c.Engine, "list the networks of stacks", c.API.NetworkList, options)
	for _, n := range networks {
		for _, prefix := range subnets(n) {
			all[n.Labels[labelStack]] = prefix
		}
	}
	return all, err
}
