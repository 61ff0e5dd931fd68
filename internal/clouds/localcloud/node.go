package localcloud

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"

	"devctl/api"
	"devctl/ignition"
	"devctl/images"
	"devctl/internal/base/backoff"
	"devctl/internal/base/systemctl"
	"devctl/internal/base/version"
	"devctl/internal/image/docker"
	"devctl/units"
)

const (
	// machineConfig is the path of the Ignition config in the node image.
	machineConfig = "/var/lib/ignition/config.ign"
	// bootTimeout is how long a node has until its units are active. The first main nodes wait for each other, and all
	// others wait for them.
	bootTimeout = 3 * time.Minute
	// stopGrace is how long a working node has to shut down before it is replaced.
	stopGrace = 20 * time.Second
	// workerGrace is the same for a worker, whose services say themselves how long they may take.
	workerGrace = 5 * time.Minute
	// dockerGrace is what a worker gets from `docker stop`, and when Docker ends. A database has a minute by default.
	dockerGrace = 90 * time.Second
	// restartPolicy is for the supervisor and for nodes that were ready. "unless-stopped" is not enough: after a crash,
	// Docker 20.10 first stops the containers that still run, and then does not start them again.
	restartPolicy = container.RestartPolicyAlways
)

// Node is an existing machine.
type Node struct {
	Name        string
	ID          string // of the container
	Fingerprint string // of its configuration
	Version     string // of the devctl that created it; "" for 0.1
	Running     bool
	Paused      bool // by `docker pause`
	Parked      bool // by `devctl stack stop`
	Moving      bool // its move to a new container was interrupted, so it does not count as running
	// Ready is set if the node was ready once, and nobody has begun to remove it. Docker only restarts such nodes
	// automatically.
	Ready bool
}

