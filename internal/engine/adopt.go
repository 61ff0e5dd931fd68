package engine

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/auto"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/events"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/optdestroy"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/optrefresh"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/common/tokens"
)

// Existing is a resource that exists but is not in the stack's state. ID has the form that its provider imports.
type Existing struct {
	Type, Name, ID string
	Deletion       time.Duration // time limit until the program sets one; 0 for that of the provider
	NoImport       bool          // its provider can only refresh it
}

// extra is in the names of extras only. Names of stacks, nodes and secrets cannot contain it.
const extra = "@"

// Extra returns the name for an existing resource if the state has another one with its own name. No program contains it.
func Extra(name, id string) string { return name + extra + id }

// IsExtra reports whether the name comes from Extra.
func IsExtra(name string) bool { return strings.Contains(name, extra) }

// DeleteExtras deletes the resources whose names come from Extra. Up would delete them last, but one may hold a name or an address
// that Up needs. For events see Preview.
func (s *Stack) DeleteExtras(ctx context.Context, each func(Event)) (Summary, error) {
	return s.destroy(ctx, "cleanup", each, optdestroy.Target([]string{"**" + extra + "**"}))
}

// Adopt adds resources to the state as they are. The next Up changes them to match the program, or deletes them if the
// program does not contain them. A resource that no longer exists is left out. Parts must follow the resource that they belong to.
//
// If the state has a resource with this type and name, it gets the ID. It keeps the inputs that its provider cannot read.
//
// `pulumi import` would do the same, but it needs a plugin for the program's language.
func (s *Stack) Adopt(ctx context.Context, found []Existing) error {
	fail := func(err error) error { return fmt.Errorf("add to the state of stack %q: %w", s.options.Stack, err) }
	before, err := s.Export(ctx)
	if err != nil {
		return fail(err)
	}
	var urns []string
	after, err := rewritten(before, func(known []stateResource, saved []savedResource) []savedResource {
		saved, urns = adopted(known, saved, found)
		return saved
	})
	if err != nil {
		return fail(err)
	}
	if err := s.Import(ctx, after, false); err != nil {
		return fail(err)
	}
	_, err = s.run(ctx, "refresh", nil, func(ctx context.Context, stack *auto.Stack, stream chan<- events.EngineEvent, log io.Writer) error {
		// Otherwise the engine asks for a diff with the inputs, which are missing. A provider may refuse that as invalid.
		stack.Workspace().SetEnvVar("PULUMI_ENABLE_LEGACY_REFRESH_DIFF", "true")
		_, err := stack.Refresh(ctx, optrefresh.EventStreams(stream), optrefresh.ProgressStreams(log), optrefresh.ErrorProgressStreams(log),
			optrefresh.Target(urns), optrefresh.Color("never"), optrefresh.SuppressOutputs())
		return err
	})
	return err
}

// adopted adds resources to a state. It only sets their IDs, so that a refresh reads everything else.
func adopted(known []stateResource, resources []savedResource, found []Existing) (_ []savedResource, urns []string) {
	stack := resource.URN(root(known).URN)
	var all []string
	providers := map[string]string{} // references by package
	for _, r := range known {
		if pkg, isProvider := strings.CutPrefix(r.Type, providerPrefix); isProvider {
			providers[pkg] = r.URN + "::" + r.ID
		} else if !structural(r.Type) {
			all = append(all, r.URN)
		}
	}
	for _, r := range found {
		pkg, _, _ := strings.Cut(r.Type, ":")
		// The next Up moves the resource into its component.
		urn, parent := string(resource.NewURN(stack.Stack(), stack.Project(), "", tokens.Type(r.Type), r.Name)), string(stack)
		if i := slices.IndexFunc(known, func(old stateResource) bool { return !old.PendingReplacement && !old.Delete && flat(old.URN) == urn }); i >= 0 {
			resources[i].setID(r.ID)
			urns = append(urns, known[i].URN)
			continue
		}
		// Nothing in the state depends on a new resource, so it can be deleted first. Only extras may depend on extras.
		needs := slices.DeleteFunc(slices.Clone(all), func(other string) bool { return IsExtra(urnName(other)) && !IsExtra(r.Name) })
		i := slices.IndexFunc(known, func(old stateResource) bool { return old.PendingReplacement && flat(old.URN) == urn })
		if i >= 0 { // it takes the place of the deleted one, because others may depend on that
			urn, parent, needs = known[i].URN, known[i].Parent, known[i].Dependencies
		} else {
			i, resources, all = len(resources), append(resources, nil), append(all, urn)
		}
		resources[i] = savedResource{
			"urn": urn, "custom": true, "id": r.ID, "type": r.Type, "parent": parent, "provider": providers[pkg], "dependencies": needs,
			"customTimeouts": resource.CustomTimeouts{Delete: r.Deletion.Seconds()},
		}
		if r.NoImport { // a provider takes a resource without outputs for an import
			resources[i]["outputs"] = map[string]any{"id": r.ID}
		}
		urns = append(urns, urn)
	}
	return resources, urns
}

// setID changes the ID. Providers may also have it among the outputs.
func (r savedResource) setID(id string) {
	r["id"] = id
	if outputs, _ := r["outputs"].(map[string]any); outputs["id"] != nil {
		outputs["id"] = id
	}
}
