// Package scheduler chooses a node, an address and ports for each instance. The services from Compose files and the servers on
// request are scheduled together, because they share the nodes' memory. It is pure.
package scheduler

import (
	"cmp"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// Instance is one container of a service.
type Instance struct {
	Service api.Service
	Number  int // from 1
	Node    api.Identity
	Reach   api.Instance
	Server  *Server // set if it is a copy of one
	// Unchecked is set if the container that runs now has no ready ports. It may be about to get them.
	Unchecked bool
	Assigned  bool // some version of it has an assignment
}

// Name returns its host name.
func (i Instance) Name() string { return fmt.Sprintf("%s-%d", i.Service.Name, i.Number) }

// Unit returns the name of its unit.
func (i Instance) Unit() string { return units.InstanceName(i.Service, i.Number) }

// Assignment returns what the instance's node runs.
func (i Instance) Assignment(unit units.Unit, files []api.File) api.Assignment {
	check := i.Service.Check
	if check != nil {
		onNode := *check
		onNode.Port = i.Reach.Ports[check.Port]
		check = &onNode
	}
	needs := units.ServicesProxyName
	if i.Service.Disk != "" {
		needs = units.DiskName(i.Service.Disk)
	}
	i.Reach.SecretTexts = append([]string(nil), i.Service.SecretTexts...)
	return api.Assignment{
		Node: i.Node.Name, Unit: unit.Name, Text: unit.Text, Files: files,
		Dirs:  []api.File{{Path: path.Join(api.ServicesDir, unit.Name), Mode: 0o700}}, // containers may need files that everybody can read
		Needs: needs, After: i.Service.DependsOn, Service: i.Service.Name, Instance: &i.Reach, Check: check, Metrics: i.Service.Metrics,
	}
}

// Address returns where a copy of a server listens.
func (i Instance) Address() netip.AddrPort {
	node, _ := netip.ParseAddr(i.Node.Address) // the deployment was checked
	return netip.AddrPortFrom(node, uint16(i.Reach.Ports[i.Service.Ports[0].Target]))
}

// Reserved returns how much memory an instance may need for its data, in bytes.
func (i Instance) Reserved() int64 {
	if i.Server != nil {
		return i.Server.Memory
	}
	return i.Service.Memory
}

// NodesFor returns the nodes that can run a service from a Compose file.
func NodesFor(d api.Target, s api.Service) []api.Identity {
	if len(s.Stored()) == 0 {
		return d.ServiceWorkers()
	}

	nodes := d.Regular(d.VolumeNodes())
	if writer := d.Writer(s); kind.HasNode(nodes, writer) {
		return slices.DeleteFunc(nodes, func(n api.Identity) bool { return n.Name != writer })
	}
	return nodes
}

// setDisk sets the disk without which an instance does not start. A server whose data is on a lost disk waits for that.
func (i *Instance) setDisk(d api.Target) {
	own := d.Disks[i.Node.Name].ID
	i.Service.Disk = own
	for _, v := range i.Service.Volumes {
		if _, disk := api.SplitLocation(d.Volumes[v.Name]); disk != "" && disk != own {
			i.Service.Disk = disk
		}
	}
	i.Reach.Disk = i.Service.Disk
}

// HostsFile is the /etc/hosts of all instances. The proxies' assignments contain it.
var HostsFile = path.Join(api.ServicesDir, units.ServicesProxyName, units.HostsFile)

// announced returns the address of each service in the hosts files of the proxies.
func announced(current []api.Assignment) map[string]string {
	out := map[string]string{}
	for _, text := range Versions(current, HostsFile) {
		for line := range strings.Lines(text) {
			if words := strings.Fields(line); len(words) > 1 && words[0] != "127.0.0.1" {
				out[words[1]] = words[0]
			}
		}
	}
	return out
}

// Versions returns the different contents that a file has in the assignments.
func Versions(current []api.Assignment, file string) (out []string) {
	seen := map[string]bool{}
	for _, a := range current {
		for _, f := range a.Files {
			if f.Path != file {
				continue
			}
			if key := cmp.Or(a.Shared[file], f.Content); !seen[key] {
				out, seen[key] = append(out, f.Content), true
			}
		}
	}
	return out
}
