package driver

// Type describes a type of resource in previews.
type Type struct {
	One, Many string
	// Group is the fixed group of the type. If it is empty, the group depends on the role.
	Group string
	Part  Part
	// Opens is set if a change affects who can connect.
	Opens bool
	// NoImport is set if the provider cannot import the type.
	NoImport bool
	// Follows are properties that only change because of other changes, such as versions and hashes.
	Follows []string

	By       string   // who starts and stops the machines when the resource changes, if the cloud does
	Sizes    []string // properties with the number of machines
	Template string   // property of a PartPool that describes its machines
}

// Groups of a preview, in addition to the roles.
const (
	GroupNetwork   = "network"
	GroupEndpoint  = "endpoint"
	GroupSecrets   = "secrets"
	GroupArtifacts = "artifacts"
	GroupOther     = "other"
)

// Part is what a resource is for a stack. It is zero if a change affects neither machines nor data.
type Part int

// Parts.
const (
	PartNetwork Part = iota + 1
	PartBucket
	PartDisk
	PartLocalNodes // all nodes of a role on a local stack, or on the user's own servers
	PartMachine
	PartConfig       // an object that may contain the configuration of each PartMachine of a role
	PartScalingGroup // the slot of a node, or all workers
	PartTemplate     // describes the machines of a PartScalingGroup
	PartInterface    // of the machine in a slot
	PartPool         // all workers, and their template
)
