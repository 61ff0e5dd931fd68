// Package facts says how the providers differ. It is pure, so nodes and other pure packages can use it.
package facts

import "time"

// Clouds returns all clouds.
func Clouds() []Cloud { return []Cloud{aws, digitalOcean} }

// Cloud contains the facts about one cloud.
type Cloud struct {
	Name string // in specs and on the wire; also the name of its Pulumi package

	// Words for messages.
	Title    string // the cloud itself
	Machines string // its machines
	Console  string // where users change resources by hand
	Replacer string // what replaces outdated workers

	// Zones is set if a region has several zones.
	Zones bool
	// Slots is set if the cloud starts a new machine for a main or data node whose machine has ended.
	Slots bool
	// FixedMains is set if the addresses of the main nodes are known before their machines exist.
	FixedMains bool
	// Anonymous is set if machines have no permissions of their own. They only read public objects and signed URLs.
	// Controllers cannot store objects or start machines.
	Anonymous bool
	// BlocksVRRP is set if firewalls do not let VRRP pass. The load balancers then elect one of them in etcd.
	BlocksVRRP bool
	// HidesBackups is set if main nodes may add and read backups, but not list them.
	HidesBackups bool

	// EndpointToken names the secret with which Anonymous machines move the endpoint's address.
	EndpointToken string
	// UserData is the maximum size of user data in bytes, before any base64 encoding for an API.
	UserData int
	// ResizePause is how long the cloud waits between two changes of the number of workers.
	ResizePause time.Duration
	// ImageMonths is how long Fedora keeps the machine image of a release there. It is 0 if the stack has its own copy.
	ImageMonths int
	// BucketURL returns the URL that machines use for a bucket, without a slash at the end.
	BucketURL func(region, bucket string) string
}

// Of returns the cloud with the given name. For other names, such as local, it returns the zero value.
func Of[Name ~string](name Name) Cloud {
	for _, c := range Clouds() {
		if c.Name == string(name) {
			return c
		}
	}
	return Cloud{}
}

// Names returns the names of all clouds.
func Names() (names []string) {
	for _, c := range Clouds() {
		names = append(names, c.Name)
	}
	return names
}

// EndpointTokens returns the EndpointToken of each cloud that has one.
func EndpointTokens() (secrets []string) {
	for _, c := range Clouds() {
		if c.EndpointToken != "" {
			secrets = append(secrets, c.EndpointToken)
		}
	}
	return secrets
}
