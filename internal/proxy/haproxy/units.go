package haproxy

import (
	"path"
	"strings"

	"devctl/api"
	"devctl/units"
)

// Socket is the socket of the runtime API on load balancers.
const Socket = "/run/devctl/haproxy/admin.sock"

// UnitName is the name of the unit that Unit returns.
const UnitName = "haproxy.service"

// Unit returns the unit of the load balancer on a worker. Its haproxy.cfg is in api.ServicesDir, its runtime API at
// Socket. A reload starts new workers and drops no connections.
func Unit(image string) units.Unit {
	sockets := path.Dir(Socket)
	s := container(UnitName, image, sockets)
	s.Description = "HAProxy in front of the Redis primaries"
	s.Directory = strings.TrimPrefix(sockets, "/run/") // on a tmpfs, so a reboot deletes it
	s.Yield = units.Command{api.Daemon, "leave"}       // its end moves the endpoint's address
	return s.Unit(UnitName)
}

// InText returns an image or an address as it stands in these units, so that it matches no longer one.
func InText(word string) string { return " " + word + " " }

// PauseTable has the rules of nftables that let clients wait while the HAProxy in front of the services restarts.
const PauseTable = "inet devctl_pause"

// ServicesUnit returns the unit of the HAProxy in front of the services from Compose files. It runs on every worker, and
// makes all addresses in ServiceNetwork lead to itself, and also the endpoint's address if this is not in the stack's network.
// Its haproxy.cfg is in api.ServicesDir. After a reload, open connections continue.
func ServicesUnit(image, endpoint string) units.Unit {
	s := ServicesProxy.container(image, "loaded")
	s.Description = "HAProxy in front of the stack's own services"
	s.Before = []string{units.ServicesReachable}

	own := "ip route replace local " + units.ServiceNetwork + " dev lo" + ownEndpoint(endpoint)
	returns := " && rm -f " + stateFile(api.ServicesProxySocket, leavingMap)
	// While no container runs, podman's bridge and its route do not exist. Without the second route, packets for a
	// container that has just ended would leave the node.
	//
	// The bridge has the hardware address of one of its containers. When this one ends, the address changes, and the others
	// would send to the old one for half a minute. With arp_notify, the kernel tells them.
	s.StartPre = units.Command{"/bin/sh", "-c", "'echo 1 >/proc/sys/net/ipv4/conf/default/arp_notify && " + own + " && ip route replace unreachable " + units.ContainerNetwork + " metric 4096" + returns + "'"}

	s.Admit = units.Command{"/usr/sbin/nft", "'table " + PauseTable + "; delete table " + PauseTable + "'"}
	s = s.Yielding(units.Command{api.Daemon, "pause"}, units.LeaveTime+units.PauseTime)
	return s.Unit(units.ServicesProxyName)
}

// DatabaseUnit is ServicesUnit for the DatabaseProxy. systemd starts it before the other proxy, and stops it after that.
// So the other one's pause also covers its restart, and gives up the ports of databases only when this one has them.
func DatabaseUnit(image, endpoint string) units.Unit {
	s := DatabaseProxy.container(image, "databases-loaded")
	s.Description = "HAProxy in front of the databases"
	s.Before = []string{units.ServicesProxyName}

	// With tcp_migrate_req, the kernel passes on the connections that the other proxy has not accepted by then.
	const migrate = "{ echo 1 >/proc/sys/net/ipv4/tcp_migrate_req || true; }"
	s.StartPre = units.Command{"/bin/sh", "-c", "'" + migrate + ownEndpoint(endpoint) + "'"}
	return s.Unit(DatabaseProxy.Unit())
}

func ownEndpoint(endpoint string) string {
	if endpoint == "" {
		return ""
	}
	return " && ip route replace local " + endpoint + " dev lo"
}

// container returns the service of a proxy. loaded is the subcommand of devctld that waits for the end of a reload.
func (p Proxy) container(image, loaded string) units.Service {
	s := container(p.Unit(), image, p.stateDir())
	s.Directory = strings.TrimPrefix(p.stateDir(), "/run/")
	s.Start = append(s.Start, "-S", p.Socket()+",mode,600")

	// HAProxy ignores the signal while it starts. If it rejects the file, the old configuration stays, and the loop waits for a better one.
	s.Reload = units.Command{"/bin/sh", "-c", "'until " + s.Reload.String() + " && " + api.Daemon + " " + loaded + "; do sleep 1; done'"}
	return s
}

// container returns a service that runs HAProxy with the haproxy.cfg of the unit.
func container(name, image string, writes ...string) units.Service {
	s := units.Container{
		Image:      image,
		Entrypoint: "haproxy",
		Args:       []string{"-Ws", "-f", units.Config(name, "haproxy.cfg")}, // master and workers; READY=1 when they listen
		Reads:      []string{units.Config(name)},
		Writes:     writes,
		// It starts as root and binds its ports. Then it continues as its own user in an empty root folder. The master
		// sends signals to the workers.
		Capabilities: []string{"KILL", "NET_BIND_SERVICE", "SETGID", "SETUID", "SYS_CHROOT"},
		Notifies:     true,
		Grace:        10,
	}.Service()
	s.Documentation = "https://docs.haproxy.org/3.0/management.html"
	s.Reload = units.Command{units.Podman, "kill", "--signal=USR2", "%N"}
	return s
}
