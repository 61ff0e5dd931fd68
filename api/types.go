// Package api defines the API between devctl, the controllers and the agents: the types, the shared ports and paths,
// and the controller's client.
//
// All types are plain data. Only the Secrets of requests contain secrets.
package api

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"devctl/api/facts"
)

// Role is the purpose of a node.
type Role string

// The three roles.
const (
	RoleMain   Role = "main"   // etcd member and controller
	RoleWorker Role = "worker" // load balancers and services
	RoleData   Role = "data"   // Redis
)

// Roles returns all roles in the order in which nodes are created.
func Roles() []Role { return []Role{RoleMain, RoleWorker, RoleData} }

// Platform is where the machines run. It determines how they get what their configuration does not contain.
type Platform string

// The other platforms are the clouds in package facts.
const (
	PlatformLocal   Platform = facts.Local   // Docker on this machine
	PlatformServers Platform = facts.Servers // the user's own machines
)

// Facts returns what is true on the platform.
func (p Platform) Facts() facts.Provider { return facts.For(p) }

// ResourceName returns the name of a resource in a cloud or in Docker: devctl-<stack>, followed by the parts.
func ResourceName(stack string, part ...string) string {
	return strings.Join(append([]string{"devctl", stack}, part...), "-")
}

// TagStack is the key of the tag with the stack's name. All cloud resources have it.
const TagStack = "devctl:stack"

// Ports that are the same in every stack.
const (
	EtcdClientPort = 2379
	EtcdPeerPort   = 2380
	ControllerPort = 9443
	PagePort       = 9444 // of the page, on main nodes
	AgentPort      = 9445 // of the agents, for the controllers
	MrRedisPort    = 9446 // of mr-redis' interface, on main nodes
	SentinelPort   = 26379
)

// Identity is what distinguishes the machines of a group. On a node it is in the environment file NodeEnvFile.
type Identity struct {
	Stack   string `json:"stack"`
	Name    string `json:"name"` // for example data-2; unique in the stack
	Role    Role   `json:"role"`
	Zone    string `json:"zone"`
	Address string `json:"address"` // IPv4, without prefix length
	// Works is set on a main node that is also a worker. See Has.
	Works bool `json:"works,omitempty"`
}

// Peer is a main node, as the other main nodes must know it before discovery works.
type Peer struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// LoadBalancer is the state of a worker's HAProxy, which the agent reads through the runtime API.
type LoadBalancer struct {
	Backends int `json:"backends"` // servers that should receive traffic
	Up       int `json:"up"`       // the healthy ones of these
	// Config identifies the configuration that HAProxy has loaded.
	Config string `json:"config,omitempty"`
}

// Deployment is the wish: what the nodes should run. It is derived from the spec and contains no secrets.
type Deployment struct {
	Stack    string        `json:"stack"`
	Redis    RedisSpec     `json:"redis"`
	Balancer BalancerSpec  `json:"balancer"`
	Endpoint EndpointSpec  `json:"endpoint"`
	Nodes    []Identity    `json:"nodes"` // all expected nodes, sorted by name
	Images   ServiceImages `json:"images"`
	Backups  BackupSpec    `json:"backups,omitzero"`
	Page     *PageSpec     `json:"page,omitempty"`     // nil if there is no page
	MrRedis  int           `json:"mrRedis,omitempty"`  // port of mr-redis' interface at the endpoint; 0 if it is off
	Services []Service     `json:"services,omitempty"` // sorted by name
	// Architecture is arm64 on machines with such processors, except local ones. It is empty everywhere else.
	Architecture string `json:"architecture,omitempty"`
	// Apps deploy some of these services by themselves.
	Apps Apps `json:"apps,omitzero"`
	// Settings are the values of the kinds of services that have no field here, by their keys in the spec.
	Settings map[string]json.RawMessage `json:"settings,omitempty"`
	// Egress is all that containers reach outside the stack. Without it, the nodes set no limit.
	Egress []Destination `json:"egress,omitempty"`
	// Disks are the disks for volumes by node, on clouds only.
	Disks map[string]Disk `json:"disks,omitempty"`
	// Spares are nodes that only run while they are needed. A Target has those that run among its Nodes.
	Spares []Identity `json:"spares,omitempty"`
	// Workers is set if the number of workers varies. In this case Nodes contains no workers.
	Workers *ElasticWorkers `json:"workers,omitempty"`
	// Autoscale is set if the number of workers follows the load. Spare workers then also run services.
	Autoscale *Autoscale `json:"autoscale,omitempty"`
}

// Facts returns what is true on the stack's platform.
func (d *Deployment) Facts() facts.Provider { return d.Endpoint.Platform.Facts() }

