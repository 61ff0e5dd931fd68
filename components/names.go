package components

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"strings"

	"devctl/api"
	"devctl/internal/pki"
)

// Keys of the tags of all cloud resources. They contain no spaces and no slashes, so that instances can read their own
// tags from AWS's metadata service.
const (
	TagName  = "Name" // shown by consoles
	TagStack = api.TagStack
	TagRole  = "devctl:role" // only for resources of one role
	TagNode  = "devctl:node" // only for resources of one slot
	// TagMade says which stack a resource belongs to, and its name in the program. This finds resources that are in no state.
	TagMade = "devctl:made"
)

// StackID returns the ID of the stack whose authority has this certificate. Another stack with the same name has another
// one. A rotation of the authority does not change it.
func StackID(caCert string) string { return pki.Bundle(caCert).Origin() }

// Made returns the value of TagMade for a resource with this name in the program.
func Made(stackID, name string) string { return stackID + "/" + name }

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])[:HashLength]
}

// Tags are the tags of one resource.
type Tags map[string]string

// ForeignTag is a tag that someone else has added to a resource.
type ForeignTag struct {
	Key, Value string
	// PropagateAtLaunch is set if an autoscaling group passes the tag on to its machines.
	PropagateAtLaunch bool
}

// NewTags returns the tags of a resource that the whole stack shares. part has the same meaning as in api.ResourceName.
func NewTags(stack string, part ...string) Tags {
	return Tags{TagName: api.ResourceName(stack, part...), TagStack: stack}
}

// OfRole adds the tag for resources of a role.
func (t Tags) OfRole(role api.Role) Tags { return t.with(TagRole, string(role)) }

// OfNode adds the tags for resources of a slot.
func (t Tags) OfNode(node api.Identity) Tags {
	return t.with(TagRole, string(node.Role)).with(TagNode, node.Name)
}

func (t Tags) with(key, value string) Tags {
	more := maps.Clone(t)
	more[key] = value
	return more
}

// maxBucket is the maximum length of a bucket's name.
const maxBucket = 63

// Bucket returns the default name of a stack's bucket: devctl-<stack>-<domain with hyphens for dots>. All accounts of a
// cloud share the names of buckets, so the domain makes the name unique. A long name is cut and ends with a hash of the
// full name.
func Bucket(stack, domain string) string {
	name := api.ResourceName(stack, strings.ReplaceAll(domain, ".", "-"))
	if len(name) <= maxBucket {
		return name
	}
	hash := shortHash(name)
	return strings.TrimRight(name[:maxBucket-1-len(hash)], "-") + "-" + hash
}

// Hyphens replaces characters that names cannot contain: 10.20.0.0/20 becomes 10-20-0-0-20.
func Hyphens(text string) string { return strings.NewReplacer(".", "-", "/", "-").Replace(text) }
