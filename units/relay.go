package units

// RelayName is the name of the unit that Relay returns.
const RelayName = "services-relay.service"

// Relay returns the unit that leads the UDP ports of services to their instances. Any client can send to it, so it is not root.
func Relay() Unit {
	s := daemon("relay")
	s.Description = "Relay for the UDP ports of the stack's own services"
	s.Documentation = "man:udp(7)"
	s.Reload = shell("kill -HUP $$MAINPID")

	const lowPorts = "CAP_NET_BIND_SERVICE"
	s.hardening = hardening(nil, []string{lowPorts})
	s.hardening = append(s.hardening, setting{"DynamicUser", "yes"}, setting{"AmbientCapabilities", lowPorts})
	return s.Unit(RelayName)
}
