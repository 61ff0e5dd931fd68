package localcloud

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math/bits"
	"net/netip"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/system"
	"github.com/moby/moby/client"
	"github.com/moby/moby/client/pkg/versions"
	"github.com/prometheus/procfs"

	"devctl/internal/base/arch"
	"devctl/internal/base/lists"
	"devctl/internal/image/docker"
)

const (
	// minAPIVersion is the API version of Docker 20.10, the first with a cgroup namespace for each container.
	minAPIVersion = "1.41"
	// minMemory is the memory for the default stack with some reserve, in bytes.
	minMemory = 2 << 30
	// inotifyPerNode is how many inotify instances a node uses: three for systemd, one for D-Bus.
	inotifyPerNode = 4
	// inotifyForContainers is for the containers of a node, which hold one each on cgroup v2. It leaves room for a few services.
	inotifyForContainers = 6
	// inotifyLimit is the file with the kernel's limit per user. All nodes share the limit of root.
	inotifyLimit = "/proc/sys/fs/inotify/max_user_instances"
)

var errSnap = errors.New("the Docker engine is from Snap, which starts no container with no-new-privileges; " +
	"replace it with the package docker.io, or with Docker's own packages")

// PreflightArgs describe the stack to create.
type PreflightArgs struct {
	Stack string
	CIDR  string
	Nodes int // number of nodes
}

// Preflight checks whether a stack can be created here. It changes nothing. Each error says what to do.
func Preflight(ctx context.Context, args PreflightArgs) []error {
	c, err := Connect()
	if err != nil {
		return []error{err}
	}
	defer c.Close()
	return c.preflight(ctx, args)
}

func (c *Cloud) preflight(ctx context.Context, args PreflightArgs) []error {
	if err := c.checkEngine(ctx); err != nil {
		return []error{err}
	}
	info, err := c.info(ctx)
	if err != nil {
		return []error{err}
	}
	problems := engineProblems(info, runtime.GOARCH)
	usable := len(problems) == 0
	prefix, err := netip.ParsePrefix(args.CIDR)
	if err != nil {
		return append(problems, fmt.Errorf("network of stack %q: %w", args.Stack, err))
	}
	taken, err := c.takenPrefixes(ctx, args.Stack)
	if err != nil {
		return append(problems, err)
	}
	if err := overlap(prefix, taken); err != nil {
		problems = append(problems, err)
	}
	if !usable {
		return problems
	}
	if err := c.checkInotify(ctx, args, info); err != nil {
		problems = append(problems, err)
	}
	return problems
}

// engineProblems returns why an engine cannot run nodes whose programs are for a processor type.
func engineProblems(info system.Info, processor string) (problems []error) {
	problem := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	if info.OSType != "linux" {
		problem("the Docker engine runs %s containers: switch it to Linux containers", info.OSType)
	}
	if slices.Contains(info.SecurityOptions, "name=rootless") {
		problem("the Docker engine is rootless, but nodes need root's rights for systemd, podman and their firewall; " +
			"use Docker Engine as root, Docker Desktop or Colima, and select it with `docker context use`")
	}
	if isSnap(info) {
		problem("%w", errSnap)
	}
	if engine := arch.Parse(info.Architecture); engine != "" && engine != processor {
		problem("the Docker engine runs on %s, but this devctl and its programs for nodes are for %s; "+
			"run `make install` again, or use the archive for %[1]s", engine, processor)
	}
	if info.MemTotal < minMemory {
		problem("the Docker engine has %d MiB of memory, but a stack needs %d MiB; give its machine more, "+
			"in Docker Desktop's settings or with `colima start --memory 4`", info.MemTotal>>20, minMemory>>20)
	}
	return problems
}

func isSnap(info system.Info) bool { return strings.HasPrefix(info.DockerRootDir, "/var/snap/") }

// checkInotify checks the limit of the engine's kernel.
func (c *Cloud) checkInotify(ctx context.Context, args PreflightArgs, info system.Info) error {
	others, err := c.nodesOfOthers(ctx, args.Stack)
	if err != nil {
		return err
	}
	kernel, err := c.kernel(ctx, info)
	if err != nil {
		return err
	}
	err = crowded(args.Nodes, others, kernel.Cgroups, kernel.InotifyLimit)
	if err != nil && !kernel.Own {
		return fmt.Errorf("on Docker's machine, %w there, for example after `colima ssh`", err)
	}
	return err
}

// nodesOfOthers counts the running nodes of other stacks on this machine.
func (c *Cloud) nodesOfOthers(ctx context.Context, stack string) (others int, err error) {
	options := client.ContainerListOptions{Filters: docker.Labelled(labelNode)}
	all, err := c.Query(ctx, "list the nodes on this machine", c.API.ContainerList, options)
	return lists.Count(all.Items, func(found container.Summary) bool { return found.Labels[labelStack] != stack }), err
}

// crowded returns an error if the kernel's limit does not allow that many nodes together with those of other stacks.
func crowded(nodes, others int, cgroups, limit string) error {
	needed := (nodes + others) * inotifyPerNode
	if cgroups == "2" {
		needed += (nodes + others) * inotifyForContainers
	}
	allowed, err := strconv.Atoi(strings.TrimSpace(limit))
	if err != nil || needed < allowed { // root also uses a few
		return nil
	}
	otherNodes := ""
	if others > 0 {
		otherNodes = fmt.Sprintf(" and %d of other stacks", others)
	}
	return fmt.Errorf("%d nodes%s need more than %d inotify instances, but this machine allows %d; run `sudo sysctl fs.inotify.max_user_instances=1024`",
		nodes, otherNodes, needed, allowed)
}

