package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/internal/api"
	"devctl/internal/cli/planview"
	"devctl/internal/compose"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/planfile"
	"devctl/internal/version"
	"devctl/stacks"
)

// readPlan reads the plan of `up --plan`. It returns nil without one.
func readPlan(d *deps, path string) (*planfile.File, error) {
	if path == "" {
		return nil, nil
	}
	f, err := planfile.Read(path)
	if err != nil {
		return nil, ops.WithNext(fmt.Errorf("nothing was changed: %w", err), d.command("preview --save-plan FILE")+" creates a plan")
	}
	return &f, nil
}

func savePlan(ctx context.Context, d *deps, env previewer, spec *stacks.Spec, found previewed, opts previewOptions) error {
	if err := guard(spec, found.plan.Losses, opts.allowReplace); err != nil {
		missing := &ops.NextError{}
		if errors.As(err, &missing) {
			for i, command := range missing.Commands {
				missing.Commands[i] = strings.Replace(command, "up", "preview --save-plan "+quoted(opts.savePlan), 1)
			}
		}
		return fmt.Errorf("no plan was saved: %w", err)
	}
	f, err := newPlan(ctx, d, env, spec, found)
	if err != nil {
		return err
	}
	f.AllowReplace = opts.allowReplace
	if err := planfile.Write(opts.savePlan, f); err != nil {
		return ops.WithNext(err, "use a file in a folder that you can write to")
	}
	d.say("Saved the plan to %s. %s applies it, if nothing changes until then.", opts.savePlan, d.command("up --plan "+quoted(opts.savePlan)))
	return nil
}

// newPlan returns the plan file of a preview, with everything that the preview depends on.
func newPlan(ctx context.Context, d *deps, env previewer, spec *stacks.Spec, found previewed) (planfile.File, error) {
	project, err := stacks.FindProject(d.global.dir)
	if err != nil {
		return planfile.File{}, err
	}
	basis, err := env.Basis(ctx, ops.KeyOutput)
	if err != nil {
		return planfile.File{}, err
	}
	program, err := programBasis(d)
	if err != nil {
		return planfile.File{}, err
	}
	values, err := specValues(spec)
	if err != nil {
		return planfile.File{}, err
	}
	f := planfile.File{
		Project: project.Name, Stack: spec.Stack, Created: d.now().UTC(), Source: planfile.Live,
		Spec: values, Program: program, Secrets: map[string]string{}, State: map[string]planfile.Resource{},
		Operations: operations(found.events, found.placeholders), Services: serviceDigests(ctx, d, spec, basis.Key),
		// A new stack has no key yet, so its secrets get other names in each preview.
		DeploymentKnown: len(found.deployment.Before) > 0 && !found.deployment.Recorded,
	}
	if found.offline {
		f.Source = planfile.Offline
	}
	for name, value := range basis.Secrets {
		if name, imported := strings.CutPrefix(name, stacks.SecretNamespace+":"); imported {
			f.Secrets[name] = secretDigest(basis.Key, value)
		}
	}
	for _, r := range basis.Resources {
		digests := map[string]string{}
		for name, p := range r.Properties {
			digests[name] = planfile.Digest(p.Value)
			if p.Secret {
				digests[name] = secretDigest(basis.Key, p.Value)
			}
		}
		f.State[r.URN] = planfile.Resource{Label: planview.Noun(r.Type, r.Name), Properties: digests}
	}
	for _, op := range found.deployment.Operations {
		a := op.Assignment
		f.Deployment = append(f.Deployment, planfile.Deployed{Op: string(op.Kind), Node: a.Node, Unit: a.Unit, Hash: a.Hash})
	}
	return f, nil
}

// serviceDigests returns a digest of each service in the Compose files, or nil if this machine cannot read them. It runs no commands
// for secrets. Without a key, the digests do not depend on secrets.
func serviceDigests(ctx context.Context, d *deps, spec *stacks.Spec, key string) map[string]string {
	vault := &compose.Vault{Offline: true, Hash: func(text string) (string, error) {
		return api.ServiceHash(nil, secretDigest(key, text)), nil
	}}
	services, err := d.services().Render(ctx, spec, vault)
	if err != nil {
		return nil
	}
	digests := map[string]string{}
	for _, s := range services {
		digests[s.Name] = planfile.Digest(s)
	}
	return digests
}

// secretDigest returns a digest that only the key's owner can compare. Without a key it only says that there is a
// value.
func secretDigest(key string, value any) string {
	if key == "" {
		return "set"
	}
	return planfile.Keyed([]byte(key), value)
}

// programBasis returns the versions and images that a plan was computed with.
func programBasis(d *deps) (map[string]string, error) {
	set, err := d.images()
	if err != nil {
		return nil, err
	}
	program := map[string]string{
		"devctl": version.Version, "pulumi": engine.Version(), "node image": set.Node.Ref, "artifacts": set.Store,
	}
	for _, s := range set.Services {
		program["image "+s.Name] = s.Ref
	}
	return program, nil
}

// specValues returns the values of a spec by key, defaults included. Each value is JSON.
func specValues(spec *stacks.Spec) (map[string]string, error) {
	data, err := json.Marshal(spec)
	if err != nil {
		return nil, fmt.Errorf("encode the spec of stack %q: %w", spec.Stack, err)
	}
	var tree map[string]json.RawMessage
	if err := json.Unmarshal(data, &tree); err != nil {
		return nil, fmt.Errorf("encode the spec of stack %q: %w", spec.Stack, err)
	}
	delete(tree, "stack")
	values := map[string]string{}
	flatten("devctl:", tree, values)
	return values, nil
}

// flatten stores the leaves of a tree of mappings under their paths.
func flatten(prefix string, tree map[string]json.RawMessage, into map[string]string) {
	for name, value := range tree {
		var branch map[string]json.RawMessage
		if json.Unmarshal(value, &branch) == nil && branch != nil {
			flatten(prefix+name+".", branch, into)
			continue
		}
		into[prefix+name] = string(value)
	}
}

// operations returns the planned operations that change something, with digests instead of values.
func operations(events []engine.Event, placeholders []string) []planfile.Operation {
	all := []planfile.Operation{}
	for _, e := range events {
		switch e.Op {
		case engine.OpCreate, engine.OpUpdate, engine.OpReplace, engine.OpDelete:
		default:
			continue
		}
		if e.Kind != engine.KindPlanned {
			continue
		}
		op := planfile.Operation{Op: string(e.Op), URN: e.URN, Label: planview.Noun(e.Type, e.Name), Diff: map[string]planfile.Change{}}
		for _, p := range e.Diff {
			op.Diff[p.Path] = planfile.Change{Replaces: p.Replaces, Old: valueDigest(p.Old, placeholders), New: valueDigest(p.New, placeholders)}
		}
		all = append(all, op)
	}
	// The engine works in parallel, so the order of its events varies.
	slices.SortFunc(all, func(a, b planfile.Operation) int { return strings.Compare(a.URN, b.URN) })
	return all
}

// valueDigest returns the digest of a property in the engine's format. It returns planfile.Unknown for a value that is
// only known during the update.
func valueDigest(text string, placeholders []string) string {
	if text == "" {
		return ""
	}
	for _, unknown := range append([]string{"[unknown]"}, placeholders...) {
		if strings.Contains(text, unknown) {
			return planfile.Unknown
		}
	}
	return planfile.Digest(text)
}
