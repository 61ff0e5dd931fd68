package hostnet

import (
	_ "embed"
	"fmt"
	"strings"
)

// ReplacedUnit stops the node of a server that returns after the stack has replaced it. Most servers of a stack could
// otherwise form a second one, with their old data.
const ReplacedUnit = "devctl-replaced.service"

// probeLink is the interface with which a server asks whether it was replaced.
const probeLink = Link + "-probe"

const (
	replacedScript = dir + "/replaced"
	probeConfig    = dir + "/probe.conf"
)

//go:embed replaced.sh
var replacedText string

// probeKey returns the key for probeLink. Other servers only get its public half when the server is replaced.
func (s Server) probeKey() Key { return DeriveKey(string(s.Key[:]), "replaced") }

// replacedSection has no AllowedIPs, so a replaced server gets a handshake and nothing else.
const replacedSection = "\n[Peer]\nPublicKey = %s\n"

const probeSection = "\n[Peer]\nPublicKey = %s\nEndpoint = %s:%d\nPersistentKeepalive = 5\n"

// probe returns the input for `wg syncconf` on probeLink.
func probe(self Server, peers []Server) string {
	var b strings.Builder
	key := self.probeKey()
	fmt.Fprintf(&b, "[Interface]\nPrivateKey = %s\n", encode(key[:]))
	for _, peer := range peers {
		if !peer.Replaced {
			fmt.Fprintf(&b, probeSection, encode(peer.Key.public()), peer.Public, Port)
		}
	}
	return b.String()
}

// watchCommand returns the command that runs another one when the server is replaced.
func watchCommand(then string) string {
	return strings.Join([]string{replacedScript, Link, probeLink, probeConfig, then}, " ")
}

const replacedUnit = `[Unit]
Description=Stop this server's node if the stack has replaced it
After=devctl-wireguard.service
Before=devctl-setup.service
StartLimitIntervalSec=0

[Service]
Type=notify
NotifyAccess=all
ExecStart=%s
ExecStopPost=-/bin/sh -c 'ip link delete %s 2>/dev/null'
Restart=on-failure
RestartSec=10

[Install]
WantedBy=multi-user.target
`
