package kinds

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/services/routes"
	"devctl/internal/network/hostnet"
)

// gather returns what all kinds declare for a deployment in one of their fields.
func gather[T any](d api.Deployment, field func(*kind.Kind) func(api.Deployment) []T) (out []T) {
	for i := range All {
		if declared := field(&All[i]); declared != nil {
			out = append(out, declared(d)...)
		}
	}
	return out
}

// Images returns the images that a stack needs.
func Images(d api.Deployment) []kind.Image {
	return gather(d, func(k *kind.Kind) func(api.Deployment) []kind.Image { return k.Spec.Images })
}

// Listeners returns the kinds' ports at the endpoint.
func Listeners(d api.Deployment) []api.Listener {
	return gather(d, func(k *kind.Kind) func(api.Deployment) []api.Listener { return k.Spec.Listeners })
}

// Archives returns the kinds' files in a backup.
func Archives(d api.Deployment) []kind.Archive {
	return gather(d, func(k *kind.Kind) func(api.Deployment) []kind.Archive { return k.Archives })
}

// Ports returns the kinds' ports, and those to which their listeners lead.
func Ports(d api.Deployment) []kind.Port {
	out := gather(d, func(k *kind.Kind) func(api.Deployment) []kind.Port { return k.Spec.Ports })
	for _, l := range Listeners(d) {
		out = append(out, kind.Open(l.Name, l.Role, l.Target, l.Target, api.RoleWorker).Of(l.User))
	}
	return out
}

// WorkerPorts returns the ports that devctl uses on workers, and for what. The listeners' own ports are not among them.
func WorkerPorts(d api.Deployment) map[int]string {
	taken := map[int]string{api.AgentPort: "the agent"}
	if d.Facts().WholeMachines {
		taken[routes.SSHPort] = "SSH"
	}
	if d.MainsWork() {
		maps.Copy(taken, MainPorts())
	}
	return addTaken(taken, d, "tcp")
}

// MainPorts returns the ports that every main node uses, and for what.
func MainPorts() map[int]string {
	return map[int]string{
		api.EtcdClientPort: "etcd",
		api.EtcdPeerPort:   "etcd",
		api.ControllerPort: "the controllers' API",
		api.PagePort:       "the controllers' web page",
		api.MrRedisPort:    "the controllers' interface for mr-redis",
		api.LoginPort:      "the login",
		api.ConsolePort:    "the console",
	}
}

// TakenUDP is TakenPorts for UDP.
func TakenUDP(d api.Deployment) map[int]string {
	taken := map[int]string{}
	if d.Facts().WholeMachines {
		taken[68] = "the machine's DHCP client"
	}
	if d.Endpoint.Platform == api.PlatformServers {
		taken[hostnet.Port] = "WireGuard"
	}
	return addTaken(taken, d, "udp")
}

// addTaken adds the ports of a protocol that the kinds use on workers.
func addTaken(taken map[int]string, d api.Deployment, protocol string) map[int]string {
	for _, p := range Ports(d) {
		if cmp.Or(p.Protocol, "tcp") != protocol {
			continue
		}
		for port := p.First; p.Role == api.RoleWorker && p.User != "" && port <= p.Last; port++ {
			taken[port] = p.User
		}
	}
	return taken
}

// TakenPorts returns the ports that no service can publish, and who uses them.
func TakenPorts(d api.Deployment) map[int]string {
	taken := WorkerPorts(d)
	for _, l := range Listeners(d) {
		taken[l.Port] = l.User
	}
	return taken
}

// Refusals is containers.Refusals with the ports of all kinds.
func Refusals(d api.Deployment, services []api.Service) []string {
	return containers.Refusals(d, services, TakenPorts(d), TakenUDP(d))
}

// Settings returns the kinds' keys in the spec.
func Settings() (out []kind.Setting) {
	for _, k := range All {
		out = append(out, k.Spec.Settings...)
	}
	return out
}

// CheckSettings refuses the settings of a newer devctl in the words of a JSON decoder, which api.RefusedField knows.
func CheckSettings(d api.Deployment) error {
	known := Settings()
	for _, key := range slices.Sorted(maps.Keys(d.Settings)) {
		at := slices.IndexFunc(known, func(s kind.Setting) bool { return s.Key == key })
		if at < 0 {
			return httpbody.UnknownField(key)
		}
		value := reflect.New(cmp.Or(reflect.TypeOf(known[at].Default), reflect.TypeFor[bool]()))
		if err := json.Unmarshal(d.Settings[key], value.Interface()); err != nil {
			return fmt.Errorf("read %s: %w", key, err)
		}
	}
	return nil
}
