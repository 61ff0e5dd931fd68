package api

import (
	"path"
	"strings"
)

// Paths on a node that Ignition, units and the daemon share.
const (
	// NodeEnvFile contains the Identity as environment variables: DEVCTL_STACK, DEVCTL_NODE, DEVCTL_ROLE, DEVCTL_ZONE,
	// DEVCTL_ADDRESS and DEVCTL_CONFIG (hash of the role's Ignition config). On main nodes it also contains
	// DEVCTL_ETCD=new|join. Ignition writes it, and it differs on every machine.
	NodeEnvFile = "/etc/devctl/node.env"
	// ClusterEnvFile contains DEVCTL_MAINS=main-1=198.18.0.11,main-2=… Ignition writes it, and it is the same on all
	// machines of a role.
	ClusterEnvFile = "/etc/devctl/cluster.env"
	// PlatformEnvFile is written at every boot, before any of our units start. The platform adds DEVCTL_INSTANCE_ID.
	// `devctld setup` adds PODMAN_CGROUPS (split on cgroup v2, disabled on v1). On clouds it also adds the parts of the
	// identity, the main nodes and DEVCTL_ETCD that Ignition could not know.
	PlatformEnvFile = "/run/devctl/platform.env"

	// PKIDir contains files from Ignition: ca.crt, bootstrap.crt and bootstrap.key (role certificate), and on main
	// nodes ca.key.
	PKIDir = "/etc/devctl/pki"
	// NodePKIDir contains the node's own certificates and keys: node.{crt,key} for the agent. Main nodes also have
	// controller.{crt,key}, and etcd.{crt,key} (server and peer) in the folder EtcdPKIFolder. The agent renews them.
	NodePKIDir = "/var/lib/devctl/pki"
	// EtcdPKIFolder is the only folder of NodePKIDir that etcd's container can read.
	EtcdPKIFolder = "etcd"

	// EtcdDataDir is etcd's data directory on main nodes.
	EtcdDataDir = "/var/lib/devctl/etcd"
	// SnapshotsDir is where main nodes store etcd snapshots. Its disk survives the loss of all main nodes. Local only.
	SnapshotsDir = "/var/lib/devctl/snapshots"
	// BackupsSocket is where main nodes reach the backup store. Local only.
	BackupsSocket = "/var/lib/devctl/backups/store.sock"
	// ServicesDir contains the files of assigned units, in one folder per unit name.
	ServicesDir = "/etc/devctl/services"
	// DataDir contains the data of services, in one folder per unit name without ".service".
	DataDir = "/var/lib/devctl/data"
	// ServicesProxySocket is the socket of the master process of the HAProxy in front of a stack's own services.
	ServicesProxySocket = "/run/devctl/services-proxy/master.sock"

	// EndpointFile contains the endpoint's address while the cloud confirms that this node has it.
	EndpointFile = "/run/devctl/endpoint"
	// EndpointHolderFile exists while another node may have the endpoint's address, see endpoint.Rival.
	EndpointHolderFile = "/run/devctl/endpoint-holder"
	// EndpointMarker is an address for clouds that move the endpoint themselves. keepalived adds it to the loopback
	// interface while this node should have the endpoint. It receives no traffic.
	EndpointMarker = "169.254.242.10"

	// Daemon is the path of devctld on every node. SELinux allows systemd to start programs in this folder. On clouds
	// Ignition installs the file. On local nodes it is a link into the artifacts volume.
	Daemon = "/usr/local/bin/devctld"
	// ImageArchives contains image archives while a cloud node loads them.
	ImageArchives = "/var/lib/devctl/images"
)

// ImageArchive returns the file name of an image's archive: redis-0123456789ab.tar.gz for
// localhost/devctl/redis:0123456789ab. The image's name depends on its content, so an archive never changes.
func ImageArchive(ref string) string { return strings.ReplaceAll(path.Base(ref), ":", "-") + ".tar.gz" }

// Objects in the registry of a cloud stack. Machines read there what their configuration cannot contain.
const (
	// RegistryMains is an environment file with DEVCTL_MAINS=main-1=10.20.0.3,… It is used where addresses are only
	// known after the machines are created. It always lists all main nodes.
	RegistryMains = "mains.env"
	// RegistryFounders is an environment file with the machine IDs of the stack's first main nodes, as
	// DEVCTL_FOUNDERS=ID,ID,… It also contains their DEVCTL_MAINS. The file is written once and never changes, so it
	// does not contain later machines.
	RegistryFounders = "founders.env"
	// BucketSnapshots is the folder for etcd snapshots in a bucket.
	BucketSnapshots = "snapshots"
	// BucketImages is the folder for the archives of devctl's images in a bucket, see ImageArchive.
	BucketImages = "images"
	// BucketServices is the folder for the image archives of a stack's own services. Only nodes that run them can read it.
	BucketServices = "services"
	// RegistryFounding is a folder for clouds that do not create main nodes one by one. There the main nodes write the
	// content of RegistryFounders themselves. No file in it is written twice.
	RegistryFounding = "founding"
)

// KeyRoot is the prefix of all keys of devctl in etcd. It contains the version, so that two versions can exist side by side.
const KeyRoot = "/devctl/v1/"

// DeploymentKey contains the Deployment.
const DeploymentKey = KeyRoot + "deployment"

// FormatKey contains the format of all keys, as a number. An old snapshot may lack it.
const FormatKey = KeyRoot + "format"
