package netstate

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
)

// Route is a route of IPv4 in the words of `ip route`.
type Route struct {
	Type    string `json:"type"` // empty for one that forwards
	To      string `json:"dst"`  // a single address has no length
	Via     string `json:"gateway"`
	Link    string `json:"dev"`
	Options string `json:"-"` // they are not compared
}

// Command returns the line for `ip -batch` that creates the route.
func (r Route) Command() string {
	words := []string{"route replace", r.Type, r.To}
	if r.Via != "" {
		words = append(words, "via", r.Via)
	}
	if r.Link != "" {
		words = append(words, "dev", r.Link)
	}
	return strings.Join(strings.Fields(strings.Join(append(words, r.Options), " ")), " ") + "\n"
}

// MissingRoutes returns those of the routes that the kernel does not have.
func MissingRoutes(ctx context.Context, wanted []Route) ([]Route, error) {
	text, err := output(exec.CommandContext(ctx, "ip", "-4", "-json", "route", "show", "table", "all"), "")
	var listed []Route
	if err := cmp.Or(err, json.Unmarshal([]byte(text), &listed)); err != nil {
		return nil, fmt.Errorf("list the routes: %w", err)
	}
	exists := map[Route]bool{}
	for _, r := range listed {
		exists[r] = true
	}
	return slices.DeleteFunc(slices.Clone(wanted), func(r Route) bool {
		r.Options = ""
		return exists[r]
	}), nil
}

// RoutesOfLink returns the routes that the kernel has created for the networks of a link, if that is up.
func RoutesOfLink(name string) (routes []Route) {
	link, err := net.InterfaceByName(name)
	if err != nil || link.Flags&net.FlagUp == 0 {
		return nil
	}
	addresses, _ := link.Addrs() // it may just have been deleted
	for _, a := range addresses {
		if p, _ := netip.ParsePrefix(a.String()); p.Addr().Is4() && !p.IsSingleIP() {
			options := "proto kernel scope link src " + p.Addr().String()
			routes = append(routes, Route{To: p.Masked().String(), Link: name, Options: options})
		}
	}
	return routes
}