// Service returns the service with the given name, or nil.
func (d *Deployment) Service(name string) *Service {
	if d == nil {
		return nil
	}
	for i := range d.Services {
		if d.Services[i].Name == name {
			return &d.Services[i]
		}
	}
	return nil
}

// ElasticWorkers are workers that a cloud's group creates and removes. A machine belongs to them if it has the role's
// certificate, an address in the network and the name that is derived from its ID.
type ElasticWorkers struct {
	Network string `json:"network"` // CIDR of their addresses
	Min     int    `json:"min"`     // fewer than this is a problem
}

// BalancerSpec describes HAProxy, which runs on the first Instances workers.
type BalancerSpec struct {
	Instances int `json:"instances"`
	Port      int `json:"port"` // for Redis clients; 0 if there is no Redis
	StatsPort int `json:"statsPort"`
	// Shards is set if clients do not connect to data nodes. The balancers then serve each shard at its RedisShardPorts.
	Shards int `json:"shards,omitempty"`
	// TLS says whether clients can encrypt their connections: TLSOptional, TLSRequired or empty.
	TLS string `json:"tls,omitempty"`
}

// Values of BalancerSpec.TLS. If TLS is optional, each port accepts both kinds of clients.
const (
	TLSOptional = "optional"
	TLSRequired = "required"
)

// StatsScheme returns the scheme of the stats page's URL. tls is as in a BalancerSpec.
func StatsScheme(tls string) string {
	if tls == TLSRequired {
		return "https"
	}
	return "http"
}

// EndpointSpec describes the virtual IP of the load balancers.
type EndpointSpec struct {
	Address  string `json:"address"`  // IPv4
	Prefix   int    `json:"prefix"`   // prefix length of the network
	RouterID int    `json:"routerID"` // VRRP virtual router id, 1–255
	// Interface is the network interface for the address. Empty means eth0.
	Interface string `json:"interface,omitempty"`
	// Platform is the cloud that moves the address, if its network only routes known addresses. It is empty if the
	// address only has to be added to an interface.
	Platform Platform `json:"platform,omitempty"`
	// Names are DNS names of the address.
	Names []string `json:"names,omitempty"`
	// TrustedProxies are the ranges of clients whose forwarded headers reach the services.
	TrustedProxies []string `json:"trustedProxies,omitempty"`
	// Allocation is the ID of the Elastic IP, on AWS only.
	Allocation string `json:"allocation,omitempty"`
	// Servers are the public addresses of the user's own servers, by node. Address is then local to each of them.
	Servers map[string]string `json:"servers,omitempty"`
	// Floating is an address in the LAN of the Servers that moves between them, or "".
	Floating string `json:"floating,omitempty"`
}

// ServiceImages are the references of the services' container images.
type ServiceImages struct {
	Redis      string `json:"redis"`
	HAProxy    string `json:"haproxy"`
	Keepalived string `json:"keepalived"`
	// Others are those that only some stacks have, separated by spaces. Unlike a list, this keeps the type comparable.
	Others string `json:"others,omitempty"`
	// Source is the URL of the folder from which nodes download the images (see ImageArchive). It is empty if all nodes
	// already have them.
	Source string `json:"source,omitempty"`
}

// Refs returns the references of all these images.
func (i ServiceImages) Refs() []string {
	return append([]string{i.Redis, i.HAProxy, i.Keepalived}, strings.Fields(i.Others)...)
}

// Names of a deployment's secrets. They are keys of DeployRequest.Secrets and arguments of discovery.SecretKey.
const (
	SecretStats = "haproxy-stats" // for HAProxy's stats page, user "stats"
	// SecretServers lets the copies of Redis servers on request, their Sentinels and the controllers work together. The
	// controllers create it. Workers can read it, as all secrets with this prefix.
	SecretServers = InstancePrefix + "_redis"
	// SecretFormerStats is the password for the stats page before SecretStats, while it is still valid. The controllers
	// create it, too.
	SecretFormerStats = InstancePrefix + "_stats"
	// SecretEndpoint is the certificate of the load balancers for clients, and its key. The controllers create it, too.
	SecretEndpoint = InstancePrefix + "_endpoint"
)

// SecretServiceKey is the key of ServiceHash. No node needs it, and no user sets it.
const SecretServiceKey = "service-key"

// EndpointCertificate is the placeholder of SecretEndpoint.
const EndpointCertificate = "${secret:" + SecretEndpoint + "}"

// File is a file of an assigned unit.
type File struct {
	Path string `json:"path"`
	Mode uint32 `json:"mode"` // permission bits
	UID  int    `json:"uid"`
	GID  int    `json:"gid"`
	// Content may contain placeholders: ${secret:NAME}, ${secret-sha256:NAME} and DevicePlaceholder. When the agent
	// writes the file, it replaces them with the secret, its SHA-256 in lower-case hex, and the name of the network
	// interface.
	Content string `json:"content"`
	// Live means that containers have mounted the file and must see its changes. So it is changed and not replaced.
	Live bool `json:"live,omitempty"`
}

