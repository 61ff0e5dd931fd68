package driver

import (
	"context"
	"encoding/json"
	"slices"

	"devctl/stacks"
)

// Resource is a resource of a cloud, with its type and name in the program.
type Resource struct {
	Type, Name, ID string
	Properties     map[string]any // if it is in the state
	// Extra is set if the state has another resource with this name. A repeated request has created this one, or it is a
	// replacement whose answer was lost.
	Extra bool
}

// Decode fills a struct with the properties. It skips those of another type, such as values that are not known yet.
func (r Resource) Decode(into any) {
	text, _ := json.Marshal(r.Properties) // they come from JSON
	_ = json.Unmarshal(text, into)
}

// Account finds resources in the account of a stack.
type Account interface {
	// Unsaved returns the resources of a stack that are not in its state. An update leaves them behind if it is killed before
	// the cloud answers, or if a request takes effect but fails. Their tags or descriptions contain id, see
	// components.StackID. So they do not belong to another stack with the same name. saved are the resources in the state.
	Unsaved(ctx context.Context, spec *stacks.Spec, id string, saved []Resource) ([]Resource, error)
	// Unmarked names unused resources that an interrupted update may have created, but that cannot show their owner.
	// known are the stack's own resources. With all, it also looks for a second address, which a repeated request creates.
	Unmarked(ctx context.Context, spec *stacks.Spec, known []Resource, all bool) ([]Unmarked, error)
}

// Keeper is an Account that refuses to delete some resources.
type Keeper interface {
	// Undeletable returns those of the saved resources.
	Undeletable(ctx context.Context, saved []Resource) ([]Undeletable, error)
}

// Undeletable is a resource that outlives its stack.
type Undeletable struct {
	Resource
	Remnant
}

// Remnant is something that stays in an account after destroy.
type Remnant struct {
	What, Cost string
	Removal    string // how users delete it
}

// Unmarked is a resource that only the user can delete safely.
type Unmarked struct {
	Name   string
	Remedy string // how to delete it
}

// Unsaved returns the resources that are not in the state. It marks the extras.
func Unsaved(made, saved []Resource) []Resource {
	var left []Resource
	for _, r := range made {
		same := func(s Resource) bool { return s.Type == r.Type && s.ID == r.ID }
		if slices.ContainsFunc(saved, same) {
			continue
		}
		r.Extra = Has(saved, r.Type, r.Name) || Has(left, r.Type, r.Name)
		left = append(left, r)
	}
	return left
}

// Has reports whether a resource has the type and the name.
func Has(all []Resource, typ, name string) bool {
	return slices.ContainsFunc(all, func(r Resource) bool { return r.Type == typ && r.Name == name })
}

// OfType returns the resources that have the type.
func OfType(all []Resource, typ string) []Resource {
	return slices.DeleteFunc(slices.Clone(all), func(r Resource) bool { return r.Type != typ })
}

// HasID reports whether a resource has the ID.
func HasID(all []Resource, id string) bool {
	return slices.ContainsFunc(all, func(r Resource) bool { return r.ID == id })
}

// UnmarkedBucket names a bucket for Account.Unmarked, if it is empty and not known.
func UnmarkedBucket(ctx context.Context, bucket, remedy string, known []Resource, isEmpty func(context.Context, string) (bool, error)) ([]Unmarked, error) {
	if HasID(known, bucket) {
		return nil, nil
	}
	if empty, err := isEmpty(ctx, bucket); err != nil || !empty {
		return nil, err
	}
	return []Unmarked{{Name: "the empty bucket " + bucket, Remedy: remedy}}, nil
}

// Sweeper deletes machines and tags that the engine does not know.
type Sweeper interface {
	// Strays finds the strays of a stack. saved are the resources in its state.
	Strays(ctx context.Context, stack string, saved []Resource) ([]Stray, error)
	RemoveStray(ctx context.Context, s Stray) error
	// RemoveTag deletes a tag, unless resources still have it.
	RemoveTag(ctx context.Context, name string) (stays bool, err error)
}

// Stray is a main or data node, or the pool of workers, that exists but is not in the stack's state. An update leaves it
// behind if it is killed while the cloud creates the machines. The next update would create them again.
type Stray struct {
	Title string // for messages
	ID    string
	Pool  bool
}
