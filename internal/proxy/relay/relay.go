// Package relay leads the UDP ports of services to their instances, which HAProxy cannot do.
//
// The kernel's address translation would not be enough. It keeps the first target of a client for as long as this one sends, even
// after that container has ended.
package relay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"time"

	"devctl/api"
	"devctl/units"
)

// Routes are the instances behind each address. 0.0.0.0 stands for the machine's own addresses in its networks.
type Routes map[netip.AddrPort][]netip.AddrPort

// Config is the file with the routes of a node.
var Config = units.Config(units.RelayName, "routes.json")

// File returns the routes as Config.
func (r Routes) File() api.File {
	text, _ := json.MarshalIndent(r, "", "  ") // it is plain data
	return api.File{Path: Config, Mode: 0o444, Content: string(text) + "\n"}
}

// retryPause is the time until the relay tries a port again that another program has.
const retryPause = 3 * time.Second

// Run serves the routes in a file until ctx ends. It reads the file again after each signal.
func Run(ctx context.Context, file string, reload <-chan os.Signal, log *slog.Logger) error {
	open := ports{}
	defer open.update(nil)
	for {
		routes, err := read(file)
		if err == nil {
			err = open.update(routes)
		}

		var retry <-chan time.Time
		if err != nil {
			log.Error("cannot serve all UDP ports, retrying", "error", err)
			retry = time.After(retryPause)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-reload:
		case <-retry:
		}
	}
}

// read returns the routes in a file, with the machine's own addresses. A socket for all addresses would answer from the wrong one,
// and collide with the machine's name server.
func read(file string) (routes Routes, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the UDP routes: %w", err)
	}
	if err := json.Unmarshal(text, &routes); err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}

	own, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("list the machine's addresses: %w", err)
	}

	inside := netip.MustParsePrefix(units.ContainerNetwork)
	for at, instances := range routes {
		if !at.Addr().IsUnspecified() {
			continue
		}
		delete(routes, at)
		for _, address := range own {
			prefix, _ := netip.ParsePrefix(address.String()) // an invalid one is not IPv4
			if a := prefix.Addr(); a.Is4() && a.IsGlobalUnicast() && !inside.Contains(a) {
				routes[netip.AddrPortFrom(a, at.Port())] = instances
			}
		}
	}
	return routes, nil
}

// ports are the open ports by their address.
type ports map[netip.AddrPort]*port

// update opens and closes ports. One that fails does not affect the others.
func (open ports) update(routes Routes) (failed error) {
	for at, p := range open {
		if len(routes[at]) == 0 {
			p.close()
			delete(open, at)
		}
	}

	for at, instances := range routes {
		if p := open[at]; p != nil {
			p.lead(instances)
			continue
		}
		p, err := listen(at, instances)
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		open[at] = p
	}
	return failed
}