// checkEngine checks that Docker responds and is new enough.
func (c *Cloud) checkEngine(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, docker.CallTimeout)
	defer cancel()
	ping, err := c.API.Ping(limited, client.PingOptions{})
	if err != nil {
		err = cmp.Or(c.dialEngine(limited), err)
	}

	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("this user cannot access the Docker engine at %s (%w); run `sudo usermod -aG docker $USER`, then log out and in again",
			c.API.DaemonHost(), err)
	case err != nil:
		advice := docker.StartAdvice()
		if runtime.GOOS == "linux" {
			advice += "; install it with `apt-get install docker.io`"
		}
		return fmt.Errorf("%w at %s (%w); %s; if it runs elsewhere, set DOCKER_HOST", ErrNoEngine, c.API.DaemonHost(), err, advice)
	}
	if versions.LessThan(ping.APIVersion, minAPIVersion) {
		return fmt.Errorf("the Docker engine at %s has API version %s, but devctl needs %s (Docker 20.10) or newer; upgrade it",
			c.API.DaemonHost(), ping.APIVersion, minAPIVersion)
	}
	return nil
}

// dialEngine returns why there is no connection to Docker. Its client drops that cause.
func (c *Cloud) dialEngine(ctx context.Context) error {
	connection, err := c.API.Dialer()(ctx)
	if err != nil {
		return err
	}
	return connection.Close()
}

// claim is an address range in use.
type claim struct {
	prefix netip.Prefix
	by     string // its user, as a readable name
}

// networkClaims lists the address ranges of Docker's networks: the stack's own and all others.
func (c *Cloud) networkClaims(ctx context.Context, stack string) (own, others []claim, err error) {
	networks, err := c.Networks(ctx)
	for _, n := range networks {
		by := fmt.Sprintf("Docker's network %q", n.Name)
		if other := n.Labels[labelStack]; other != "" {
			by = fmt.Sprintf("stack %q", other)
		}
		for _, p := range n.Subnets() {
			if n.Labels[labelStack] == stack {
				own = append(own, claim{p, by})
			} else {
				others = append(others, claim{p, by})
			}
		}
	}
	return own, others, err
}

// takenPrefixes lists the ranges in use by others, from Docker's networks and this machine's routes.
func (c *Cloud) takenPrefixes(ctx context.Context, stack string) ([]claim, error) {
	own, taken, err := c.networkClaims(ctx, stack)
	if err != nil {
		return nil, err
	}
	// Without routes, only Docker's networks are known. This happens on other systems, or if Docker runs in a virtual
	// machine.
	routes, err := routeClaims(procfs.DefaultMountPoint)
	if err != nil {
		return taken, nil
	}
	known := slices.Concat(own, taken)
	for _, route := range routes {
		if !slices.ContainsFunc(known, func(k claim) bool { return k.prefix == route.prefix }) {
			taken = append(taken, route)
		}
	}
	return taken, nil
}

// routeClaims returns the routes in a directory such as /proc. It ignores the default route, and the halves of it with
// which VPNs replace it.
func routeClaims(dir string) ([]claim, error) {
	proc, err := procfs.NewFS(dir)
	if err != nil {
		return nil, err
	}
	routes, err := proc.NetRoute()
	if err != nil {
		return nil, err
	}

	var claims []claim
	for _, route := range routes {
		var destination [4]byte
		binary.NativeEndian.PutUint32(destination[:], route.Destination)
		prefix := netip.PrefixFrom(netip.AddrFrom4(destination), bits.OnesCount32(route.Mask))
		if prefix.Bits() >= 8 {
			claims = append(claims, claim{prefix.Masked(), "the route of this machine's interface " + route.Iface})
		}
	}
	return claims, nil
}

// overlap returns an error if prefix overlaps with a claim. The error names the claim and a free range of the same
// size.
func overlap(prefix netip.Prefix, taken []claim) error {
	for _, t := range taken {
		if !t.prefix.Overlaps(prefix) {
			continue
		}
		advice := "choose another in devctl:network.cidr"
		if free, ok := freePrefix(prefix.Bits(), taken); ok {
			advice = fmt.Sprintf("set devctl:network.cidr to a free one, for example %s", free)
		}
		return fmt.Errorf("the network %s overlaps %s of %s: %s", prefix.Masked(), t.prefix, t.by, advice)
	}
	return nil
}

// freePrefix finds a free range in 198.18.0.0/16. RFC 2544 reserves these addresses, so real networks do not use them.
func freePrefix(bits int, taken []claim) (netip.Prefix, bool) {
	pool := netip.MustParsePrefix("198.18.0.0/16")
	if bits < pool.Bits() || bits > 32 {
		return netip.Prefix{}, false
	}
	start := binary.BigEndian.Uint32(pool.Addr().AsSlice())
	for i := uint32(0); i < 1<<(bits-pool.Bits()); i++ {
		var address [4]byte
		binary.BigEndian.PutUint32(address[:], start+i<<(32-bits))
		candidate := netip.PrefixFrom(netip.AddrFrom4(address), bits)
		if !slices.ContainsFunc(taken, func(t claim) bool { return t.prefix.Overlaps(candidate) }) {
			return candidate, true
		}
	}
	return netip.Prefix{}, false
}
