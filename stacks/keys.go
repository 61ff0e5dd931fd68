package stacks

import (
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/version"
	"devctl/internal/kinds/window"
)

type key struct {
	path string // path in `config`, for example devctl:nodes.main.count
	doc  string // description for the schema
	want string // completes the sentence "must be …"
	// field returns the destination of the value: *bool, *int, *string, *[]string, *PortCIDRs, *Tags, *Size or *Duration.
	// If it is nil, the key is a mapping of other keys.
	field    func(*Spec) any
	min, max int      // limits of a number, a size or the length of a list; max 0 means no limit
	enum     []string // valid strings
	names    []string // valid keys of PortCIDRs, in addition to ports
	odd      bool     // only odd numbers
	wholeGiB bool     // only sizes in whole GiB
	pattern  string   // of a string or each item of a list
	// check finds errors that a pattern cannot, in a string or in each item of a list. Its result completes the
	// sentence "devctl:… is …" instead of want. "" means that the value is valid.
	check    func(string) string
	required bool
	// provider is the only provider that uses the key. Empty means all. If such a key is required, it is only required
	// for this provider.
	provider string
	example  any
	preset   any   // the default of a kind's key
	items    []key // in a list of mappings, whose field is a slice of structs
}

const namespace = "devctl:"

// formatKey has the version of the spec's format.
const formatKey = namespace + "format"

// Limits of the address plan in derive.go, of etcd and of Redis Cluster.
const (
	minMains, maxMains   = 1, 9
	maxWorkers           = api.MaxWorkers
	maxLocalWorkers      = dataOffset - workerOffset - 1
	minShards            = 3
	minPort, maxPort     = 1024, 65535
	minPrefix, maxPrefix = 16, 24
	maxBackups           = 1000
	minMemory            = 8 * MiB
)

const (
	patternLabel    = `^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`
	patternDomain   = `^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$`
	patternSize     = `^([1-9][0-9]*)(KiB|MiB|GiB)$`
	patternDuration = `^[1-9][0-9]{0,5}(s|m|h)$`
	patternNetwork  = `^([0-9]{1,3}\.){3}[0-9]{1,3}/(1[6-9]|2[0-4])$`
	patternCIDR     = `^([0-9]{1,3}\.){3}[0-9]{1,3}/[0-9]{1,2}$`
	patternAddress  = `^([0-9]{1,3}\.){3}[0-9]{1,3}$`
	patternMachine  = `^[A-Za-z0-9][A-Za-z0-9._-]*$`
)

const exampleSSHKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIIBz6mO9qHyJTMuiPkPmkyuQVR+hfTBRg2W1KRA0v4nW you@example"

const (
	wantShards  = "a number from 3 to 64, or 0 for no Redis: Redis Cluster needs three primaries to agree on a failover"
	wantPort    = "a port from 1024 to 65535"
	wantMachine = "the name of one of the provider's machine types"
)

// keys returns all keys of a spec. Each mapping comes before its content.
func keys() []key {
	format := key{path: formatKey, example: version.SpecFormat, min: 1, max: version.SpecFormat,
		doc:   "Version of this file's format. Default: 1.",
		want:  "the version of the file's format, for example 1",
		field: func(s *Spec) any { return &s.format }}
	return slices.Concat(commonKeys(), cloudKeys(), []key{serversKey, architectureKey, format})
}

// KeyDoc returns the description of a key, which must exist.
func KeyDoc(path string) string {
	all := keys()
	return all[slices.IndexFunc(all, func(k key) bool { return k.path == path })].doc
}

func inEndpoint(k key) bool { return strings.HasPrefix(k.path, "devctl:endpoint.") }

