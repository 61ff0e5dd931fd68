package hostnet

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/netip"
	"strings"

	"golang.org/x/crypto/curve25519"
)

const (
	// Link is the name of WireGuard's interface.
	Link = "devctl-wg"
	// Port is WireGuard's UDP port. It leaves the usual one to the user's own VPN.
	Port = 51821
	// mtu leaves room for WireGuard's headers in a packet of 1,400 bytes, the limit in the networks of some hosters.
	mtu = 1340
)

// Key is a private key of WireGuard.
type Key [32]byte

// DeriveKey returns the key of a machine. The stack's secret never reaches a server.
func DeriveKey(secret, machine string) Key {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(machine))
	key := Key(mac.Sum(nil))
	// WireGuard stores keys in this form (RFC 7748). With another one, each reload would look like a new key.
	key[0] &= 248
	key[31] = key[31]&127 | 64
	return key
}

func (k Key) public() []byte {
	public, _ := curve25519.X25519(k[:], curve25519.Basepoint) // it only fails for other points
	return public
}

func encode(key []byte) string { return base64.StdEncoding.EncodeToString(key) }

// peerSection sends keepalives, which hold the way through NAT open.
const peerSection = `
[Peer]
PublicKey = %s
AllowedIPs = %s/32
Endpoint = %s:%d
PersistentKeepalive = 25
`

// wireGuard returns the input for `wg syncconf`.
func wireGuard(self Server, peers []Server) string {
	var b strings.Builder
	fmt.Fprintf(&b, "[Interface]\nPrivateKey = %s\nListenPort = %d\n", encode(self.Key[:]), Port)
	for _, peer := range peers {
		if peer.Replaced {
			fmt.Fprintf(&b, replacedSection, encode(peer.probeKey().public()))
			continue
		}
		fmt.Fprintf(&b, peerSection, encode(peer.Key.public()), peer.Inner, peer.Public, Port)
	}
	return b.String()
}

// linkCommand returns the command that creates or updates the link.
func (n Network) linkCommand(self Server) string {
	address := netip.PrefixFrom(self.Inner, n.Range.Bits())
	return fmt.Sprintf("%s %s %s %d %s %s", wireGuardScript, Link, wireGuardConfig, mtu, address, n.Endpoint)
}

// wireGuardUnit only has a process where wireguard-go runs. etcd's heartbeats then depend on it.
const wireGuardUnit = `[Unit]
Description=WireGuard between the stack's servers
Documentation=man:wg(8)
Wants=network-online.target
After=network-online.target devctl-firewall.service
Before=devctl-setup.service
StartLimitIntervalSec=0

[Service]
Type=forking
RemainAfterExit=yes
ExecStart=%[1]s
ExecReload=%[1]s
ExecStopPost=-/bin/ip link delete %[2]s
Restart=on-failure
RestartSec=1
Nice=-10
CPUWeight=1000
OOMScoreAdjust=-900

[Install]
WantedBy=multi-user.target
`
