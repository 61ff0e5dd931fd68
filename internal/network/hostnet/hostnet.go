// Package hostnet renders the network of a user's own server: WireGuard to the other servers, and the firewall.
// Neither needs etcd or devctld, so both work before anything else starts.
package hostnet

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"net/netip"

	"devctl/api"
	"devctl/units"
)

// Network is the part that is the same on all servers of a stack. It contains no secrets.
type Network struct {
	Range    netip.Prefix `json:"range"`
	Endpoint netip.Addr   `json:"endpoint"` // each server has this address itself
	Admins   []string     `json:"admins"`   // the ranges that reach SSH
	Open     []Opening    `json:"open"`
}

// Opening lets ranges of addresses reach some ports.
type Opening struct {
	Ports api.PortRange `json:"ports"`
	From  []string      `json:"from"`
}

// Anywhere is the range of all clients. It includes those with IPv6.
const Anywhere = "0.0.0.0/0"

// Server is a member of the network.
type Server struct {
	Inner  netip.Addr
	Public netip.Addr // behind NAT, none of its interfaces has this address
	Key    Key
	// Replaced is set for a peer that has left the stack, and may not know it. See ReplacedUnit.
	Replaced bool
}

// Names of the units.
const (
	FirewallUnit  = "devctl-firewall.service"
	WireGuardUnit = "devctl-wireguard.service"
)

// Files on a server.
const (
	dir             = "/etc/devctl/network"
	wireGuardScript = dir + "/wireguard"
	wireGuardConfig = dir + "/wireguard.conf"
	firewallScript  = dir + "/firewall"
	firewallRules   = dir + "/firewall.nft"
	firewallState   = "/var/lib/devctl-firewall"
)

var (
	//go:embed wireguard.sh
	wireGuardText string
	//go:embed firewall.sh
	firewallText string
)

// Files returns the files of a server. They contain its private key.
func (n Network) Files(self Server, peers []Server) []api.File {
	return []api.File{
		{Path: wireGuardScript, Mode: 0o755, Content: wireGuardText},
		{Path: wireGuardConfig, Mode: 0o600, Content: wireGuard(self, peers)},
		{Path: firewallScript, Mode: 0o755, Content: firewallText},
		{Path: firewallRules, Mode: 0o644, Content: n.rules(peers)},
		{Path: replacedScript, Mode: 0o755, Content: replacedText},
		{Path: probeConfig, Mode: 0o600, Content: probe(self, peers)},
	}
}

// Units returns the units of a server. They do not depend on its peers or ports, so these change without a restart.
func (n Network) Units(self Server) []units.Unit {
	return []units.Unit{
		{Name: FirewallUnit, Text: fmt.Sprintf(firewallUnit, firewallScript, firewallState)},
		{Name: WireGuardUnit, Text: fmt.Sprintf(wireGuardUnit, n.linkCommand(self), Link)},
		{Name: ReplacedUnit, Text: fmt.Sprintf(replacedUnit, watchCommand(api.Daemon+" stand-down"), probeLink)},
	}
}

// JSON returns the network with a hash of its files, so that servers also get the changes of a new devctl.
func (n Network) JSON() string {
	var example Server
	files := fmt.Sprint(n.Files(example, []Server{example, {Replaced: true}}), n.Units(example))
	text, _ := json.Marshal(struct { // it is plain data
		Network
		Files string `json:"files"`
	}{n, api.HashOf(files)[:12]})
	return string(text)
}
