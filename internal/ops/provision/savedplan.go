package provision

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/version"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/guard"
	"devctl/internal/ops/planfile"
	"devctl/internal/ops/resources"
	"devctl/internal/ops/servicediff"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// Save writes the plan of a preview to a file. It refuses a plan that an update with the allowed names would refuse.
func (p Previewer) Save(ctx context.Context, found Preview, allowed []string, file string) error {
	if err := guard.Check(p.Spec, guard.Losses(found.Events), allowed); err != nil {
		return fmt.Errorf("no plan was saved: %w", err)
	}
	f, err := p.plan(ctx, found)
	if err != nil {
		return err
	}
	if len(f.State) > 0 && found.Deployment.Unknown != "" && !found.Offline {
		err := fmt.Errorf("no plan was saved, because it could undo a later deployment: %s", found.Deployment.Unknown)
		return ops.WithNext(err, "%s shows more; %s repairs the stack without a plan", "status", "up")
	}

	f.AllowReplace = allowed
	return ops.WithNext(planfile.Write(file, f), "use a file in a folder that you can write to")
}

// checkSaved refuses a saved plan that differs from the plan of a preview.
func (p Previewer) checkSaved(ctx context.Context, found Preview, saved planfile.File) error {
	now, err := p.plan(ctx, found)
	if err != nil {
		return err
	}
	if len(now.State) > 0 && found.Deployment.Unknown != "" {
		err := fmt.Errorf("cannot check that the plan is up to date, nothing was changed: %s", found.Deployment.Unknown)
		return cmp.Or(found.Deployment.Incompatible, ops.WithNext(err, "%s shows more; then run the command again", "status"))
	}

	differences := planfile.Compare(saved, now)
	if len(differences) == 0 {
		return nil
	}
	err = errors.New("the plan is out of date, nothing was changed:\n  " + strings.Join(differences, "\n  "))
	if planfile.Overtaken(saved, now) {
		return ops.WithNext(err, "%s lists the releases; commit what should stay, then %s creates a new plan", "history", "preview --save-plan FILE")
	}
	return ops.WithNext(err, "%s creates a new plan", "preview --save-plan FILE")
}

// plan returns the plan file of a preview, with everything that the preview depends on.
func (p Previewer) plan(ctx context.Context, preview Preview) (planfile.File, error) {
	basis, err := p.Engine.Basis(ctx, stackstate.KeyOutput)
	if err != nil {
		return planfile.File{}, err
	}
	values, err := specValues(p.Spec)
	if err != nil {
		return planfile.File{}, err
	}

	file := planfile.File{
		Project:    p.Project,
		Stack:      p.Spec.Stack,
		Created:    p.Now().UTC(),
		Source:     planfile.Live,
		Spec:       values,
		Program:    programBasis(p.Images),
		Secrets:    map[string]string{},
		State:      map[string]planfile.Resource{},
		Operations: operations(preview.Events, preview.Placeholders),
		Services:   p.Services.Digests(ctx, p.Spec, basis.Key),
		// A new stack has no key yet, so its secrets get other names in each preview.
		DeploymentKnown: len(preview.Deployment.Before) > 0 && !preview.Deployment.Recorded && !preview.Deployment.Shared,
		Compared:        compared(preview.Deployment, basis.Key),
		RemovedApps:     preview.Deployment.RemovedApps,
	}
	if from := p.Services.From; from != nil {
		file.Program["--images-from"] = from.Stack
	}
	if preview.Offline {
		file.Source = planfile.Offline
	}

	for name, value := range basis.Secrets {
		if name, imported := strings.CutPrefix(name, stacks.SecretNamespace+":"); imported {
			file.Secrets[name] = planfile.SecretDigest(basis.Key, value)
		}
	}

	for _, r := range basis.Resources {
		digests := map[string]string{}
		for name, property := range r.Properties {
			digests[name] = planfile.Digest(property.Value)
			if property.Secret {
				digests[name] = planfile.SecretDigest(basis.Key, property.Value)
			}
		}
		file.State[r.URN] = planfile.Resource{Label: resources.Noun(r.Type, r.Name), Properties: digests}
	}

	for _, op := range preview.Deployment.Operations {
		a := op.Assignment
		file.Deployment = append(file.Deployment, planfile.Deployed{Op: string(op.Kind), Node: a.Node, Unit: a.Unit, Hash: a.Hash})
	}
	return file, nil
}

// compared returns the digests of a comparison with a stack that runs, or nil. key is the stack's.
func compared(r deploy.Redeployment, key string) *planfile.Compared {
	if r.Unknown != "" || r.ValuesBefore == nil || key == "" {
		return nil
	}
	services := func(all []api.Service) map[string]string {
		digests := map[string]string{}
		for _, s := range all {
			digests[s.Name] = planfile.SecretDigest(key, servicediff.Describe(s))
		}
		return digests
	}

	c := &planfile.Compared{Settings: map[string]string{}, Running: services(r.ServicesBefore)}
	for _, settings := range []map[string]string{r.ValuesBefore, r.SettingsBefore} {
		for name, value := range settings {
			c.Settings[name] = planfile.Digest(value)
		}
	}
	if !r.Recorded && r.Unreadable == nil && len(r.Missing) == 0 {
		c.Result = services(r.ServicesAfter)
	}
	return c
}

// programBasis returns the versions and images that a plan was computed with.
func programBasis(set *images.Set) map[string]string {
	program := map[string]string{
		"devctl": version.Version, "pulumi": engine.Version(), "node image": set.Node.Ref, "artifacts": set.Store,
	}
	for _, s := range set.Services {
		program["image "+s.Name] = s.Ref
	}
	return program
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
		if e.Kind != engine.KindPlanned || !slices.Contains(resources.Changing, e.Op) {
			continue
		}
		op := planfile.Operation{Op: string(e.Op), URN: e.URN, Label: resources.Noun(e.Type, e.Name), Diff: map[string]planfile.Change{}}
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
