package routes

import (
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"devctl/internal/proxy/haproxy"
)

// Controllers up to 0.6.0 send no routes, and one of them may lead new nodes during an upgrade. These lines of its
// configuration have the two things that cannot wait for the next leader.
var (
	olderPort = regexp.MustCompile(`(?m)^    bind :(\d+)(?: |$)`)
	olderSlot = regexp.MustCompile(`(?m)^    server port(\d+) (\S+)(?: # (\S+)(.*))?$`)
)

// olderRoutes returns the published ports and the slots in such a configuration.
func olderRoutes(config string) haproxy.Routes {
	var routes haproxy.Routes
	for _, found := range olderPort.FindAllStringSubmatch(config, -1) {
		port, _ := strconv.Atoi(found[1]) // these are digits
		routes.Published = append(routes.Published, port)
	}

	if strings.Contains(config, "\nlisten _servers\n") {
		routes.Slots = map[int]haproxy.Route{}
	}
	for _, found := range olderSlot.FindAllStringSubmatch(config, -1) {
		route := haproxy.Route{Group: found[3]}
		for text := range strings.FieldsSeq(found[2] + found[4]) {
			if address, err := netip.ParseAddrPort(text); err == nil {
				route.Copies = append(route.Copies, address)
			}
		}
		port, _ := strconv.Atoi(found[1])
		routes.Slots[port] = route
	}
	return routes
}