// commonKeys returns the keys that are not specific to one provider.
func commonKeys() []key {
	return slices.Concat([]key{
		{path: "devctl:provider", required: true, example: ProviderLocal,
			doc:   "Where the stack runs: containers on this machine, your own servers, or a cloud.",
			want:  "local, servers, aws or digitalocean",
			enum:  []string{ProviderLocal, ProviderServers, ProviderAWS, ProviderDigitalOcean},
			field: func(s *Spec) any { return &s.Provider }},
		{path: "devctl:domain", example: "local.devctl.test",
			doc:     "DNS domain of the stack. Default: the stack's name below devctl.test.",
			want:    "a lower-case DNS name, for example local.devctl.test",
			pattern: patternDomain,
			field:   func(s *Spec) any { return &s.Domain }},

		{path: "devctl:network", doc: "The private network, and the zones over which nodes are spread.",
			want: "a mapping with the keys cidr and zones"},
		{path: "devctl:network.cidr", example: "198.18.0.0/24",
			doc: "IPv4 range of the network. It determines the addresses: the endpoint gets .10, main nodes start at .11, " +
				"workers at .21 and data nodes at .101. On AWS each zone gets an eighth of it. " +
				"Default on clouds: 10.10.0.0/16.",
			want:    "an IPv4 range from /16 to /24, for example 198.18.0.0/24",
			pattern: patternNetwork, check: checkNetwork,
			field: func(s *Spec) any { return &s.Network.CIDR }},
		{path: "devctl:network.zones", example: []string{"a", "b", "c"}, min: 1,
			doc: "Failure zones. devctl spreads the nodes of each role over them. On AWS they are availability zones, by default " +
				"those of the region that end in a, b and c. There, existing nodes stay in their zone until `up --allow-replace` names them. DigitalOcean has none.",
			want:    "a list of one or more zone names, each a lower-case DNS label, for example [a, b, c]",
			pattern: patternLabel,
			field:   func(s *Spec) any { return &s.Network.Zones }},

		{path: "devctl:nodes", doc: "Number and type of the machines of each role.",
			want: "a mapping with the keys main, worker and data"},
		{path: "devctl:nodes.main", doc: "Main nodes: etcd and the controllers.",
			want: "a mapping with the keys count and machineType"},
		{path: "devctl:nodes.main.count", example: 3, min: minMains, max: maxMains, odd: true,
			doc:   "Number of main nodes. A single one keeps etcd on a disk. The stack can get more later, but cannot go back to 1.",
			want:  "1, 3, 5, 7 or 9: an even number of etcd members does not tolerate more failures",
			field: func(s *Spec) any { return &s.Nodes.Main.Count }},
		machineType("main", func(s *Spec) any { return &s.Nodes.Main.MachineType }),
		{path: "devctl:nodes.worker", doc: "Worker nodes: load balancers and services.",
			want: "a mapping with the keys min, max, machineType and autoscale"},
		{path: "devctl:nodes.worker.min", example: 2, min: 0, max: maxWorkers,
			doc: "Number of workers. If their number changes, it is the minimum and initial one. With 2 or more, two of them run the load balancers. With 1, clients wait while it is offline. " +
				"With 0, the main nodes of a local stack run everything, as on your own servers. An existing stack cannot change to or from 0.",
			want:  "a number from 1 to 500, or from 0 to 79 on the local provider",
			field: func(s *Spec) any { return &s.Nodes.Worker.Min }},
		{path: "devctl:nodes.worker.max", example: 2, min: 0, max: maxWorkers,
			doc:   "Maximum number of workers, for autoscale and devctl scale. A local stack also adds workers when Redis servers need room. Default: min.",
			want:  "a number from min to 500, to 79 on the local provider",
			field: func(s *Spec) any { return &s.Nodes.Worker.Max }},
		machineType("worker", func(s *Spec) any { return &s.Nodes.Worker.MachineType }),
		{path: autoscaleKey, doc: "Autoscales the workers between min and max. Default: off.",
			want: "a mapping with the keys cpu, upAfter and downAfter"},
		{path: autoscaleKey + ".cpu", example: 70, min: 20, max: 95,
			doc:   "CPU usage in percent above which a worker is busy. Any key of autoscale turns autoscaling on. Default: 70.",
			want:  "a number from 20 to 95",
			field: func(s *Spec) any { return &s.Nodes.Worker.Autoscale.CPU }},
		{path: autoscaleKey + ".upAfter", example: "2m", min: int(10 * time.Second), pattern: patternDuration,
			doc:   "How long a worker must be busy until instances move or workers are added. Default: 2m.",
			want:  "a time of 10s or more in s, m or h, for example 2m",
			field: func(s *Spec) any { return &s.Nodes.Worker.Autoscale.UpAfter }},
		{path: autoscaleKey + ".downAfter", example: "10m", min: int(10 * time.Second), pattern: patternDuration,
			doc:   "How long fewer workers must be enough until one is removed. Default: 10m.",
			want:  "a time of 10s or more in s, m or h, for example 10m",
			field: func(s *Spec) any { return &s.Nodes.Worker.Autoscale.DownAfter }},
		{path: "devctl:nodes.data", doc: "Data nodes: Redis, and on clouds the services with volumes.",
			want: "a mapping with the keys count, max, machineType and disk"},
		{path: "devctl:nodes.data.count", example: 3, min: 0,
			doc: "Number of data nodes, 0 without Redis and disks. It must be at least the number of shards, so that losing one node leaves a majority of " +
				"primaries. It must also be greater than replicas.",
			want:  "a number from 3: losing one data node must leave a majority of primaries",
			field: func(s *Spec) any { return &s.Nodes.Data.Count }},
		{path: "devctl:nodes.data.max", example: 5, min: 1, max: api.MaxMembers,
			doc: "Maximum number of data nodes, on clouds with disks. On AWS, the stack adds data nodes when Redis servers need room. " +
				"On DigitalOcean, it limits devctl scale.",
			want:  "a number from count to 192",
			field: func(s *Spec) any { return &s.Nodes.Data.Max }},
		machineType("data", func(s *Spec) any { return &s.Nodes.Data.MachineType }),
		{path: "devctl:nodes.data.disk", example: "20GiB", min: int(GiB), wholeGiB: true,
			doc: "Size of each data node's disk for the volumes of your own services, on clouds only. The disk outlives the node's machine. " +
				"It can grow, but not shrink. Default: no disk.",
			want:  "a size in GiB, for example 20GiB",
			field: func(s *Spec) any { return &s.Nodes.Data.Disk }},

		{path: "devctl:redis", doc: "The Redis Cluster.",
			want: "a mapping with the keys shards, replicas, maxmemory, failover, open and engine"},
		{path: "devctl:redis.shards", example: 3, min: 0, max: api.MaxShards,
			doc:   "Number of shards. Redis Cluster needs three primaries to agree on a failover. With 0, the stack has no Redis and no data nodes.",
			want:  wantShards,
			field: func(s *Spec) any { return &s.Redis.Shards }},
		{path: "devctl:redis.replicas", example: 1, min: 0, max: 99,
			doc:   "Replicas of each primary. Each needs its own zone, so there can be at most one fewer than zones.",
			want:  "a number from 0 to 99",
			field: func(s *Spec) any { return &s.Redis.Replicas }},
		{path: "devctl:redis.maxmemory", example: "64MiB", min: int(minMemory),
			doc: "Memory for the data of each Redis instance, in KiB, MiB or GiB. At least 8MiB, because an empty Redis uses about 2MiB. " +
				"A data node needs 2.5 times that for each of its instances, plus 200MiB. `devctl status` warns if it has less.",
			want:    "a size of 8MiB or more in KiB, MiB or GiB, for example 64MiB",
			pattern: patternSize,
			field:   func(s *Spec) any { return &s.Redis.MaxMemory }},
		{path: "devctl:redis.open", example: true,
			doc: "Accept clients without a login, such as those from before Redis 6. Anyone who reaches the cluster can then read and " +
				"change all keys, and read the password of the replicas.",
			want:  "true or false",
			field: func(s *Spec) any { return &s.Redis.Open }},
		{path: "devctl:redis.engine", example: string(api.EngineValkey), want: "redis or valkey",
			doc: "The engine of the cluster and of new Redis servers: Redis 7.0 or Valkey 8. A running cluster changes " +
				"to Valkey in place, but only returns through a backup. Default: redis.",
			enum:  []string{string(api.EngineRedis), string(api.EngineValkey)},
			field: func(s *Spec) any { return &s.Redis.Engine }},
		{path: "devctl:redis.failover", doc: "When a replica is promoted if its primary does not respond.",
			want: "a mapping with the keys maxLag and maxWait"},
		{path: "devctl:redis.failover.maxLag", example: "30s", min: int(10 * time.Second),
			doc: "Maximum lag of a replica that is promoted at once. A replica that was disconnected for longer, or has lost its position, " +
				"waits for its primary, because only the primary has the latest writes.",
			want:    "a time of 10s or more in s, m or h, for example 30s",
			pattern: patternDuration,
			field:   func(s *Spec) any { return &s.Redis.Failover.MaxLag }},
		{path: "devctl:redis.failover.maxWait", example: "3m", min: int(time.Second),
			doc:     "How long a replica with older data waits for its primary before it is promoted anyway.",
			want:    "a time of 1s or more in s, m or h, for example 3m",
			pattern: patternDuration,
			field:   func(s *Spec) any { return &s.Redis.Failover.MaxWait }},

		{path: "devctl:endpoint", doc: "Where clients connect.",
			want: "a mapping with the keys port, statsPort, tls, address, clientCidrs, portCidrs, trustedProxies and balancers"},
		{path: "devctl:endpoint.port", example: 7010, min: minPort, max: maxPort, want: wantPort,
			doc:   "Port on which the load balancers accept Redis clients.",
			field: func(s *Spec) any { return &s.Endpoint.Port }},
		{path: "devctl:endpoint.statsPort", example: 7020, min: minPort, max: maxPort, want: wantPort,
			doc:   "Port of the load balancers' stats page.",
			field: func(s *Spec) any { return &s.Endpoint.StatsPort }},
		{path: tlsKey, example: api.TLSOptional, want: "none, optional or required",
			doc: "Whether Redis clients encrypt their connections. With optional, the same ports accept clients with and without TLS. With required, " +
				"they refuse clients without it, and the stats page uses HTTPS. Default: none on the local provider, required elsewhere.",
			enum:  []string{tlsNone, api.TLSOptional, api.TLSRequired},
			field: func(s *Spec) any { return &s.Endpoint.TLS }},
		{path: "devctl:endpoint.address", example: "198.18.0.10",
			doc: "Address that moves between the load balancers. Default: .10 of the network. Clouds assign their own. " +
				"On servers, it is a free address in their shared LAN, and there is none by default.",
			want:    "an IPv4 address, for example 198.18.0.10",
			pattern: patternAddress, check: checkAddress,
			field: func(s *Spec) any { return &s.Endpoint.Address }},
		{path: clientCIDRsKey, example: []string{"203.0.113.0/24"},
			doc: "Ranges from which clients can connect to the load balancers, except at the ports in portCidrs. " +
				"Default: everyone for hostnames, on servers also for published ports 80 and 443, and otherwise none. " +
				"Not for the local provider, where only this machine can connect.",
			want:    "a list of IPv4 ranges, for example [203.0.113.0/24]",
			pattern: patternCIDR, check: CheckCIDR,
			field: func(s *Spec) any { return &s.Endpoint.ClientCIDRs }},
		{path: portCIDRsKey, example: PortCIDRs{"443": {"0.0.0.0/0"}}, names: portNames(),
			doc: "Ranges of clients for single ports, instead of clientCidrs. A key is a published port, such as 443, 514/udp or 9000-9100, or one of " +
				strings.Join(portNames(), ", ") + ". An empty list closes the port. Not for the local provider.",
			want:  "a mapping from ports to lists of IPv4 ranges, for example {443: [0.0.0.0/0]}",
			field: func(s *Spec) any { return &s.Endpoint.PortCIDRs }},
		{path: "devctl:endpoint.trustedProxies", example: []string{"203.0.113.0/24"},
			doc:     "Ranges of proxies in front of the stack, such as a CDN. Services get their X-Forwarded-For and X-Forwarded-Proto. Default: none.",
			want:    "a list of IPv4 ranges, for example [203.0.113.0/24]",
			pattern: patternCIDR, check: CheckCIDR,
			field: func(s *Spec) any { return &s.Endpoint.TrustedProxies }},
	}, lists.Filter(kindKeys(), inEndpoint), []key{
		{path: "devctl:backups", doc: "Backups of the stack, which the controllers create. They are kept when the stack is deleted.",
			want: "a mapping with the keys every, keep, hours, timeZone, bucket, endpoint, region and virtualHosted"},
		{path: "devctl:backups.every", example: "6h",
			doc:     "Time between two backups, in minutes or hours. Default: 6h. With never, only `devctl backup create` and `devctl destroy` create them.",
			want:    "never, or a number of minutes or hours, for example 30m or 6h",
			pattern: `^(never|[1-9][0-9]{0,3}[mh])$`,
			field:   func(s *Spec) any { return &s.Backups.Every }},
		{path: "devctl:backups.keep", example: 28, min: 1, max: maxBackups,
			doc:   "Number of backups to keep. Default: 28. Additional backups do not make one go earlier than the schedule would. Not for a bucket, whose lifecycle rules delete old ones.",
			want:  "a number from 1 to 1000",
			field: func(s *Spec) any { return &s.Backups.Keep }},
		{path: "devctl:backups.hours", example: "03:30-05:00",
			doc:  "Hours in which full backups and the weekly verification start. Default: 01:00-03:00.",
			want: window.WantHours, check: window.CheckHours,
			field: func(s *Spec) any { return &s.Backups.Hours }},
		{path: "devctl:backups.timeZone", example: "America/New_York",
			doc:  "Time zone of these hours. Default: UTC.",
			want: window.WantZone, check: window.CheckZone,
			field: func(s *Spec) any { return &s.Backups.TimeZone }},
		{path: "devctl:backups.bucket", example: "example-backups",
			doc:     "Bucket for the backups, which are under the stack's name. On a cloud, `up` creates it in the stack's region. Default there: the name of the stack's own bucket with -backups. At devctl:backups.endpoint, you create it.",
			want:    "the name of a bucket, for example example-backups",
			pattern: patternBucket,
			field:   func(s *Spec) any { return &s.Backups.Bucket }},
	}, storeKeys, slices.DeleteFunc(kindKeys(), inEndpoint), []key{
		{path: "devctl:adminCidrs", example: []string{"192.0.2.0/24"},
			doc: "Ranges that can reach SSH and the stats page. With the local provider, only this machine can. " +
				"On servers, SSH is open to all by default, and the stats page is closed.",
			want:    "a list of IPv4 ranges, for example [192.0.2.0/24]",
			pattern: patternCIDR, check: CheckCIDR,
			field: func(s *Spec) any { return &s.AdminCIDRs }},
		{path: "devctl:apiCidrs", example: []string{"0.0.0.0/0"},
			doc:     "Ranges that can reach the controllers' API, which needs a certificate. Default: those that reach SSH.",
			want:    "a list of IPv4 ranges, for example [0.0.0.0/0]",
			pattern: patternCIDR, check: CheckCIDR,
			field: func(s *Spec) any { return &s.APICIDRs }},
		{path: "devctl:sshKeys", example: []string{exampleSSHKey},
			doc:   "SSH public keys for every node, in the format of authorized_keys.",
			want:  `a list of SSH public keys, each a line such as "ssh-ed25519 AAAA… you@example"`,
			check: checkSSHKey,
			field: func(s *Spec) any { return &s.SSHKeys }},

		{path: "devctl:services", example: []string{"team.yaml"},
			doc:     "Compose files with your own services, in the directory of this file. The workers run them. NAME=FILE puts a file into a separate project.",
			want:    "a list of Compose files, for example [team.yaml]",
			pattern: `^[^\s].*\.ya?ml$`,
			field:   func(s *Spec) any { return &s.Services }},
		envFileKey,
		{path: egressKey, example: PortCIDRs{"587": {"0.0.0.0/0"}, "5432": {"198.51.100.7/32"}},
			doc: "Where containers can connect outside the stack, by ports such as 587, 514/udp or 9000-9100. Ports 443, 53 and 53/udp are open unless you list them. " +
				"Default: everywhere on the local provider, at most HTTPS and DNS on clouds.",
			want:  "a mapping from ports to lists of IPv4 ranges, for example {587: [0.0.0.0/0]}, or {} for HTTPS and DNS",
			field: func(s *Spec) any { return &s.Egress }},

		{path: "devctl:state", doc: "Where Pulumi stores the state of the stack.",
			want: "a mapping with the keys backend and secrets"},
		{path: "devctl:state.backend", example: "s3://example-devctl-state?region=eu-central-1",
			doc: "Directory or bucket for the state, as the URL of a Pulumi backend. Default: devctl's data directory on this machine. " +
				"To share a stack with other users or CI, choose one that all of them can reach.",
			want:    "file:// and an absolute path, or s3:// and a bucket, for example s3://example-devctl-state?region=eu-central-1",
			pattern: `^(file:///|s3://[a-z0-9])[^\s]*$`,
			field:   func(s *Spec) any { return &s.State.Backend }},
		{path: "devctl:state.secrets", example: "awskms://alias/devctl?region=eu-central-1",
			doc:     "What encrypts the secrets in the state. Default: a passphrase, which devctl generates.",
			want:    "passphrase, or awskms:// and a key, for example awskms://alias/devctl?region=eu-central-1",
			pattern: `^(passphrase|awskms://[^\s]+)$`,
			field:   func(s *Spec) any { return &s.State.Secrets }},
	}, butaneKeys(), releaseKeys, appKeys, destroyKeys)
}

