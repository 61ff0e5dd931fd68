package units

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
)

// NodeArgs are the settings for the units of a machine.
type NodeArgs struct {
	Platform  api.Platform // empty for local stacks
	EtcdImage string       // container image reference; main nodes only
	Images    string       // URL of the folder with image archives; clouds only
	Works     bool         // see api.Identity
}

// RunsServices reports whether the machines of a role run the stack's own services, and their proxy.
func (a NodeArgs) RunsServices(role api.Role) bool {
	return role == api.RoleWorker || a.Works || role == api.RoleData && a.Platform.Facts().Disks
}

// EtcdEnvFile contains the environment variables that `devctld etcd-prepare` sets at every start of etcd. These are
// ETCD_INITIAL_CLUSTER and ETCD_INITIAL_CLUSTER_STATE. The file must exist, but with an intact data directory it may be
// empty.
const EtcdEnvFile = "/run/devctl/etcd.env"

// Names of the servers that come with a machine.
const (
	EtcdName       = "etcd.service"
	EtcdGateName   = "devctl-etcd-gate.service"
	ControllerName = "devctl-controller.service"
	AgentName      = "devctl-agent.service"
)

// Node returns the units that come with a machine of the given role, in start order.
func Node(role api.Role, a NodeArgs) []Unit {
	out := []Unit{a.setup(role)}
	if role == api.RoleMain && a.Platform.Facts().ImageArchives {
		out = append(out, Image("etcd", a.EtcdImage, a.Images, EtcdName))
	}
	if role == api.RoleMain {
		out = append(out, a.etcd(), a.etcdGate(), a.controller())
	}
	return append(out, a.agent())
}

// limitRetries lets the node's kernel end a connection whose data gets no acknowledgement for 25 seconds, instead of 15 minutes.
// Keepalive only covers idle connections. A proxy's own time limit would also end those whose peer is alive, and slow to read.
const limitRetries = "echo 6 >/proc/sys/net/ipv4/tcp_retries2"

// setup returns the unit that runs first at every boot. It completes api.PlatformEnvFile and issues the certificates of
// a main node.
func (a NodeArgs) setup(role api.Role) Unit {
	s := daemon("setup")
	s.Description = "Prepare this node for devctl"
	s.Documentation = podmanRunManual
	s.runOnce()
	s.StartTimeout = "" // a oneshot unit has none by default

	s.Before = []string{EtcdName, ControllerName, AgentName}
	s.wants = nil
	if a.Platform.Facts().Rented {
		s.wants = []string{"network-online.target"} // it asks the cloud for the machine's identity
	}

	s.environmentFiles = []string{api.NodeEnvFile, api.ClusterEnvFile} // it writes the platform's file itself
	s.Directory = "devctl"
	s.hardening = hardening([]string{api.NodePKIDir}, nil)
	if a.RunsServices(role) {
		s.StartPre = Command{"+/bin/sh", "-c", "'" + limitRetries + "'"}
	}
	return s.Unit(setupUnit)
}

// Dir is where systemd looks for the administrator's units.
const Dir = "/etc/systemd/system"

var (
	// idle are settings for processes that are mostly idle. They collect garbage early to leave more memory for services.
	idle = []string{"GOGC=25", "GOMAXPROCS=1"}
	// small is for those whose memory does not grow with the number of services. Near the limit, a process only collects garbage.
	small = append(slices.Clip(idle), "GOMEMLIMIT=24MiB")
)

// relaxTimers lets the timers of a Go program be a millisecond late. After each message, Go's runtime would otherwise
// wake a thread every 20 µs until the work is done. A container inherits the setting.
func relaxTimers(s *Service) {
	s.hardening = append(s.hardening, setting{"TimerSlackNSec", "1ms"})
}

