package engine

import (
	"context"
	"encoding/json"
	"errors"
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
	after, urns, err := with(before, found)
	if err != nil {
		return fail(err)
	}
	if err := s.Import(ctx, after, false); err != nil {
		return fail(err)
	}
	_, err = s.run(ctx, "refresh", nil, func(ctx context.Context, stack *auto.Stack, stream chan<- events.EngineEvent, log io.Writer) error {
		_, err := stack.Refresh(ctx, optrefresh.EventStreams(stream), optrefresh.ProgressStreams(log), optrefresh.ErrorProgressStreams(log),
			optrefresh.Target(urns), optrefresh.Color("never"), optrefresh.SuppressOutputs())
		return err
	})
	return err
}

// with adds resources to an exported state. It only sets their IDs, so that a refresh reads everything else.
func with(exported []byte, found []Existing) (state []byte, urns []string, err error) {
	var file, deployment map[string]json.RawMessage
	var resources []json.RawMessage
	if err := errors.Join(json.Unmarshal(exported, &file), json.Unmarshal(file["deployment"], &deployment),
		json.Unmarshal(deployment["resources"], &resources)); err != nil {
		return nil, nil, err
	}
	known, err := decodeResources(file["deployment"])
	if err != nil {
		return nil, nil, err
	}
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
			if resources[i], err = withID(resources[i], r.ID); err != nil {
				return nil, nil, err
			}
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
		resources[i], err = json.Marshal(map[string]any{
			"urn": urn, "custom": true, "id": r.ID, "type": r.Type, "parent": parent, "provider": providers[pkg], "dependencies": needs,
			"customTimeouts": resource.CustomTimeouts{Delete: r.Deletion.Seconds()},
		})
		if err != nil {
			return nil, nil, err
		}
		urns = append(urns, urn)
	}
	if deployment["resources"], err = json.Marshal(resources); err != nil {
		return nil, nil, err
	}
	if file["deployment"], err = json.Marshal(deployment); err != nil {
		return nil, nil, err
	}
	state, err = json.Marshal(file)
	return state, urns, err
}

// withID returns a resource of the state with another ID. Providers may also have it among the outputs.
func withID(saved json.RawMessage, id string) (json.RawMessage, error) {
	var r map[string]any
	if err := json.Unmarshal(saved, &r); err != nil {
		return nil, err
	}
	r["id"] = id
	if outputs, _ := r["outputs"].(map[string]any); outputs["id"] != nil {
		outputs["id"] = id
	}
	return json.Marshal(r)
}
