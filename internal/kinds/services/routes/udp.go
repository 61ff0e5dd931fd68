package routes

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/signal"
	"slices"
	"syscall"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/proxy/relay"
	"devctl/units"
)

// relays returns the units that lead UDP ports to the instances, if a service has such a port.
func relays(d api.Target, all []scheduler.Instance) (out []kind.Unit) {
	routes := udpRoutes(d, all)
	if len(routes[api.RoleWorker]) == 0 {
		return nil
	}

	files := map[api.Role][]api.File{}
	hashes := map[api.Role]map[string]string{}
	for role, own := range routes {
		files[role] = []api.File{own.File()}
		hashes[role] = api.Share(files[role])
	}

	unit := units.Relay()
	for _, n := range slices.Concat(kind.Group(d.Nodes, api.RoleWorker), kind.Group(d.VolumeNodes(), api.RoleData)) {
		role := hostRole(n)
		a := api.Assignment{
			Node: n.Name, Unit: unit.Name, Text: unit.Text, Service: api.ServiceRelay,
			Files: files[role], Shared: hashes[role], Reloads: true,
		}
		out = append(out, kind.Unit{Assignment: a, Reason: "leads to the UDP ports of the stack's own services"})
	}
	return out
}

// udpRoutes returns the routes of workers and those of data nodes. Only workers have published ports.
func udpRoutes(d api.Target, all []scheduler.Instance) map[api.Role]relay.Routes {
	routes := map[api.Role]relay.Routes{api.RoleWorker: {}, api.RoleData: {}}
	add := func(role api.Role, from, to netip.AddrPort) {
		if from.IsValid() && from.Port() > 0 && to.Port() > 0 && !slices.Contains(routes[role][from], to) {
			routes[role][from] = append(routes[role][from], to)
		}
	}

	for _, i := range all {
		if len(i.Reach.UDP) == 0 || d.Service(i.Service.Name) == nil {
			continue
		}
		for _, port := range d.Service(i.Service.Name).UDP { // an old version serves until it ends
			to := addrPort(i.Node.Address, i.Reach.UDP[port.Target])
			add(api.RoleData, addrPort(i.Reach.Address, port.Target), to)
			add(api.RoleWorker, addrPort(i.Reach.Address, port.Target), to)

			add(api.RoleWorker, addrPort(d.Endpoint.Address, port.Published), to)
			add(api.RoleWorker, addrPort(d.Endpoint.Floating, port.Published), to) // answers must come from there

			if d.Facts().Remote { // clients arrive at an address of the machine
				add(api.RoleWorker, addrPort("0.0.0.0", port.Published), to)
			}
		}
	}
	return routes
}

func addrPort(address string, port int) netip.AddrPort {
	parsed, _ := netip.ParseAddr(address) // a preview may not know it
	return netip.AddrPortFrom(parsed, uint16(port))
}

var relayCommand = kind.Command{Use: "relay", Help: "lead the UDP ports of services to their instances (workers)", Run: runRelay}

func runRelay(ctx context.Context, c kind.Call) error {
	reload := make(chan os.Signal, 1)
	signal.Notify(reload, syscall.SIGHUP)
	if _, err := sd.SdNotify(false, sd.SdNotifyReady); err != nil {
		return fmt.Errorf("notify systemd: %w", err)
	}
	return relay.Run(ctx, relay.Config, reload, c.Log)
}
