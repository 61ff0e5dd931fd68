package keepalived

import (
	"devctl/api"
	"devctl/internal/proxy/haproxy"
	"devctl/units"
)

// Unit returns the unit that holds the virtual IP on a load balancer. Its keepalived.conf and scripts are in
// api.ServicesDir. It cannot report that it is ready, so the unit is active when the process runs.
func Unit(image string) units.Unit {
	const name = "keepalived.service"
	s := units.Container{
		Image:      image,
		Entrypoint: "keepalived",
		Args:       []string{"--dont-fork", "--log-console", "--vrrp", "--use-file=" + units.Config(name, "keepalived.conf")},
		Reads:      []string{units.Config(name)},
		// It changes addresses of interfaces, uses VRRP, which is an IP protocol, and runs check scripts as another
		// user.
		Capabilities: []string{"NET_ADMIN", "NET_RAW", "SETGID", "SETUID"},
		Grace:        5,
	}.Service()
	s.Description = "keepalived for the stack's virtual IP"
	s.Documentation = "https://www.keepalived.org/manpage.html"
	// Units stop in reverse order, so the address moves before HAProxy stops.
	s.After = []string{haproxy.UnitName, units.ServicesProxyName}
	s.Urgent = true // late advertisements look like a dead machine
	s.Yield = units.Command{api.Daemon, "leave"}
	s.Reload = units.Command{units.Podman, "kill", "--signal=HUP", "%N"}
	return s.Unit(name)
}