// DevicePlaceholder stands for the name of the network interface with the node's address. Only the node knows this
// name.
const DevicePlaceholder = "${device}"

// Names of the services that every stack runs. A slash keeps them apart from the names in Compose files.
const (
	ServiceRedis    = "devctl/redis"    // the members of the Redis Cluster
	ServiceBalancer = "devctl/balancer" // HAProxy in front of them, and what moves the endpoint's address
	ServiceProxy    = "devctl/proxy"    // the HAProxies in front of the services from Compose files, and of databases
	ServiceRelay    = "devctl/relay"    // leads their UDP ports to them
	ServiceSentinel = "devctl/sentinel" // Redis Sentinels of the Redis servers with replicas
	ServiceDisk     = "devctl/disk/"    // and a node's name: mounts its disk, and never waits for other nodes
)

// Assignment is a unit that a node must run, with the files that the unit needs.
type Assignment struct {
	Node  string `json:"node"`
	Unit  string `json:"unit"` // for example redis-1.service
	Text  string `json:"text"` // the unit file
	Files []File `json:"files,omitempty"`
	// Shared contains the HashOf the large files that other assignments have too, by path. See Contents.
	Shared map[string]string `json:"shared,omitempty"`
	// Dirs are created before the unit starts and are kept when it is removed. Their Content is not used.
	Dirs []File `json:"dirs,omitempty"`
	// Shard is the shard of a Redis unit (1-based), or 0 for other units.
	Shard int `json:"shard,omitempty"`
	// Endpoint is set for the unit that moves the endpoint's address. The agent uses it to check whether its node has
	// the address.
	Endpoint string `json:"endpoint,omitempty"`
	// Needs is a unit of the same node that must be ready before this one starts or changes, for example the unit that
	// loads its image. It may be empty.
	Needs string `json:"needs,omitempty"`
	// After are the services that must have started before this unit starts for the first time.
	After []Dependency `json:"after,omitempty"`
	// Service is the service that the unit is part of. It is empty if an older devctl created the assignment.
	Service string `json:"service,omitempty"`
	// Instance is set for an instance of a service from a Compose file.
	Instance *Instance `json:"instance,omitempty"`
	// Check is set if the agent has to check the instance.
	Check *URLCheck `json:"check,omitempty"`
	// Metrics is set if the instance serves its own.
	Metrics ServiceMetrics `json:"metrics,omitzero"`
	// Reloads is set if the unit can reload its files while it runs.
	Reloads bool `json:"reloads,omitempty"`
	// Summaries is set if the controller that wrote the assignment can read a Summary.
	Summaries bool `json:"summaries,omitempty"`
	// Auxiliary is set if the unit only exists for instances. A Summary then stands for it too.
	Auxiliary bool `json:"auxiliary,omitempty"`
	// Hash is the hash of what the agent applies. UnitStatus.Hash reports it when the unit runs.
	Hash string `json:"hash"`
}

// Once reports whether the unit runs once and ends by itself.
func (a Assignment) Once() bool { return a.Instance != nil && a.Instance.Run != 0 }

// Retires reports whether the unit is an instance that is Retiring. It does not count as one of its service.
func (a Assignment) Retires() bool { return a.Instance != nil && a.Instance.Retiring }

// Assigned is the response of GET /v1/assignments: what all nodes must run. It contains placeholders instead of
// secrets.
type Assigned struct {
	Deployed    string       `json:"deployed"`             // revision of the desired deployment, "" if none
	Assignments []Assignment `json:"assignments"`          // sorted by node, then unit
	Deployment  *Deployment  `json:"deployment,omitempty"` // the desired one, nil if none
	// Succeeded has the version of each task's last successful run. A deployment does not run that version again.
	Succeeded map[string]string `json:"succeeded,omitempty"`
	// Live are the nodes with fresh heartbeats. Silent are missing elastic workers that may still return. Both are
	// needed to calculate what a deployment changes.
	Live   []Identity `json:"live"`
	Silent []Identity `json:"silent,omitempty"`
	// Spares are the names of the spares that are part of the stack now.
	Spares []string `json:"spares,omitempty"`
	StackFacts
	// Worked are the services from Compose files that worked last. They may have to run again.
	Worked []Service `json:"worked,omitempty"`
	// Kept are the images that a rollback may need.
	Kept []string `json:"kept,omitempty"`
	// Project is the name of the project that has deployed last. It is empty if no client has told it.
	Project string `json:"project,omitempty"`
	// Repository identifies the one that has last deployed the app of the request. It is empty if that is unknown.
	Repository string `json:"repository,omitempty"`
	// Commit is the one from which the project has last deployed, as in a DeployRequest.
	Commit string `json:"commit,omitempty"`
	// Checkout is what the services of the request's owner come from.
	Checkout Checkout `json:"checkout,omitzero"`
	// Contents is only set between Pack and Unpack.
	Contents Contents `json:"contents,omitempty"`
}

