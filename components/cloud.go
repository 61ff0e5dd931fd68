// Package components has the Pulumi component resources that make up a stacks.Cluster. They use the interface Cloud,
// which each folder below implements for one cloud. This package also contains what all clouds share: names,
// tags and access rules.
package components

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/ignition"
)

// Cloud creates the parts of an environment as Pulumi resources. Only its implementation knows which cloud it is.
type Cloud interface {
	// Boot returns this cloud's settings for machine configs. They only depend on the spec and on devctl, so no request
	// is necessary.
	Boot() Boot
	// Network creates the private network of the stack with the given zones, and its firewall.
	Network(ctx *pulumi.Context, args NetworkArgs) (Network, error)
	// Artifacts makes the node image, the service images and the daemon available to machines.
	Artifacts(ctx *pulumi.Context, args ArtifactsArgs) (Artifacts, error)
	// NodeGroup creates the machines of one role.
	NodeGroup(ctx *pulumi.Context, args NodeGroupArgs) (NodeGroup, error)
	// Endpoint reserves the address that moves between the load balancers.
	Endpoint(ctx *pulumi.Context, args EndpointArgs) (Endpoint, error)
}

// NetworkArgs describes a network.
type NetworkArgs struct {
	Stack string
	ID    pulumi.StringInput // see StackID; NewNetwork sets Stack if it is nil
	CIDR  string
	Zones []Zone
	Rules []Rule // of the firewall
	Disks bool   // data nodes attach disks for volumes
	// EtcdDisk is set if a main node attaches a disk too.
	EtcdDisk bool
	// NoFailover is set if the stack has only one main node and one load balancer.
	NoFailover bool
	// Egress is where the containers of services connect outside the stack, see EgressOf.
	Egress []api.Destination
	// MainEgress is where the controllers connect outside the stack, in addition to HTTPS.
	MainEgress []api.Destination
	// PublicData is set if the containers on data nodes need a public address to reach the internet.
	PublicData bool
	// ZoneLeaves is set if the stack still has a zone that the spec no longer lists. Its workers must move.
	ZoneLeaves bool
}

// Zone is a failure zone.
type Zone struct {
	Name string
	CIDR string // the zone's part of the network, or the whole network if zones have no separate parts
	// Slots is the part of CIDR for machines with an address from the spec. No other machine may get an address there.
	Slots string
	// Old is set if the spec no longer lists the zone, but some nodes are still there. It gets no new machines.
	Old bool
}

// Network is a created network.
type Network struct {
	ID pulumi.StringOutput // of the VPC

	// These are nil if the cloud has no such resources.
	SubnetIDs        pulumi.StringArray // one for each zone that is not Old
	RouteTableIDs    pulumi.StringArray
	SecurityGroupIDs pulumi.StringMap // by role
}

// ArtifactsArgs are the settings for Artifacts.
type ArtifactsArgs struct {
	Stack string
	// Services is set if the stack has services from Compose files.
	Services bool
}

// Artifacts contains what machines need to boot. A cloud keeps other results that only its NodeGroup needs.
type Artifacts struct {
	NodeImage pulumi.StringOutput // the machine image
	Store     pulumi.StringOutput // contains the daemon and service images: a volume or a bucket
	// Reader is the access key that signs URLs of private files in Store, as id and secret. It is nil if machines have
	// permissions of their own.
	Reader pulumi.StringMap
	// BackupKey is the value of api.SecretBackupBucket, or nil.
	BackupKey pulumi.StringInput
	// ImageKey is the value of api.SecretImageBucket, or nil.
	ImageKey pulumi.StringInput
	// Lookups are the cloud's answers to image lookups. They are part of the outputs, for offline previews. Nil if
	// there were no lookups.
	Lookups pulumi.StringMap
}

// Boot says where machines download files and look up other data, see ignition.RoleConfig. It is zero for local stacks.
type Boot struct {
	Platform  api.Platform
	Images    string
	Downloads []ignition.Download
	Copies    map[string]string
	Registry  string
}

// NodeGroupArgs describes a group of machines of one role.
type NodeGroupArgs struct {
	Stack string
	Role  api.Role
	// Nodes are the slots of the group, in order. Each has one machine with the slot's name and address. An Elastic
	// group has none.
	Nodes []api.Identity
	// Spares are more slots, which only have a machine while the controllers want one.
	Spares []api.Identity
	// StartsSpares is set if the machines may start and stop the spares of other groups.
	StartsSpares bool
	// Delegated is set if the controllers replace lost machines, see Delegator. An Elastic group then has no machines until devctl or
	// the controllers create them.
	Delegated bool
	// Elastic is set for a group whose size changes without the program. Its machines choose their own names.
	Elastic     *Elastic
	MachineType string // of the cloud; empty for local stacks
	DiskGiB     int    // size of each slot's disk for volumes; 0 if there is none
	EtcdDisk    bool   // the first slot has a disk for etcd, see DiskOf
	Network     Network
	Artifacts   Artifacts
	Endpoint    Endpoint // the load balancers move it
	// Config is the role's Ignition config without secrets. Changing it replaces the machines.
	Config string
	// Secrets is an Ignition config with the role's secret files. It must never be in user data, logs or previews.
	Secrets pulumi.StringOutput
	// DependsOn are resources that must be deleted after the machines, although the machines do not use them directly.
	DependsOn []pulumi.Resource
}

// Elastic contains the limits of a group's size. The group starts with Min machines, and keeps this number if nothing
// can resize it.
type Elastic struct{ Min, Max int }

// NodeGroup is a created group.
type NodeGroup struct {
	// Addresses are the addresses of the Nodes from outside the network, in slot order. Only main nodes need them. They
	// are known before the machines run.
	Addresses pulumi.StringArray
	// Inside are the private addresses of the Nodes and Spares, in slot order. Nil if the spec alone determines them.
	Inside pulumi.StringArray
	// Disks are the disks for volumes by node, see Disk.
	Disks pulumi.Map
	// Directory is the URL at which the cloud publishes the Addresses, if they change with the machines.
	Directory string
	// RoleARN names the role whose permissions the machines have. It is nil if the cloud has no roles.
	RoleARN pulumi.StringInput
}

// Disk returns an api.Disk as an output.
func Disk(id pulumi.IDOutput, device pulumi.StringInput, gib int) pulumi.Map {
	return pulumi.Map{"id": id, "device": device, "gib": pulumi.Int(gib)}
}

// NameTTL is how many seconds DNS servers may cache the endpoint's name. Its address does not change while the stack
// exists.
const NameTTL = 300

// EndpointArgs describes the stable address of the stack.
type EndpointArgs struct {
	Stack   string
	Domain  string // DNS name, if the cloud provides one
	Address string // requested address, if the cloud allows a choice
}

// Endpoint is a reserved address.
type Endpoint struct {
	Address pulumi.StringOutput
	// ID identifies the address when a load balancer asks the cloud to move it: the allocation's ID on AWS, the address
	// itself on DigitalOcean. It is empty if the cloud does not have to move the address.
	ID pulumi.StringOutput
}

// FixedEndpoint returns the endpoint of a Cloud that does not have to reserve or move its address.
func FixedEndpoint(address string) Endpoint {
	return Endpoint{Address: pulumi.String(address).ToStringOutput(), ID: pulumi.String("").ToStringOutput()}
}