// Nodes lists the machines of a role, sorted by name. With an empty role it lists all machines of the stack.
func (c *Cloud) Nodes(ctx context.Context, stack string, role api.Role) ([]Node, error) {
	var nodes []Node
	err := c.Call(ctx, "list the nodes of stack "+stack, func(ctx context.Context) error {
		machines := ofRole(stack, role)
		machines.Add("label", labelNode)
		found, err := c.API.ContainerList(ctx, client.ContainerListOptions{All: true, Filters: machines})
		if err != nil {
			return err
		}

		for _, f := range found.Items {
			details, err := c.InspectContainer(ctx, f.ID)
			if errdefs.IsNotFound(err) {
				continue
			} else if err != nil {
				return err
			}

			removed := details.State.Status == container.StateRemoving || details.State.Status == container.StateDead
			moving := strings.HasSuffix(details.Name, movingSuffix)
			nodes = append(nodes, Node{
				Name:        f.Labels[labelNode],
				ID:          f.ID,
				Fingerprint: f.Labels[labelConfig],
				Version:     f.Labels[labelVersion],
				Running:     details.State.Running && !details.State.Paused && !details.State.Restarting && !moving,
				Moving:      moving,
				Parked:      details.HostConfig.RestartPolicy.Name == parkedPolicy,
				Paused:      details.State.Paused,
				Ready:       !details.HostConfig.RestartPolicy.IsNone() && !removed,
			})
		}
		return nil
	})

	slices.SortStableFunc(nodes, func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
	return nodes, err
}

// nodeHostConfig allows systemd and podman to run in a container. --privileged would work too, but not if Docker itself
// lacks a capability.
func (c *Cloud) nodeHostConfig() *container.HostConfig {
	return &container.HostConfig{
		CapAdd:  []string{"ALL"},
		CapDrop: c.Dropped,
		// podman mounts file systems and creates namespaces. Docker's profiles and SELinux forbid both.
		SecurityOpt: []string{"seccomp=unconfined", "apparmor=unconfined", "label=disable"},
		// systemd and keepalived write to /proc/sys, and podman hides parts of /proc itself.
		MaskedPaths:   []string{},
		ReadonlyPaths: []string{},
		CgroupnsMode:  container.CgroupnsModePrivate,
		Tmpfs:         map[string]string{"/run": "", "/tmp": ""},
		LogConfig:     container.LogConfig{Type: "json-file", Config: map[string]string{"max-size": "1m", "max-file": "2"}},
	}
}

// dataDirs are the folders of a machine that are on volumes. podman cannot use the container's overlay for its storage,
// and the data of services should not be there either.
var dataDirs = []string{"/var/lib/containers", "/var/lib/devctl"}

// loopDevices allows /dev/loop-control and its devices. The file systems of etcd and of the monitoring need them.
var loopDevices = []string{"c 10:237 rwm", "b 7:* rwm"}

// createNode creates the container of a machine and adds its Ignition config. It does not start it. disks are the
// volumes of dataDirs, or nil for new ones. After an error it leaves nothing behind.
func (c *Cloud) createNode(ctx context.Context, g Group, node api.Identity, etcd string, disks []mount.Mount) (id string, err error) {
	config, err := ignition.Machine([]byte(g.Config), []byte(g.Secrets), node, etcd)
	if err != nil {
		return "", fmt.Errorf("create the Ignition config of %s: %w", node.Name, err)
	}

	labels := map[string]string{labelStack: node.Stack, labelRole: string(node.Role)}
	host := c.nodeHostConfig()
	host.NetworkMode = container.NetworkMode(g.Network)
	if disks == nil {
		for _, dir := range dataDirs { // without a name, Docker deletes them with the container
			disks = append(disks, mount.Mount{Type: mount.TypeVolume, Target: dir, VolumeOptions: &mount.VolumeOptions{Labels: labels}})
		}
	}
	host.Mounts = append(disks, mount.Mount{Type: mount.TypeVolume, Source: g.Store, Target: artifactsDir, ReadOnly: true})
	if node.Role == api.RoleMain {
		host.Mounts = append(host.Mounts, snapshotMount(node.Stack, false), socketMount(node.Stack, true))
		data, err := c.etcdMounts(ctx, g, node)
		if err != nil {
			return "", err
		}
		host.Mounts = append(host.Mounts, data...)
	}
	if node.Has(api.RoleWorker) {
		host.Mounts = append(host.Mounts, servicesMount(node.Stack, true), volumesMount(node))
		host.DeviceCgroupRules = loopDevices
	}

	grace := stopGrace
	if node.Has(api.RoleWorker) {
		grace = dockerGrace
	}
	machine := &container.Config{
		Image:       g.Image,
		Hostname:    node.Name,
		Tty:         true,                      // systemd logs its progress to it
		StopTimeout: new(int(grace.Seconds())), // also for `docker stop`, and when Docker ends
		Labels: map[string]string{
			labelStack: node.Stack, labelRole: string(node.Role), labelNode: node.Name, labelZone: node.Zone,
			labelConfig: g.Fingerprint(node), labelVersion: version.Version,
		},
	}
	address, err := netip.ParseAddr(node.Address)
	if err != nil {
		return "", fmt.Errorf("read the address of %s: %w", node.Name, err)
	}
	attachment := &network.NetworkingConfig{EndpointsConfig: map[string]*network.EndpointSettings{
		g.Network: {IPAMConfig: &network.EndpointIPAMConfig{IPv4Address: address}},
	}}

	err = c.Call(ctx, "create node "+node.Name, func(ctx context.Context) error {
		id, err = c.createMachine(ctx, machine, host, attachment, containerName(node))
		return err
	})
	if err != nil {
		return "", err
	}

	err = c.Call(ctx, "copy the Ignition config to node "+node.Name, func(ctx context.Context) error {
		packed, err := docker.Pack([]images.File{{Name: strings.TrimPrefix(machineConfig, "/"), Mode: 0o600, Data: config}})
		if err != nil {
			return err
		}
		return c.CopyInto(ctx, id, "/", packed)
	})
	if err != nil {
		if removeErr := c.removeContainer(context.WithoutCancel(ctx), id); removeErr != nil {
			err = fmt.Errorf("%w (and %w)", err, removeErr)
		}
		return "", err
	}
	return id, nil
}

func (c *Cloud) startNode(ctx context.Context, name, id string) error {
	joining.Lock()
	defer joining.Unlock()
	action := "start node " + name
	if ctx.Err() != nil {
		return c.Explain(ctx, action, ctx.Err())
	}
	// Docker continues a start that was abandoned, and the next command may already remove other machines.
	return c.Call(context.WithoutCancel(ctx), action, func(ctx context.Context) error {
		details, err := c.InspectContainer(ctx, id)
		if err != nil {
			return err
		}
		if details.State.Paused {
			_, err := c.API.ContainerUnpause(ctx, id, client.ContainerUnpauseOptions{})
			return err
		}
		return c.StartContainer(ctx, id)
	})
}

// movingSuffix ends the name of a container that rehouse has begun to replace.
const movingSuffix = "-moving"

// rehouse moves the disks of a machine to a new container and removes the old one. Docker can lose track of a container
// while it shuts down. Then it can never start this container again, but the data is still there.
//
// It can be interrupted anywhere: until the new container is complete, the old one is the node.
func (c *Cloud) rehouse(ctx context.Context, g Group, node api.Identity, old string) (id string, err error) {
	name := containerName(node)
	var disks []mount.Mount
	err = c.Call(ctx, "move node "+node.Name+" to a new container", func(ctx context.Context) error {
		details, err := c.InspectContainer(ctx, old)
		if err != nil {
			return err
		}
		for _, m := range details.Mounts {
			if slices.Contains(dataDirs, m.Destination) {
				disks = append(disks, mount.Mount{Type: mount.TypeVolume, Source: m.Name, Target: m.Destination})
			}
		}
		if len(disks) != len(dataDirs) {
			return fmt.Errorf("its disks are missing: it has %v", details.Mounts)
		}

		if details.State.Running { // a start that failed while Docker shut down can leave a process without files and network
			if err := c.KillContainer(ctx, old); err != nil && !errdefs.IsConflict(err) {
				return err
			}
		}

		if strings.TrimPrefix(details.Name, "/") == name {
			return c.RenameContainer(ctx, old, name+movingSuffix)
		}
		// An interrupted run has renamed it, and may have left an incomplete container.
		_, err = c.API.ContainerRemove(ctx, name, client.ContainerRemoveOptions{})
		return docker.IgnoreNotFound(err)
	})
	if err != nil {
		return "", err
	}

	etcd := ""
	if g.Role == api.RoleMain {
		etcd = ignition.EtcdJoin
	}
	if id, err = c.createNode(ctx, g, node, etcd, disks); err != nil {
		return "", err
	}
	if err := c.keepRunning(ctx, node.Name, id); err != nil {
		return "", err
	}
	return id, c.removeContainer(ctx, old) // keeps volumes that another container uses
}

// waitReady waits until the node has booted and its units are active. Then it enables Docker's automatic restart. It
// calls settled when the processor-heavy part of the boot is over and the node mostly waits for others.
func (c *Cloud) waitReady(ctx context.Context, name, id string, units []string, settled func()) error {
	waiting, cancel := context.WithTimeout(ctx, bootTimeout)
	defer cancel()
	boot, err := c.waitBooted(waiting, id, settled)
	if err == nil && !boot.started(units) {
		err = c.waitUnits(waiting, id, units)
	}
	if errors.Is(err, context.DeadlineExceeded) && waiting.Err() != nil {
		err = fmt.Errorf("it was not ready within %s", bootTimeout) // not an error of Docker
	}
	if err != nil {
		return c.bootError(ctx, name, id, err)
	}
	return c.keepRunning(ctx, name, id)
}

// keepRunning enables Docker's automatic restart, which marks the node as ready.
func (c *Cloud) keepRunning(ctx context.Context, name, id string) error {
	return c.Call(ctx, "keep node "+name+" running", func(ctx context.Context) error {
		return c.SetRestartPolicy(ctx, id, restartPolicy)
	})
}

// waitBooted reads the console until systemd has reached its target. Before that, no command may run in the container.
// On cgroup v2, a process outside systemd's own cgroups would stop systemd from creating them.
func (c *Cloud) waitBooted(ctx context.Context, id string, settled func()) (boot, error) {
	details, err := c.InspectContainer(ctx, id)
	if err != nil {
		return boot{}, err
	}
	console, err := c.API.ContainerLogs(ctx, id, client.ContainerLogsOptions{
		ShowStdout: true, ShowStderr: true, Follow: true, Since: details.State.StartedAt,
	})
	if err != nil {
		return boot{}, err
	}
	defer console.Close()

	var seen boot
	lines := bufio.NewScanner(console)
	for lines.Scan() {
		seen.read(lines.Text())
		switch {
		case seen.gaveUp:
			return seen, errors.New("its first boot failed")
		case seen.reached("multi-user.target"):
			return seen, nil
		case seen.reached("basic.target"):
			settled()
		}
	}
	if err := errors.Join(ctx.Err(), lines.Err()); err != nil {
		return seen, err
	}

	// The console ends when the machine or Docker stops.
	if details, err = c.InspectContainer(ctx, id); err != nil {
		return seen, err
	}
	if details.State.Running {
		return seen, fmt.Errorf("its console closed: %w", io.ErrUnexpectedEOF)
	}
	return seen, errors.New("it stopped during boot")
}

// waitUnits waits until systemd has no more jobs and all units are active.
func (c *Cloud) waitUnits(ctx context.Context, id string, units []string) error {
	if _, _, err := c.run(ctx, id, "systemctl", "is-system-running", "--wait"); err != nil {
		return err
	}
	for delay := 50 * time.Millisecond; ; delay = min(2*delay, time.Second) {
		states, _, err := c.run(ctx, id, append([]string{"systemctl", "show", systemctl.States}, units...)...)
		if err != nil {
			return err
		}
		failed, _, err := c.run(ctx, id, "systemctl", "list-units", "--state=failed", "--plain", "--no-legend")
		if err != nil {
			return err
		}
		if name, _, found := strings.Cut(strings.TrimSpace(failed), " "); found {
			return &unitError{unit: name, state: "failed"}
		}
		unit, state := firstInactive(states)
		if unit == "" {
			return nil
		}
		if state == "failed" {
			return &unitError{unit: unit, state: state}
		}
		if backoff.Sleep(ctx, delay) != nil {
			return &unitError{unit: unit, state: state}
		}
	}
}

// unitError means that a unit is not active.
type unitError struct{ unit, state string }

func (e *unitError) Error() string {
	return fmt.Sprintf("its unit %s is %s", e.unit, e.state)
}

// firstInactive reads the output of `systemctl show` and returns an inactive unit. devctl's own units restart until
// they work, but a restart of the check of the snippets means that it has failed.
func firstInactive(shown string) (unit, state string) {
	for _, u := range systemctl.ParseShow(shown) {
		switch {
		case u.ActiveState == "active":
		case u.ID == units.SnippetsName && (u.Restarts > 0 || u.SubState == "auto-restart"):
			return u.ID, "failed"
		default:
			return u.ID, u.ActiveState
		}
	}
	return "", ""
}

// bootError explains why a node did not become ready, with its last log lines. The node is kept, so that you can
// inspect it.
func (c *Cloud) bootError(ctx context.Context, name, id string, cause error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("boot node %s: %w", name, ctx.Err())
	}
	if docker.Silent(cause) {
		return c.Explain(ctx, "boot node "+name, cause)
	}
	evidence := c.lastLogLines(ctx, id, 15)
	if unit, ok := cause.(*unitError); ok {
		limited, cancel := context.WithTimeout(ctx, docker.CallTimeout)
		defer cancel()
		// The last messages of a unit may not be in the journal yet.
		_, _, _ = c.run(limited, id, "journalctl", "--sync")
		journal, _, err := c.run(limited, id, "journalctl", "--no-pager", "--output=cat", "--lines=15", "--unit="+unit.unit)
		if err == nil && strings.TrimSpace(journal) != "" {
			evidence = docker.LastLines(journal, 15)
		}
	}
	return c.Explain(ctx, "boot node "+name, fmt.Errorf("%w; last output:\n%s", cause, evidence))
}