// agent returns the unit of the agent, which runs on all nodes.
func (a NodeArgs) agent() Unit {
	s := daemon("agent")
	s.Description = "devctl node agent"
	s.Documentation = "https://www.freedesktop.org/software/systemd/man/latest/org.freedesktop.systemd1.html"
	s.Environment = idle

	s.hardening = append(hardening(
		// It installs the units assigned to the node, with their files, data folders and its own key.
		[]string{Dir, api.ServicesDir, "/var/lib/devctl", "/run/devctl"},
		// The files and folders of a service belong to the service's user.
		[]string{"CAP_CHOWN", "CAP_DAC_OVERRIDE", "CAP_FOWNER"},
	), setting{"OOMScoreAdjust", "-500"}) // the agent must keep running when Redis has filled the node's memory

	// A worker whose agent hangs would keep the endpoint, with routes that get older and older.
	s.hardening = append(s.hardening, setting{"WatchdogSec", "90"})
	if a.Works {
		favorAgent(&s)
	}
	relaxTimers(&s)
	return s.Unit(AgentName)
}

// etcdGate returns the unit between etcd and its clients on a main node. It stops a single node from filling etcd. The
// heartbeats of all nodes go through it and must continue when the agent or the controller fails. It is therefore a
// separate unit.
func (a NodeArgs) etcdGate() Unit {
	s := daemon("etcd-gate")
	s.Description = "Limit what each node sends to etcd"
	s.Documentation = "https://etcd.io/docs/v3.7/op-guide/configuration/"
	s.Environment = small

	s.hardening = append(hardening(nil, nil), setting{"OOMScoreAdjust", "-500"}) // as for the agent
	s.Urgent = a.Works
	relaxTimers(&s)
	return s.Unit(EtcdGateName)
}

// controller returns the unit of the controller, which runs on main nodes. One of the controllers leads.
func (a NodeArgs) controller() Unit {
	s := daemon("controller")
	s.Description = "devctl controller"
	s.Documentation = "https://etcd.io/docs/v3.7/dev-guide/api_concurrency_reference_v3/"

	// Do not add After=etcd.service. Without a quorum, the controller still serves and reports that there is none.
	var writable []string
	if a.Platform.Facts().SnapshotsOnNodes {
		writable = []string{api.SnapshotsDir} // a separate volume that exists before systemd starts
	}
	if a.Platform.Facts().Depot {
		writable = append(writable, api.DepotDir, api.SystemBackupsDir)
		s.StartPre = Command{"+/bin/mkdir", "-p", api.SnapshotsDir, api.DepotDir, api.SystemBackupsDir}
	}

	s.hardening = hardening(writable, nil)
	if a.Works {
		favorController(&s)
	}
	relaxTimers(&s)
	return s.Unit(ControllerName)
}

// daemon returns a service that runs a subcommand of devctld.
func daemon(subcommand string) Service {
	return Service{
		wants:            []string{"network-online.target", setupUnit},
		kind:             "notify",
		environmentFiles: []string{api.NodeEnvFile, api.ClusterEnvFile, api.PlatformEnvFile},
		Start:            Command{api.Daemon, subcommand},
		restart:          "always",
		StartTimeout:     "infinity", // READY=1 may have to wait for a quorum
		stopTimeout:      "15",
	}
}

// hardening returns settings that remove unnecessary rights of devctld. Only the given paths are writable, and only the
// given capabilities are kept.
func hardening(writable, capabilities []string) []setting {
	settings := []setting{{"ProtectSystem", "strict"}}
	if len(writable) > 0 {
		settings = append(settings, setting{"ReadWritePaths", strings.Join(writable, " ")})
	}

	return append(settings, []setting{
		{"ProtectHome", "yes"},
		{"PrivateTmp", "yes"},
		{"ProtectKernelModules", "yes"},
		{"ProtectKernelTunables", "yes"},
		{"ProtectControlGroups", "yes"},
		{"NoNewPrivileges", "yes"},
		{"CapabilityBoundingSet", strings.Join(capabilities, " ")}, // empty means none
		{"RestrictAddressFamilies", "AF_UNIX AF_INET AF_INET6 AF_NETLINK"},
		{"RestrictNamespaces", "yes"},
		{"RestrictRealtime", "yes"},
		{"RestrictSUIDSGID", "yes"},
		{"LockPersonality", "yes"},
		{"MemoryDenyWriteExecute", "yes"},
		{"SystemCallArchitectures", "native"},
	}...)
}

