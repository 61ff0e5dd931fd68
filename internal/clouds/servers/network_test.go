package servers

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/clouds/servers/install"
	"devctl/internal/clouds/servers/shell"
	"devctl/internal/network/hostnet"
)

func TestNewPeerOnlyReloadsWireGuard(t *testing.T) {
	var commands []string
	machine := install.Machine{Root: t.TempDir(), Run: func(_ context.Context, argv ...string) error {
		commands = append(commands, strings.Join(argv, " "))
		return nil
	}}
	g := Group{Key: "secret", Network: `{"range": "198.18.0.0/24", "endpoint": "198.18.0.10"}`}
	for _, number := range []string{"1", "2"} {
		node := api.Identity{Name: "main-" + number, Address: "198.18.0.1" + number}
		g.Servers, commands = append(g.Servers, Server{Identity: node, Public: "192.0.2." + number}), nil
		config, err := networkConfig(g, g.Servers[0])
		if err == nil {
			err = machine.Install(t.Context(), install.Network, config)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	reloads := slices.Contains(commands, "systemctl try-reload-or-restart "+hostnet.WireGuardUnit)
	if !reloads || strings.Contains(strings.Join(commands, "\n"), "systemctl stop") {
		t.Errorf("the commands are %q", commands)
	}
	text, err := os.ReadFile(filepath.Join(machine.Root, "etc/devctl/network/wireguard.conf"))
	if strings.Count(string(text), "[Peer]") != 1 || !strings.Contains(string(text), "192.0.2.2:51821") {
		t.Errorf("the config is %q (%v)", text, err)
	}
}

func TestLostServerStaysAsAPeerWithoutAddresses(t *testing.T) {
	c, _ := recordSteps(t, "")
	c.Warn, c.Restoring = t.Logf, true
	const config = `{"ignition": {"version": "3.3.0"}}`
	g := Group{StackID: "id", Config: config, Secrets: config + "\n", Servers: []Server{numbered(1), numbered(4), numbered(5)}}
	g.Network = `{"range": "198.18.0.0/24", "endpoint": "198.18.0.10"}`
	for target, r := range map[string]report{
		"1": installedAs(1, "node=old"), "2": installedAs(2, "node=old"), "3": {err: shell.ErrUnreachable},
		"4": plain(), "5": plain(),
	} {
		c.reports.Store(target, r)
	}
	last := State{Installed: []Server{numbered(1), numbered(2), numbered(3)}, Lost: []Server{numbered(6)}}
	now, err := c.Converge(t.Context(), g, last, func(string) {})
	if err != nil || names(now.Lost) != "main-6, main-3" {
		t.Fatalf("the lost servers are %q: %v", names(now.Lost), err)
	}

	g.lost = now.Lost
	machine := install.Machine{Root: t.TempDir(), Run: func(context.Context, ...string) error { return nil }}
	layer, err := networkConfig(g, g.Servers[0])
	if err == nil {
		err = machine.Install(t.Context(), install.Network, layer)
	}
	text, _ := os.ReadFile(filepath.Join(machine.Root, "etc/devctl/network/wireguard.conf"))
	if strings.Count(string(text), "[Peer]") != 4 || strings.Count(string(text), "AllowedIPs") != 2 {
		t.Errorf("the config is %q (%v)", text, err)
	}
}
