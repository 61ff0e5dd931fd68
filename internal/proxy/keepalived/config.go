// Package keepalived renders the configuration of keepalived, which keeps the stack's virtual IP on one working load
// balancer.
package keepalived

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// ConfigFile exists on the nodes that can get the address.
const ConfigFile = api.ServicesDir + "/keepalived.service/keepalived.conf"

// Files returns keepalived's configuration on the balancer self. peers are the other balancers. HAProxy answers /livez
// on statsPort.
//
// A balancer that dies is replaced after three advertisements of 0.2 s. If its HAProxy is dead or hangs, it only lowers its
// priority. So it keeps the address until a better balancer takes it. No balancer takes the address from an equal one.
//
// Where a cloud moves the address, keepalived only decides who should hold it. It marks that balancer with an address
// that leads nowhere. This is slower, with one advertisement per second: the cloud's move takes seconds as well, and
// cloud machines sometimes stop for a moment.
func Files(ep api.EndpointSpec, statsPort int, self api.Identity, peers []api.Identity) []api.File {
	if ep.Floating != "" {
		ep, self, peers = onLAN(ep, self, peers)
	}
	return []api.File{{
		Path:    ConfigFile,
		Mode:    0o644,
		Content: config(ep, statsPort, self, peers),
	}}
}

// onLAN returns the endpoint and the balancers of the user's own servers, as their LAN knows them.
func onLAN(ep api.EndpointSpec, self api.Identity, peers []api.Identity) (api.EndpointSpec, api.Identity, []api.Identity) {
	outside := func(n api.Identity) api.Identity { return api.Identity{Name: n.Name, Address: ep.Servers[n.Name]} }
	lan := api.EndpointSpec{Address: ep.Floating, Prefix: 32, Interface: api.DeviceWith(ep.Servers[self.Name])}
	// Other routers may share the LAN. They have other addresses, so the last byte is probably a free ID.
	floating, _ := netip.ParseAddr(ep.Floating) // the spec was checked
	lan.RouterID = max(1, int(floating.As16()[15]))
	return lan, outside(self), lists.Map(peers, outside)
}

func config(ep api.EndpointSpec, statsPort int, self api.Identity, peers []api.Identity) string {
	device := cmp.Or(ep.Interface, "eth0")
	interval := "0.2"
	address := ep.Address
	place := fmt.Sprintf("/%d dev %s", ep.Prefix, device)
	if ep.Platform.Facts().MappedEndpoint {
		device = api.DevicePlaceholder
		interval = "1"
		address = api.EndpointMarker
		place = "/32 dev lo scope host"
	}

	return fmt.Sprintf(`# The stack's virtual IP on %[1]s. Rendered by devctl.
global_defs {
    router_id %[1]s
    vrrp_version 3
    # The script runs as keepalived does, which has next to no capabilities; 2.2.7 ends itself in a configuration test
    # when it is another user.
    enable_script_security
    script_user root
    # Neighbours that missed the first announcement of a move hear it again.
    vrrp_garp_master_delay 1
    vrrp_garp_master_refresh 10
    # If two balancers had the address, the one that keeps it announces it last.
    vrrp_higher_prio_send_advert true
}

# The script decides how long HAProxy may take. Without a weight, a failure would remove the address from the last balancer too.
vrrp_script haproxy {
    script "/usr/local/bin/check-haproxy %[2]d %[5]s"
    interval 1
    timeout 60
    fall 1
    rise 1
    init_fail
    weight 50
}

# If advertisements were only late, the holder wins against a balancer that has just taken the address.
vrrp_script holder {
    script "/bin/grep -qwF %[5]s /proc/net/fib_trie"
    interval 1
    timeout 60
    fall 1
    rise 5
    init_fail
    weight 10
}

vrrp_instance endpoint {
    state BACKUP
    interface %[3]s
    virtual_router_id %[4]d
    # With both weights, this is less than on balancers of an older devctl. So an upgrade does not take the address from them.
    priority 80
    advert_int %[6]s
%[7]s    virtual_ipaddress {
        %[5]s%[8]s
    }
    track_script {
        haproxy
        holder
    }
}
`, self.Name, statsPort, device, ep.RouterID, address, interval, unicast(self, peers), place)
}

// unicast renders the list of peers, because neither clouds nor all container networks support multicast. A balancer
// without peers needs none.
func unicast(self api.Identity, peers []api.Identity) string {
	if len(peers) == 0 {
		return ""
	}
	var out strings.Builder
	fmt.Fprintf(&out, "    unicast_src_ip %s\n    unicast_peer {\n", self.Address)
	for _, p := range peers {
		fmt.Fprintf(&out, "        %s\n", p.Address)
	}
	out.WriteString("    }\n")
	return out.String()
}
