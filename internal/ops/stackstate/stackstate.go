// Package stackstate reads the engine's state of a stack, and refuses changes that would forget resources.
package stackstate

import (
	"context"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/internal/base/lists"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/pki"
	"devctl/stacks"
)

// State is the state of a stack, see engine.Stack.
type State interface {
	Exists() bool
	Basis(ctx context.Context, keyOutput string) (engine.Basis, error)
	Adopt(ctx context.Context, found []engine.Existing) error
	Disown(ctx context.Context, gone []engine.Existing) error
	Retain(ctx context.Context, kept []engine.Existing) error
	DeleteExtras(ctx context.Context, each func(engine.Event)) (engine.Summary, error)
}

// KeyOutput is a secret that a stack keeps until it is destroyed, or until an update changes its authority. It is the key for
// digests of secrets in saved plans.
const KeyOutput = "adminKey"

// Operation is a run of the engine that changes something.
type Operation func(ctx context.Context, each func(engine.Event)) (engine.Summary, error)

// ContinuedBy returns an operation whose errors name this command as the way to continue.
func (op Operation) ContinuedBy(command string) Operation {
	return func(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		summary, err := op(ctx, each)
		summary.Op = command
		return summary, err
	}
}

// Operate runs an operation as a step that users see. title and done name the step while it runs and afterwards.
type Operate func(ctx context.Context, op Operation, title, done string) (engine.Summary, error)

// Cloud is what the state says about a stack's cloud.
type Cloud struct {
	Id        string            // of the stack; empty if the program has not used the cloud yet
	secrets   map[string]string // imported
	Resources []driver.Resource
}

// Token returns the imported token for a cloud's API, if there is one.
func (s Cloud) Token(cloud string) string { return s.secrets[clouds.Driver(cloud).Token.Config] }

// Uses reports whether the stack has resources on a cloud.
func (s Cloud) Uses(cloud string) bool {
	return slices.ContainsFunc(s.Resources, func(r driver.Resource) bool { return strings.HasPrefix(r.Type, cloud+":") })
}

// resourceOf returns a resource of the state as drivers read it.
func resourceOf(r engine.BasisResource) driver.Resource {
	properties := map[string]any{}
	for name, p := range r.Properties {
		properties[name] = p.Value
	}
	id, _ := properties["id"].(string)
	return driver.Resource{Type: r.Type, Name: r.Name, ID: id, Properties: properties}
}

// ReadCloud reads what a state says about the cloud.
func ReadCloud(ctx context.Context, state State) (Cloud, error) {
	basis, err := state.Basis(ctx, KeyOutput)
	return CloudIn(basis), err
}

// CloudIn is ReadCloud for a state that was read already.
func CloudIn(basis engine.Basis) Cloud {
	s := Cloud{secrets: basis.Secrets}
	for _, r := range basis.Resources {
		if !r.Deleted {
			s.Resources = append(s.Resources, resourceOf(r))
		}
		if cert, _ := r.Properties["caCert"].Value.(string); cert != "" {
			s.Id = components.StackID(cert)
		}
	}
	return s
}

// CompleteSpec adds what only the state of a cloud stack knows: the authorities that it trusts, the disk of etcd, and
// where its zones and nodes are. These stay there, except the allowed nodes. See stacks.Spec.Keep.
func CompleteSpec(ctx context.Context, open func() (*engine.Stack, error), spec *stacks.Spec, allowed []string) error {
	if clouds.Driver(spec.Provider).SpecSuffices {
		return nil
	}
	stack, err := open()
	if err != nil {
		return err
	}
	basis, err := stack.Basis(ctx, "")
	if err != nil {
		return err
	}

	current := lists.Filter(basis.Resources, func(r engine.BasisResource) bool { return !r.Replaced })
	saved := lists.Map(current, resourceOf)
	if keep := clouds.Driver(spec.Provider).KeepSavedTags; keep != nil {
		keep(spec, saved)
	}
	return CompleteFrom(saved, spec, allowed)
}

// CompleteFrom is CompleteSpec for a state that was read already. It keeps no tags, because those in the state of an own
// program may be its provider's defaults.
func CompleteFrom(saved []driver.Resource, spec *stacks.Spec, allowed []string) error {
	if err := checkArchitecture(saved, spec); err != nil {
		return err
	}

	for _, r := range saved {
		if text, _ := r.Properties["caCert"].(string); r.Type == components.AuthorityType && pki.Bundle(text).Rotated() {
			spec.Authority.Trusted = pki.Bundle(text).Fingerprint()
		}
		if r.Name == stacks.EtcdDisk {
			spec.KeepEtcdDisk = true
		}
	}

	cloud := clouds.Driver(spec.Provider)
	if cloud.Complete != nil {
		cloud.Complete(spec, saved)
	}
	if cloud.Places != nil {
		ranges, addresses := cloud.Places(saved)
		spec.Keep(ranges, addresses, allowed)
	}
	return nil
}

// checkArchitecture refuses a spec for other processors than the images in the stack's bucket have. The controllers
// know them too, but an update also runs if they do not answer.
func checkArchitecture(saved []driver.Resource, spec *stacks.Spec) error {
	bundles := driver.OfType(saved, components.BundleType(api.Platform(spec.Provider)))
	if len(bundles) == 0 {
		return nil
	}
	architecture, _ := bundles[0].Properties["architecture"].(string)
	return spec.CheckArchitecture(&api.Deployment{Architecture: architecture})
}

// Displaced returns the names of the nodes that CompleteSpec keeps in zones that the spec no longer lists.
func Displaced(spec *stacks.Spec, nodes []api.NodeStatus) []string {
	return ops.NamesOf(nodes, func(n api.NodeStatus) bool {
		return facts.Of(spec.Provider).Zones && n.Role != api.RoleWorker && !slices.Contains(spec.Network.Zones, n.Zone)
	})
}

// Migration returns what adapts the state of an older devctl to the program for a provider, or nil.
func Migration(provider string) engine.Migration {
	migrate := clouds.Driver(provider).Migrate
	if migrate == nil {
		return nil
	}
	return func(old engine.Existing, inputs map[string]any) (all []engine.Successor) {
		for _, r := range migrate(driver.Resource{Type: old.Type, Name: old.Name, ID: old.ID, Properties: inputs}) {
			all = append(all, engine.Successor{Name: r.Name, ID: r.ID, Properties: r.Properties})
		}
		return all
	}
}