// cloudKeys returns the keys that are specific to one provider.
func cloudKeys() []key {
	return []key{
		{path: "devctl:aws", doc: "Settings for the provider aws.", required: true, provider: ProviderAWS,
			want: "a mapping with the keys region, coreos, bucket, volumes, hostedZone, rulesPerGroup, tags and permissionsBoundary"},
		{path: "devctl:aws.region", example: "eu-central-1", required: true, provider: ProviderAWS,
			doc:     "AWS region. It contains the zones of the network.",
			want:    "the name of an AWS region, for example eu-central-1",
			pattern: `^[a-z]{2}(-[a-z]+)+-[0-9]$`,
			field:   func(s *Spec) any { return &s.AWS.Region }},
		{path: "devctl:aws.coreos", doc: "Operating system of the machines.", required: true, provider: ProviderAWS,
			want: "a mapping with the key release"},
		{path: "devctl:aws.coreos.release", example: "44.20260802.3.1", required: true, provider: ProviderAWS,
			doc: "Release of Fedora CoreOS. devctl uses its image in the region. A new release replaces every machine, " +
				"so you choose when to change it.",
			want:    "a release of Fedora CoreOS, for example 44.20260802.3.1",
			pattern: `^[0-9]{2}\.[0-9]{8}\.[0-9]+\.[0-9]+$`,
			field:   func(s *Spec) any { return &s.AWS.CoreOS.Release }},
		{path: "devctl:aws.bucket", example: "devctl-prod-example-com", provider: ProviderAWS,
			doc:     "Bucket for files that machines download at their first boot. " + docBucket,
			want:    wantBucket,
			pattern: patternBucket,
			field:   func(s *Spec) any { return &s.AWS.Bucket }},
		{path: "devctl:aws.volumes", doc: "Disks of the machines. They are encrypted gp3 volumes.", provider: ProviderAWS,
			want: "a mapping with the keys root and data"},
		{path: "devctl:aws.volumes.root", example: "16GiB", provider: ProviderAWS, min: int(minVolume), wholeGiB: true,
			doc:   "Disk of main nodes and workers. Default: 16GiB. At least 10GiB, because Fedora CoreOS needs 8GiB.",
			want:  wantVolume,
			field: func(s *Spec) any { return &s.AWS.Volumes.Root }},
		{path: "devctl:aws.volumes.data", example: "32GiB", provider: ProviderAWS, min: int(minVolume), wholeGiB: true,
			doc: "Disk of data nodes. Default: 16GiB. Redis stores its data there. While it rewrites its files, it needs three times " +
				"the size of the data in memory. The disk is deleted with its machine. A new machine copies the data from the other members of its shards.",
			want:  wantVolume,
			field: func(s *Spec) any { return &s.AWS.Volumes.Data }},
		{path: "devctl:aws.hostedZone", example: "Z0123456789ABCDEFGHIJ", provider: ProviderAWS,
			doc:     "ID of the Route 53 zone in which devctl creates a record for devctl:domain. Default: no record.",
			want:    "the ID of a hosted zone, for example Z0123456789ABCDEFGHIJ",
			pattern: `^Z[A-Z0-9]{1,31}$`,
			field:   func(s *Spec) any { return &s.AWS.HostedZone }},
		{path: "devctl:aws.rulesPerGroup", example: 120, provider: ProviderAWS, min: 1, max: 1000,
			doc:   "Your account's quota of inbound or outbound rules per security group. The preview refuses more rules. Default: 60.",
			want:  "a number from 1 to 1000",
			field: func(s *Spec) any { return &s.AWS.RulesPerGroup }},
		{path: "devctl:aws.tags", example: Tags{"team": "shop"}, provider: ProviderAWS,
			doc:   "Tags for all resources. A machine gets them when it starts, so a change replaces every machine.",
			want:  "a mapping from keys to texts, for example {team: shop}",
			field: func(s *Spec) any { return &s.AWS.Tags }},
		{path: "devctl:aws.permissionsBoundary", example: "arn:aws:iam::123456789012:policy/boundary", provider: ProviderAWS,
			doc:     "IAM policy that limits all roles that devctl creates. Default: none.",
			want:    "the ARN of a policy, for example arn:aws:iam::123456789012:policy/boundary",
			pattern: `^arn:aws:iam::([0-9]{12}|aws):policy/[!-~]+$`,
			field:   func(s *Spec) any { return &s.AWS.PermissionsBoundary }},

		{path: "devctl:digitalocean", doc: "Settings for the provider digitalocean.", required: true, provider: ProviderDigitalOcean,
			want: "a mapping with the keys region, coreos, bucket, project, hostedZone and manageDroplets"},
		{path: "devctl:digitalocean.region", example: "fra1", required: true, provider: ProviderDigitalOcean,
			doc:     "DigitalOcean region. It has no zones, so all machines are in one zone with the name of the region.",
			want:    "the name of a DigitalOcean region, for example fra1",
			pattern: `^[a-z]{3}[0-9]$`,
			field:   func(s *Spec) any { return &s.DigitalOcean.Region }},
		{path: "devctl:digitalocean.coreos", doc: "Operating system of the machines: an image to import, or one in your account.", required: true,
			provider: ProviderDigitalOcean,
			want:     "a mapping with the key url or the key imageId"},
		{path: "devctl:digitalocean.coreos.url", example: exampleImage, provider: ProviderDigitalOcean,
			doc:     "Download URL of the Fedora CoreOS image for DigitalOcean (qcow2.gz).",
			want:    "an https:// address of an image that ends in .qcow2.gz",
			pattern: `^https://[^\s]+\.qcow2\.gz$`,
			field:   func(s *Spec) any { return &s.DigitalOcean.CoreOS.URL }},
		{path: "devctl:digitalocean.coreos.imageId", example: "123456789", provider: ProviderDigitalOcean,
			doc:     "ID of a custom image in your account.",
			want:    `the ID of a custom image, in quotes, for example "123456789"`,
			pattern: `^[0-9]+$`,
			field:   func(s *Spec) any { return &s.DigitalOcean.CoreOS.ImageID }},
		{path: "devctl:digitalocean.bucket", example: "devctl-prod-example-com", provider: ProviderDigitalOcean,
			doc:     "Spaces bucket for files that machines download at their first boot. " + docBucket,
			want:    wantBucket,
			pattern: patternBucket,
			field:   func(s *Spec) any { return &s.DigitalOcean.Bucket }},
		{path: "devctl:digitalocean.project", example: "devctl-prod", provider: ProviderDigitalOcean,
			doc:     "Name of the DigitalOcean project that contains the resources. Default: devctl- and the stack's name.",
			want:    "a name of letters, digits, spaces and hyphens",
			pattern: `^[A-Za-z0-9]([A-Za-z0-9 -]{0,98}[A-Za-z0-9])?$`,
			field:   func(s *Spec) any { return &s.DigitalOcean.Project }},
		{path: "devctl:digitalocean.hostedZone", example: "devctl.test", provider: ProviderDigitalOcean,
			doc:     "Domain in your DigitalOcean account in which devctl creates a record for devctl:domain. Default: no record.",
			want:    "a lower-case DNS name, for example example.com",
			pattern: patternDomain,
			field:   func(s *Spec) any { return &s.DigitalOcean.HostedZone }},
		{path: "devctl:digitalocean.manageDroplets", example: true, provider: ProviderDigitalOcean,
			doc:   "Lets the controllers replace lost droplets and change the number of workers. They need the secret digitalocean-controller-token. Default: false.",
			want:  "true or false",
			field: func(s *Spec) any { return &s.DigitalOcean.ManageDroplets }},
	}
}

