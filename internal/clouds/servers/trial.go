package servers

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/preflight"
	"devctl/internal/network/hostnet"
)

// script runs the scripts of a trial on the server.
func (s Server) script(ctx context.Context, script string, args ...string) (string, error) {
	return s.Host().Script(ctx, nil, script, args...)
}

// tryMachine refuses a new server on which containers do not work.
func (u *update) tryMachine(ctx context.Context, s Server) error {
	u.log(s.Name + ": trying a container")
	if _, err := preflight.Container(ctx, s.script); err != nil {
		return fmt.Errorf("it cannot run the stack, and got none of its data: %w", err)
	}
	return nil
}

// tryLinks checks that each added server exchanges packets with all others. Without that, its etcd would wait for minutes.
func (u *update) tryLinks(ctx context.Context, added, present []Server) error {
	var mu sync.Mutex
	var broken []string
	err := together(ctx, added, func(ctx context.Context, s Server) error {
		// Of two added servers, the later one tries their link.
		peers := lists.Filter(present, func(peer Server) bool {
			return peer.Name < s.Name || !slices.ContainsFunc(added, peer.is)
		})
		silent, err := preflight.Silent(ctx, s.script, lists.Map(peers, func(peer Server) string { return peer.Address }))
		mu.Lock()
		defer mu.Unlock()
		for _, peer := range peers {
			if slices.Contains(silent, peer.Address) {
				broken = append(broken, fmt.Sprintf("%s (%s) and %s (%s)", peer.Name, peer.Public, s.Name, s.Public))
			}
		}
		return err
	})
	if err != nil || len(broken) == 0 {
		return err
	}
	slices.Sort(broken)
	return fmt.Errorf("no packets pass between %s: open UDP port %d for WireGuard in your hoster's firewall, "+
		"and check these addresses in devctl:servers", strings.Join(broken, ", or between "), hostnet.Port)
}