// Certified reports whether something shows clients the certificate of the endpoint.
func (a Assigned) Certified() bool {
	d, shows := a.Deployment, func(s Service) bool { return s.Certificate == EndpointCertificate }
	return len(a.Servers)+len(a.Postgres) > 0 || d != nil && (d.Balancer.TLS != "" || len(d.Hosts()) > 0 || slices.ContainsFunc(d.Services, shows))
}

// DeployRequest is the body of PUT /v1/deployment.
type DeployRequest struct {
	Deployment Deployment        `json:"deployment"`
	Secrets    map[string]string `json:"secrets"`
	// Keep is for how many seconds replaced passwords stay valid; nil means KeepPasswords.
	Keep *int `json:"keep,omitempty"`
	// Recovered confirms that the stack has the data of BackupSpec.Recovering.
	Recovered bool `json:"recovered,omitempty"`
	// Base is the revision of the deployment that the sender has seen. If there is another one by now, the controllers refuse the
	// request. Empty means that they do not check this. It is in the URL, where older controllers ignore it.
	Base string `json:"-"`
	// Project is the name of the sender's project. Empty keeps the stack's. It is in the URL too.
	Project string `json:"-"`
	// RemovedApps are those that the deployment may stop, by no longer listing them. They are in the URL too.
	RemovedApps []string `json:"-"`
	// Head is what the services come from, for the history. It is in the URL too.
	Head Commit `json:"-"`
	// Checkout describes the files that the request was read from. nil keeps the stack's. It is in the URL too.
	Checkout *Checkout `json:"-"`
	// Commit is the sender's commit in git, as HASH@SECONDS. Empty keeps the stack's. It is in the URL too.
	Commit string `json:"-"`
	// ClosedPorts are the published ports that the firewall lets no client use, as in a ServiceStatus. nil keeps the stack's.
	// They are in the URL too.
	ClosedPorts []string `json:"-"`
	// Built says when devctl's own images were built, by their references. It is in the URL too, as REF@SECONDS.
	Built map[string]time.Time `json:"-"`
}

// EtcdMaxChanges is how many keys a stack's etcd changes in one transaction. etcd's own default is 128.
const EtcdMaxChanges = 600

// KeepPasswords is how long a replaced password stays valid, unless the user says otherwise.
const KeepPasswords = 24 * time.Hour

// DeployResponse is the response of PUT /v1/deployment.
type DeployResponse struct {
	Revision string `json:"revision"` // hash of the deployment
	Changed  bool   `json:"changed"`  // false if it already was the desired state
	Seq      int64  `json:"seq"`      // of the last event before this deployment
	// Degraded is set if only services from Compose files have changed, and the stack was not healthy before.
	Degraded bool `json:"degraded,omitempty"`
}

// WorkersRequest is the body of PUT /v1/workers.
type WorkersRequest struct {
	Count int `json:"count"`
}

// WorkersResponse is the response of PUT /v1/workers.
type WorkersResponse struct {
	Before int      `json:"before"` // the previous number of workers
	Ended  []string `json:"ended"`  // IDs of the removed machines
	// Minimum is set if the workers follow the load. The count is then their new minimum.
	Minimum bool `json:"minimum,omitempty"`
}

// JoinRequest is the body of POST /v1/join. A new node uses its role's bootstrap certificate to request its own
// certificate.
type JoinRequest struct {
	Identity
	CSR string `json:"csr"` // PEM
}

// JoinResponse is the response of POST /v1/join.
type JoinResponse struct {
	Certificate string `json:"certificate"` // PEM; the common name is the node's name
}

// Event describes something that happened in the cluster.
type Event struct {
	Seq     int64     `json:"seq"` // increases over the life of the stack; use it to request later events
	Time    time.Time `json:"time"`
	Level   string    `json:"level"` // info | warning | error
	Node    string    `json:"node,omitempty"`
	Unit    string    `json:"unit,omitempty"`
	Message string    `json:"message"`
	// Detail marks a routine step of devctl's own work, such as a changed unit or file.
	Detail bool `json:"detail,omitempty"`
}

// HashOf returns the SHA-256 of a text, in hex.
func HashOf(text string) string {
	hash := sha256.Sum256([]byte(text))
	return hex.EncodeToString(hash[:])
}

// HasVolumes reports whether the stack has a plain or a replicated volume.
func (a Assigned) HasVolumes() bool { return len(a.Volumes)+len(a.Folders) > 0 }