const (
	minVolume     = 10 * GiB
	wantVolume    = "a size of 10GiB or more in GiB, for example 16GiB"
	patternBucket = `^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$`
	wantBucket    = "the name of a bucket: 3 to 63 lower-case letters, digits and hyphens"
	docBucket     = "A new name replaces every machine. Default: devctl-, the stack's name, and the domain with hyphens for dots. " +
		"`devctl stack init` sets a name, so that you can change the domain."
	exampleImage = "https://builds.coreos.fedoraproject.org/prod/streams/stable/builds/44.20260802.3.1/x86_64/" +
		"fedora-coreos-44.20260802.3.1-digitalocean.x86_64.qcow2.gz"
)

func machineType(role string, field func(*Spec) any) key {
	return key{path: "devctl:nodes." + role + ".machineType", example: "t3.small", want: wantMachine, pattern: patternMachine, field: field,
		doc: "Machine type of the provider, with the processors of devctl:architecture. Not for the local provider, whose nodes are containers."}
}

// parent splits a path into the mapping (empty at the top level) and the name of the key.
func parent(path string) (mapping, name string) {
	if mapping, name, found := strings.CutLast(path, "."); found {
		return mapping, name
	}
	return "", path
}

// child joins a mapping and the name of a key. It is the inverse of parent.
func child(mapping, name string) string {
	if mapping == "" {
		return name
	}
	return mapping + "." + name
}
