package mesh

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/child"
	"devctl/internal/network/netstate"
	"devctl/units"
)

// Files in the folder of a container.
const (
	hostsFile  = "hosts"
	resolvFile = "resolv.conf"
	stateFile  = "container.json"
)

// request is what the hook knows about a new container.
type request struct {
	Name       string
	Hostname   string
	Namespace  string // the file of its network; podman removes it with the container
	ResolvConf string // the file with podman's choice of name servers; podman 5 fills it after the hook
	// DefaultDNS means that the service names no name servers, and has no egress of its own that could forbid them.
	DefaultDNS bool
}

// container is a container on this node.
type container struct {
	request
	Bridge  netip.Addr // from podman
	Address netip.Addr // of the instance; zero for tasks and single commands
	// Service is nil until the map knows the container. It stays when the container leaves the map.
	Service *Service
	Written string // its resolv.conf, before its own programs changed that

	Remembered bool            // the next two are known
	Firewall   string          // the rules that its unit has loaded
	Podman     []netstate.Rule // the rules that podman has created for it
}

func (r request) folder(dir string) string { return filepath.Join(dir, filepath.Base(r.Namespace)) }

func (c container) gone() bool {
	_, err := os.Stat(c.Namespace)
	return errors.Is(err, os.ErrNotExist)
}

// find returns the service of a container on a node, and its address. The service is nil if the map does not know the container.
func (m Map) find(node netip.Addr, name string) (_ *Service, address netip.Addr) {
	unit, task, own := units.OfContainer(name)
	for n, s := range m.Services {
		if at := slices.IndexFunc(s.Instances, func(i Instance) bool { return i.Unit == unit && i.Node == node }); at >= 0 {
			if own {
				address = s.Instances[at].Address
			}
			return &m.Services[n], address
		}
	}
	return m.Service(task), address
}

// AddressOf returns the address of an instance on this node. It is zero if the node's map does not have the instance.
func AddressOf(node, unit string) netip.Addr {
	text, _ := os.ReadFile(MapFile)
	m, _ := Parse(string(text))
	own, _ := netip.ParseAddr(node)
	_, address := m.find(own, strings.TrimSuffix(unit, ".service"))
	return address
}

// routeLocalnet is the setting of a container's link that resolverRules need.
const routeLocalnet = "ipv4/conf/eth0/route_localnet"

// prepare finds the address that podman has chosen, and leads the container's queries to its node.
func (c *container) prepare(ctx context.Context) error {
	return inNamespace(c.Namespace, func() error {
		all, err := net.InterfaceAddrs()
		for _, a := range all {
			if p, _ := netip.ParsePrefix(a.String()); netip.MustParsePrefix(units.BridgeNetwork).Contains(p.Addr()) {
				c.Bridge = p.Addr()
			}
		}
		if !c.Bridge.IsValid() {
			return errors.Join(errors.New("it has no address in "+units.BridgeNetwork), err)
		}
		// Sockets keep the mark that a proxy gives to streams. On a kernel that cannot do so, a stop waits for them.
		_ = sysctl("ipv4/tcp_reflect_tos", "1")

		// After a redirect, the container would send past the node's rules, which does not work on a closed bridge.
		return errors.Join(child.Feed(ctx, fill(resolverRules), "nft", "-f", "-"), sysctl(routeLocalnet, "1"),
			sysctl("ipv4/conf/all/accept_redirects", "0"), sysctl("ipv4/conf/eth0/accept_redirects", "0"))
	})
}

// setAddress gives the container the address of its instance.
func (c *container) setAddress(ctx context.Context, address netip.Addr, mtu int) error {
	return inNamespace(c.Namespace, func() error {
		commands := fmt.Sprintf("address replace %s/32 dev eth0\nroute replace %s via %s src %[1]s mtu %[4]d\n", address, units.InstanceNetwork, units.Gateway, mtu)
		if err := child.Feed(ctx, commands, "ip", "-batch", "-"); err != nil {
			return err
		}
		c.Address = address // few programs need the next step, and some kernels cannot do it
		return child.Feed(ctx, fmt.Sprintf(ownAddressRules, c.Bridge, address), "nft", "-f", "-")
	})
}

// save writes the container's files, and what the next process needs to know about it.
func (c *container) save(dir, hosts string) error {
	folder := c.folder(dir)
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	if text := c.resolvConf(readResolvConf("/etc/resolv.conf").Search); text != c.Written {
		if err := overwrite(filepath.Join(folder, resolvFile), text); err != nil {
			return err
		}
		c.Written = text
	}
	state, _ := json.Marshal(c) // it is plain data
	return errors.Join(overwrite(filepath.Join(folder, hostsFile), hosts), atomicfile.Write(filepath.Join(folder, stateFile), state, 0o600))
}

// overwrite changes a file that a container has mounted. Readers never find it empty.
func overwrite(path, text string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Truncate(int64(len(text))), file.Close())
}

func sysctl(name, value string) error { return os.WriteFile("/proc/sys/net/"+name, []byte(value), 0) }
