package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/auto"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/events"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/optdestroy"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/optrefresh"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/common/tokens"
)

// Existing is a resource that exists but is not in the stack's state. ID has the form that its provider imports.
type Existing struct{ Type, Name, ID string }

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
	var root resource.URN
	var all []resource.URN
	providers := map[string]string{}  // references by package
	deleted := map[resource.URN]int{} // positions of resources that were deleted for their replacement
	for i, data := range resources {
		var r struct {
			URN                resource.URN `json:"urn"`
			Type, ID           string
			PendingReplacement bool
		}
		if err := json.Unmarshal(data, &r); err != nil {
			return nil, nil, err
		}
		pkg, isProvider := strings.CutPrefix(r.Type, "pulumi:providers:")
		switch {
		case isProvider:
			providers[pkg] = string(r.URN) + "::" + r.ID
		case r.Type == string(resource.RootStackType):
			root = r.URN
		default:
			all = append(all, r.URN)
		}
		if r.PendingReplacement {
			deleted[r.URN] = i
		}
	}
	for _, r := range found {
		pkg, _, _ := strings.Cut(r.Type, ":")
		urn := resource.NewURN(root.Stack(), root.Project(), "", tokens.Type(r.Type), r.Name)
		// Nothing in the state depends on a new resource, so it can be deleted first. Only extras may depend on extras.
		needs := slices.DeleteFunc(slices.Clone(all), func(other resource.URN) bool { return IsExtra(other.Name()) && !IsExtra(r.Name) })
		i, replaces := deleted[urn]
		if replaces { // it takes the old one's place, because others may depend on that
			var old struct{ Dependencies []resource.URN }
			if err := json.Unmarshal(resources[i], &old); err != nil {
				return nil, nil, err
			}
			needs = old.Dependencies
		} else {
			i, resources, all = len(resources), append(resources, nil), append(all, urn)
		}
		resources[i], err = json.Marshal(map[string]any{
			"urn": urn, "custom": true, "id": r.ID, "type": r.Type, "parent": root, "provider": providers[pkg], "dependencies": needs,
		})
		if err != nil {
			return nil, nil, err
		}
		urns = append(urns, string(urn))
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
