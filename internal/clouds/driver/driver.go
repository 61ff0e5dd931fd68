// Package driver defines what commands need from a cloud. internal/clouds lists the drivers.
package driver

import (
	"context"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/clouds/driver/process"
	"devctl/internal/clouds/price"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/image/bundle"
	"devctl/stacks"
)

// Driver is what commands do on one cloud. A function is nil if the cloud cannot do that.
type Driver struct {
	Traits

	// Buckets returns the client for the buckets in a region.
	Buckets func(ctx context.Context, region string, keys Keys) (bundle.Client, error)
	// Account opens the account of a stack. token is the value of Token.
	Account func(ctx context.Context, spec *stacks.Spec, token string, keys Keys) (Account, error)
	// Usage returns what the cloud charges for. Prices is devctl's own table. Clouds with an Account need both.
	Usage  func(Change) (before, after price.Usage)
	Prices func(region string) price.List
	// Policy returns the permissions that previews of a stack need, or those for its changes.
	Policy func(project string, spec *stacks.Spec, changes bool) string
	// Types describe resources in previews, by the last part of their type's name.
	Types map[string]Type
	// Protected are the types of the resources with components.HoldsData.
	Protected []string
	// WithData are the types of machines and disks. A stack without these has nothing to back up.
	WithData []string
	// Remedies say what to do about errors that a second run alone may not solve, by a part of their message.
	Remedies map[string]string

	// Token gives access to the cloud's API.
	Token Credential
	// CheckCredentials checks credentials that are not secrets of the stack. Its error says what to do.
	CheckCredentials func(ctx context.Context, spec *stacks.Spec) error
	// CheckAccount refuses credentials of another account than the one with the saved resources. region may be empty.
	CheckAccount func(ctx context.Context, region, token string, saved []Resource) error
	// UsualRegion returns the region in the user's own settings for the cloud, or "". It sends no request.
	UsualRegion func(ctx context.Context, getenv func(string) string) string
	// Environment signs in where Pulumi cannot, and returns the variables that give it the credentials.
	Environment func(ctx context.Context, spec *stacks.Spec) ([]string, error)
	// Schemes start the URLs of the state backends and secrets providers that need Environment.
	Schemes []string
	// Cipher returns the key that the URL of a secrets provider names after its scheme.
	Cipher func(address string) Cipher
	// Places finds the ranges of zones and the addresses of nodes in a state. Clouds with facts.Cloud.Zones need it.
	Places func(saved []Resource) (ranges, addresses map[string]string)
	// Complete adds to a spec what else only the state knows.
	Complete func(spec *stacks.Spec, saved []Resource)
	// KeepSavedTags is TagKeeper.KeepTags for the tags in a state. They are all that an offline preview knows.
	KeepSavedTags func(spec *stacks.Spec, saved []Resource)
	// CheckGone returns an error if a stack still runs after all in its state was destroyed.
	CheckGone func(ctx context.Context, spec *stacks.Spec) error
	// Remnants returns what devctl has created for a stack and destroy leaves, apart from the bucket and key of the state.
	Remnants func(spec *stacks.Spec) []Remnant
	// Migrate returns the resources that take the place of one in an older state, with the properties that differ.
	// It returns nil if the resource stays.
	Migrate func(old Resource) []Resource
	// SecretParts returns what a preview must hide of a secret. Some also contain public values, such as machine types.
	SecretParts func(secret string) []string
	// Slots opens the slots of a stack. Clouds with facts.Cloud.Slots need it.
	Slots func(ctx context.Context, spec *stacks.Spec) (Slots, error)
	// SignedURL returns a URL for a private object. Clouds with facts.Cloud.Anonymous need it.
	SignedURL func(bucketURL, object, accessKey, secretKey string) string
	// Snapshots and Backups list what controllers have stored, the latest first.
	Snapshots func(ctx context.Context, spec *stacks.Spec) ([]snapshot.Info, error)
	Backups   func(ctx context.Context, spec *stacks.Spec) ([]backup.Info, error)
	// Folder reads them on a cloud.
	Folder Folder
	// Stored takes its place where the spec says more than a region and a bucket.
	Stored Stored
	// Store is Folder for a store that a URL names.
	Store func(ctx context.Context, store api.ObjectStore, folder string) (BucketBackups, BucketSnapshots, error)
	// Sweeper is for clouds whose Account does not find machines.
	Sweeper func(token string) Sweeper
	// SnapshotPlace and BackupPlace say where controllers store these, unless it is a bucket of the spec.
	SnapshotPlace, BackupPlace func(stack string) string
	// Restorer lets commands restore etcd by replacing the main nodes. Without it, they use Folder and SSH.
	Restorer Restorer
	// Exec runs a command on a node. Without it, commands use SSH, and read logs through the controllers.
	Exec func(ctx context.Context, stack, node string, o process.Options) (exit int, err error)
	// Host is set if nodes run on this machine.
	Host *Host
}

// Traits are the differences between clouds that only commands must know. Package facts has those that nodes know too.
type Traits struct {
	// Rolls is set if an update replaces and deletes machines one by one, and waits for the stack before each.
	Rolls bool
	// InPlace is set if machines belong to the user. An update changes them, and nothing creates new ones.
	InPlace bool
	// FixedWorkers is set if the spec decides the names and the number of the workers.
	FixedWorkers bool
	// WorkerVolumes is set if volumes are on the workers' own disks, and are lost with them.
	WorkerVolumes bool
	// HostImages is set if nodes run the images and programs of this machine, instead of copies in a bucket.
	HostImages bool
	// OpenPorts is set if no firewall of the cloud is in front of published ports.
	OpenPorts bool
	// SpecSuffices is set if the program takes no authorities or addresses from the state.
	SpecSuffices bool
}

// Remedies for errors that several clouds have.
const (
	DetachDisk = "if the disk's node stays, detach the disk in the cloud's console"
	FreeBucket = "if this bucket is yours and empty, delete it in the cloud's console; otherwise, choose another bucket in the spec"
)

// Credential says where a secret is: in the stack's configuration if it was imported, or else in an environment variable.
type Credential struct{ Config, Env string }

// Key is an access key for a service of a cloud.
type Key struct {
	Service    string
	ID, Secret Credential
}

// Keys finds the value of a key.
type Keys func(ctx context.Context, key Key) (id, secret string, err error)

// Slots are the machines of main and data nodes on a cloud that replaces machines automatically.
type Slots interface {
	Machine(ctx context.Context, node api.Identity) (id, state string, err error)
	Replace(ctx context.Context, machine string) error
}

// Terminating starts the state of a machine that is about to stop.
const Terminating = "Terminating"
