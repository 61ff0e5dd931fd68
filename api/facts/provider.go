package facts

// The providers that are not clouds.
const (
	Local   = "local"   // containers in the user's Docker
	Servers = "servers" // machines that the user already has
)

// Provider contains the facts that every provider has. Code asks for the one that it depends on, and not for a name.
type Provider struct {
	// Remote is set if the stack runs outside the user's machine. A team shares it, and clients use a real domain.
	Remote bool
	// Rented is set if devctl creates and deletes the machines, in a region of an account. See Of for more facts.
	Rented bool
	// Installed is set if devctl installs its nodes on machines that already run. An ID of the installation stands for
	// the machine and its disk, and users reach a node at the machine's own address.
	Installed bool
	// WholeMachines is set if nodes have an SSH server and a DHCP client, whose ports services cannot use.
	WholeMachines bool
	// CoreOS is set if machines boot Fedora CoreOS. devctl then manages the whole system, including its SSH keys.
	CoreOS bool
	// ElasticWorkers is set if workers come and go, and get their names from their machines.
	ElasticWorkers bool
	// Disks is set if volumes are on separate disks of the data nodes. Otherwise, they are in a folder of each worker.
	Disks bool

	// Firewall is set if clients only reach the ports that an update has opened.
	Firewall bool
	// LimitsEgress is set if the firewall also blocks connections that leave the stack.
	LimitsEgress bool
	// ChecksSources is set if the network keeps a machine from taking another address.
	ChecksSources bool
	// MappedEndpoint is set if the provider chooses the endpoint's address, and translates it to that of a machine.
	MappedEndpoint bool

	// OwnBucket is set if each stack has a bucket for its images and configs.
	OwnBucket bool
	// BackupBucket is set if a stack keeps its backups in a bucket of its cloud, which devctl creates.
	BackupBucket bool
	// Depot is set if the main nodes keep the images, and the backups unless the spec names a bucket in any store.
	Depot bool
	// ImageArchives is set if machines start without images, and load them from archives.
	ImageArchives bool
	// SnapshotsOnNodes is set if main nodes have a folder for etcd's snapshots.
	SnapshotsOnNodes bool
}

var (
	local = Provider{SnapshotsOnNodes: true}

	servers = Provider{
		Remote: true, Installed: true, WholeMachines: true,
		Firewall: true,
		Depot:    true, ImageArchives: true, SnapshotsOnNodes: true,
	}

	everyCloud = Provider{
		Remote: true, Rented: true, WholeMachines: true, CoreOS: true, ElasticWorkers: true, Disks: true,
		Firewall: true, LimitsEgress: true, ChecksSources: true, MappedEndpoint: true,
		OwnBucket: true, BackupBucket: true, ImageArchives: true,
	}
)

// For returns the facts about a provider. Local stacks often leave out its name, so unknown names count as Local.
func For[Name ~string](name Name) Provider {
	switch {
	case name == Servers:
		return servers
	case Of(name).Name != "":
		return everyCloud
	}
	return local
}
