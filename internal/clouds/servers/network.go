package servers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/ignition"
	"devctl/internal/base/backoff"
	"devctl/internal/clouds/servers/install"
	"devctl/internal/clouds/servers/shell"
	"devctl/internal/network/hostnet"
)

// networkScript waits for both units. It prints the port of its login, which NAT may hide from the client.
const networkScript = `
systemctl start "$@" || { journalctl --quiet --lines=10 --output=cat --unit="$1" --unit="$2" >&2; exit 1; }
echo "${SSH_CONNECTION##* }"`

func parseNetwork(text string) (network hostnet.Network, err error) {
	if err := json.Unmarshal([]byte(text), &network); err != nil {
		return network, fmt.Errorf("read the description of the network: %w", err)
	}
	return network, nil
}

// checkPorts refuses a firewall that would expose another program. That may have started since the preview.
func (u *update) checkPorts(ctx context.Context, s Server) error {
	if u.found[s.Name].applied.Network == u.Wanted().Network {
		return nil
	}
	network, err := parseNetwork(u.Network)
	if err != nil {
		return err
	}
	now := inspectNow(ctx, s.SSH)
	if now.err != nil {
		return fmt.Errorf("list the ports in use: %w", now.err)
	}

	if taken := now.refuseListeners(func(l listener) bool { return now.exposes(network, l) }); len(taken) > 0 {
		return fmt.Errorf("no firewall was changed: %s", strings.Join(taken, "; "))
	}
	return nil
}

// connect gives a server its link to the others, and its firewall. Open connections continue.
func connect(ctx context.Context, g Group, s Server) error {
	config, err := networkConfig(g, s)
	if err != nil {
		return err
	}
	if err := note(ctx, s, partNetwork, unfinished); err != nil {
		return err
	}
	if err := apply(ctx, s, install.Network, config); err != nil {
		return err
	}
	said, err := s.Host().Script(ctx, nil, networkScript, hostnet.FirewallUnit, hostnet.WireGuardUnit)
	if err != nil {
		return fmt.Errorf("start the private network: %w", err)
	}
	port, err := strconv.Atoi(said[strings.LastIndex(said, "\n")+1:])
	if err != nil {
		return fmt.Errorf("find the port of SSH in $SSH_CONNECTION: %w", err)
	}
	if _, err := s.Host().Script(ctx, nil, `"$@"`, hostnet.TryCommand(port)...); err != nil {
		return fmt.Errorf("load the firewall: %w", err)
	}
	return confirmFirewall(ctx, s)
}

// confirmFirewall keeps the new rules if a new login passes them. Otherwise it waits until the server has undone them.
func confirmFirewall(ctx context.Context, s Server) error {
	limited, cancel := context.WithTimeout(ctx, 2*hostnet.TrialSeconds*time.Second)
	defer cancel()
	fresh := shell.Host{Target: s.SSH, Fresh: true}
	for {
		_, err := fresh.Script(limited, nil, `"$@"`, hostnet.ConfirmCommand()...)
		if err == nil || ctx.Err() != nil {
			return err
		}
		if !errors.Is(err, shell.ErrUnreachable) || backoff.Sleep(limited, time.Second) != nil {
			// It hides ErrUnreachable, because another attempt would lock the user out again.
			return fmt.Errorf("no login passed the new firewall, so the server keeps its old one (%v): "+
				"add the IPv4 address from which you reach it to devctl:adminCidrs", err)
		}
	}
}

// networkConfig returns the Ignition config of the layer. It contains the server's key.
func networkConfig(g Group, s Server) ([]byte, error) {
	network, err := parseNetwork(g.Network)
	if err != nil {
		return nil, err
	}
	var self hostnet.Server
	var peers []hostnet.Server
	for _, one := range slices.Concat(g.Servers, g.lost) {
		inner, badInner := netip.ParseAddr(one.Address)
		public, badPublic := netip.ParseAddr(one.Public)
		if err := errors.Join(badInner, badPublic); err != nil {
			return nil, fmt.Errorf("read the addresses of %s: %w", one.Name, err)
		}
		member := hostnet.Server{Inner: inner, Public: public, Key: hostnet.DeriveKey(g.Key, one.Name+"/"+one.Machine)}
		member.Replaced = !slices.ContainsFunc(g.Servers, one.is)
		if one.is(s) {
			self = member
		} else {
			peers = append(peers, member)
		}
	}
	layer, err := ignition.Layer("Secret: the network of "+s.Name, network.Files(self, peers), network.Units(self))
	return layer.Ignition, err
}