// etcd's certificates. It reads its own again for every connection.
const (
	etcdAuthority = api.PKIDir + "/ca.crt"
	etcdPKIDir    = api.NodePKIDir + "/" + api.EtcdPKIFolder
)

// etcd returns the unit of the etcd member on a main node. It is ready when there is a quorum. After replacing one main
// node, you can wait for this unit and then continue with the next.
func (a NodeArgs) etcd() Unit {
	s := Container{
		Image:      a.EtcdImage,
		Entrypoint: "/usr/local/bin/etcd",
		Args:       a.etcdFlags(),
		expands:    true,
		EnvFile:    EtcdEnvFile,
		// The container sees a renewed certificate only in a mounted folder. The CA's certificate is mounted as a file,
		// because its folder also contains the key.
		Reads:    []string{etcdAuthority, etcdPKIDir},
		Writes:   []string{api.EtcdDataDir},
		Notifies: true,
		Grace:    10,
	}.Service()

	s.Description = "etcd member"
	s.Documentation = "https://etcd.io/docs/v3.7/op-guide/configuration/"
	s.environmentFiles = []string{api.NodeEnvFile, api.ClusterEnvFile, api.PlatformEnvFile}
	s.StartPre = Command{api.Daemon, "etcd-prepare"}
	s.StartTimeout = "infinity" // finding a quorum may take long

	if a.Works {
		favorEtcd(&s)
	}
	relaxTimers(&s)
	return s.Unit(EtcdName)
}

// etcdFlags returns the static flags for etcd 3.7. Those that depend on the cluster's state are in EtcdEnvFile.
func (a NodeArgs) etcdFlags() []string {
	const address = "https://${DEVCTL_ADDRESS}"
	client := fmt.Sprintf(":%d", api.EtcdClientPort)
	peer := fmt.Sprintf(":%d", api.EtcdPeerPort)
	member := []string{
		"--name=${DEVCTL_NODE}",
		"--data-dir=" + api.EtcdDataDir,
		"--initial-cluster-token=devctl-${DEVCTL_STACK}",
		"--initial-advertise-peer-urls=" + address + peer,
		"--listen-peer-urls=" + address + peer,
		"--listen-client-urls=https://127.0.0.1" + client, // devctl-etcd-gate.service listens on the node's address
		"--advertise-client-urls=" + address + client,
	}

	const cert = etcdPKIDir + "/etcd.crt"
	const key = etcdPKIDir + "/etcd.key"
	security := []string{
		"--client-cert-auth",
		"--trusted-ca-file=" + etcdAuthority, "--cert-file=" + cert, "--key-file=" + key,
		"--peer-client-cert-auth",
		"--peer-trusted-ca-file=" + etcdAuthority, "--peer-cert-file=" + cert, "--peer-key-file=" + key,
		// Every node has a certificate of this CA, but only members may act as peers.
		"--peer-cert-allowed-cn=etcd",
		"--tls-min-version=TLS1.3",
		"--enable-grpc-gateway=false",
	}

	tuning := []string{
		fmt.Sprint("--max-txn-ops=", api.EtcdMaxChanges),
		"--heartbeat-interval=100", fmt.Sprint("--election-timeout=", a.electionTimeout()),
		// Nodes write every few seconds and old values are never read. A watch that missed some of them lists all keys.
		"--auto-compaction-mode=periodic", "--auto-compaction-retention=5m",
	}
	return slices.Concat(member, security, tuning)
}
