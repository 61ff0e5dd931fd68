// Package driver defines what commands need from a cloud. internal/clouds lists the drivers.
package driver

import (
	"context"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/image/bundle"
	"devctl/stacks"
)

// Driver is what commands do on one cloud.
type Driver struct {
	// Buckets returns the client for the buckets in a region.
	Buckets func(ctx context.Context, region string, keys Keys) (bundle.Client, error)
	// Account opens the account of a stack. token is the value of Token.
	Account func(ctx context.Context, spec *stacks.Spec, token string, keys Keys) (Account, error)
	// Types describe resources in previews, by the last part of their type's name.
	Types map[string]Type
	// Remedies say what to do about errors that a second run alone may not solve, by a part of their message.
	Remedies map[string]string

	// The other fields are optional.

	// Token gives access to the cloud's API.
	Token Credential
	// CheckCredentials checks credentials that are not secrets of the stack. Its error says what to do.
	CheckCredentials func(ctx context.Context, spec *stacks.Spec) error
	// Environment signs in where Pulumi cannot, and returns the variables that give it the credentials.
	Environment func(ctx context.Context, spec *stacks.Spec) ([]string, error)
	// Schemes start the URLs of the state backends and secrets providers that need Environment.
	Schemes []string
	// Places finds the ranges of zones and the addresses of nodes in a state. Clouds with facts.Cloud.Zones need it.
	Places func(saved []Resource) (ranges, addresses map[string]string)
	// Slots opens the slots of a stack. Clouds with facts.Cloud.Slots need it.
	Slots func(ctx context.Context, spec *stacks.Spec) (Slots, error)
	// SignedURL returns a URL for a private object. Clouds with facts.Cloud.Anonymous need it.
	SignedURL func(bucketURL, object, accessKey, secretKey string) string
	// Snapshots and Backups list what controllers have stored in buckets, the latest first.
	Snapshots func(ctx context.Context, spec *stacks.Spec) ([]snapshot.Info, error)
	Backups   func(ctx context.Context, spec *stacks.Spec) ([]backup.Info, error)
	// Sweeper is for clouds whose Account does not find machines.
	Sweeper func(token string) Sweeper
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