// lastLogLines returns the last n lines of a container's console, or "" after an error.
func (c *Cloud) lastLogLines(ctx context.Context, id string, n int) string {
	limited, cancel := context.WithTimeout(ctx, docker.CallTimeout)
	defer cancel()
	console, err := c.API.ContainerLogs(limited, id, client.ContainerLogsOptions{ShowStdout: true, ShowStderr: true, Tail: fmt.Sprint(n)})
	if err != nil {
		return ""
	}
	defer console.Close()
	text, err := io.ReadAll(console)
	if err != nil {
		return ""
	}
	// Without a terminal, Docker puts a header before each line.
	var plain strings.Builder
	if size, err := stdcopy.StdCopy(&plain, &plain, bytes.NewReader(text)); err == nil && size > 0 {
		return docker.LastLines(plain.String(), n)
	}
	return docker.LastLines(string(text), n)
}

// stopNode shuts a machine down cleanly, so that its services can finish.
func (c *Cloud) stopNode(ctx context.Context, node api.Identity, id string) error {
	grace := stopGrace
	if node.Has(api.RoleWorker) {
		grace = workerGrace
	}
	limited, cancel := context.WithTimeout(ctx, grace+docker.CallTimeout)
	defer cancel()
	_, err := c.API.ContainerStop(limited, id, client.ContainerStopOptions{Timeout: new(int(grace.Seconds()))})
	return c.Explain(ctx, "stop node "+node.Name, docker.IgnoreNotFound(err))
}

// removeContainer removes a container with its anonymous volumes, whatever its state.
func (c *Cloud) removeContainer(ctx context.Context, id string) error {
	joining.Lock()
	defer joining.Unlock()
	return c.RemoveContainer(ctx, id)
}

// displayName returns the readable name of a container.
func displayName(c container.Summary) string {
	if len(c.Names) == 0 {
		return c.ID
	}
	return strings.TrimPrefix(c.Names[0], "/")
}
