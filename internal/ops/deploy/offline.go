package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"devctl/api"
	"devctl/images"
	"devctl/internal/api/secrettext"
	"devctl/internal/base/redact"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/planfile"
	"devctl/internal/ops/servicediff"
	"devctl/internal/ops/serviceimages"
	"devctl/stacks"
)

// RedeployRecorded is Redeploy without the controllers and without Docker. It compares with the last deployment from this machine.
func (own Services) RedeployRecorded(ctx context.Context, spec *stacks.Spec, refs api.ServiceImages,
	outputs func() (*stacks.Outputs, error)) Redeployment {
	last, err := own.readRecord(spec.Stack)
	if errors.Is(err, fs.ErrNotExist) {
		return Redeployment{Unknown: "no controller was asked"}
	}
	var out *stacks.Outputs
	if err == nil {
		out, err = outputs()
	}
	vault := VaultOf(out)
	if err == nil {
		err = last.unseal(vault)
	}
	if err != nil {
		return Redeployment{Unknown: fmt.Sprintf("cannot read the last deployment: %s", err)}
	}

	want := spec.Deployment(refs, out)
	vault.Offline = true
	vault.Deployed = last.Secrets
	services, sources, unreadable := own.render(ctx, spec, own.chooser(spec, nil, last.Deployment), vault)
	for i := range services {
		services[i].Image = cmp.Or(last.Images[services[i].Image], services[i].Image)
	}
	if unreadable == nil {
		_, unreadable = serviceimages.Inheritance{Spec: spec, Running: last.Deployment}.Apply(ctx, services, sources)
	}
	_ = sign(services, spec, out, vault) // without an access key, up creates it
	if unreadable != nil && last.Deployment != nil {
		services = last.Deployment.Services
	}

	vault.AssumeUnchanged(services, vault.Running)
	spec.AddServices(&want, own.withApps(spec, services, last.Deployment))
	last.ShardData = 0 // keys come and go
	last.ShardUses = nil
	r := Compare(want, last.Assigned).lacking(vault, unreadable)

	r.Recorded = true
	r.Unknowns = append(r.Unknowns,
		"Changes on the nodes since the last deployment from this machine, and which nodes are outdated: no controller was asked.")
	if len(services) > 0 {
		r.Unknowns = append(r.Unknowns,
			"New local images with the same name, the ports of new images, and new secrets from commands: Docker was not asked, and no command ran.")
	}
	return r
}

// RedeployOffline is Redeploy without the controllers. It compares with the deployment of another spec. Without
// one, it compares with nothing.
func (own Services) RedeployOffline(ctx context.Context, spec, base *stacks.Spec, refs, baseRefs api.ServiceImages) Redeployment {
	vault := &compose.Vault{Key: []byte(rand.Text()), Offline: true} // for both, so that the same secret has the same name
	vault.Partial = base != nil

	after := withUnnamed(spec.Deployment(refs, nil))
	var unreadable error
	after.Services, unreadable = own.renderToCompare(ctx, spec, vault)
	spec.AddServices(&after, after.Services)

	var assumed api.Assigned
	if base != nil {
		before := withUnnamed(base.Deployment(baseRefs, nil))
		if unreadable == nil {
			before.Services, unreadable = own.renderToCompare(ctx, base, vault)
		}
		if unreadable != nil {
			before.Services = nil
			after.Services = nil
		}

		vault.AssumeUnchanged(before.Services, after.Services) // a new worktree has no .env
		vault.AssumeUnchanged(after.Services, before.Services)
		base.AddServices(&before, before.Services)
		spec.AddServices(&after, after.Services)

		assumed = assumeDeployed(before)
	}

	r := withinLimits(spec, after, assumed, nil).lacking(vault, unreadable)
	if base != nil {
		r.ValuesBefore = base.ValuesWithProject()
		r.ValuesAfter = spec.ValuesWithProject()
	}
	return r
}

// renderToCompare is Render for a comparison with other files. It also shows what a service does with the health check
// of its image, which is unknown.
func (own Services) renderToCompare(ctx context.Context, spec *stacks.Spec, vault *compose.Vault) ([]api.Service, error) {
	vault.StackUnknown = true
	services, sources, err := own.render(ctx, spec, own.chooser(spec, nil, nil), vault)
	for i, source := range sources {
		if services[i].Check != nil || services[i].Health != nil { // it replaces that of the image
			continue
		}
		if use := source.Check; use.Off {
			services[i].Health = images.CheckUse{}.Apply(&api.HealthCheck{Command: []string{"NONE"}})
		} else if use != (images.CheckUse{}) {
			services[i].Health = use.Apply(&api.HealthCheck{Command: []string{"that of the image"}})
		}
	}
	return services, err
}

// Diff compares the services of two stacks by their files. It also returns the variables and files that this machine
// lacks, whose values it has not compared.
func (own Services) Diff(ctx context.Context, left, right *stacks.Spec) (_ []stacks.Difference, missing []string, err error) {
	vault := &compose.Vault{Key: []byte(rand.Text()), Offline: true}
	var sides [2][]api.Service
	for i, spec := range []*stacks.Spec{left, right} {
		if sides[i], err = own.renderToCompare(ctx, spec, vault); err != nil {
			return nil, nil, err
		}
	}
	mask := redact.Of(secrettext.Of(slices.Concat(sides[0], sides[1])...)...)

	pairs := map[string][2]servicediff.Description{}
	for i, services := range sides {
		vault.AssumeUnchanged(services, sides[1-i])
		for _, s := range services {
			pair := pairs[s.Name]
			pair[i] = servicediff.Describe(s)
			pairs[s.Name] = pair
		}
	}

	var all []stacks.Difference
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		l := pairs[name][0]
		r := pairs[name][1]
		for _, key := range l.Differences(r) {
			if l != nil && r != nil || slices.Contains(servicediff.MainKeys, key) {
				all = append(all, stacks.Difference{Key: "services." + name + "." + mask.Text(key), Left: diffValue(l, key, mask), Right: diffValue(r, key, mask)})
			}
		}
	}
	return all, vault.Missing, nil
}

// diffValue returns the value of a key for a stacks.Difference.
func diffValue(d servicediff.Description, key string, mask redact.Mask) any {
	switch {
	case d[key] == "":
		return nil
	case d.Opaque(key):
		return "[hidden]"
	}
	return mask.Text(d[key])
}

// Digests returns a digest of each service in the Compose files, or nil if this machine cannot read them. It runs no commands
// for secrets. Without a key, the digests do not depend on secrets or on the content of files.
func (own Services) Digests(ctx context.Context, spec *stacks.Spec, key string) map[string]string {
	vault := &compose.Vault{Offline: true, HideFiles: true, Hash: func(text string) (string, error) {
		return api.ServiceHash(nil, planfile.SecretDigest(key, text)), nil
	}}
	services, err := own.Render(ctx, spec, vault)
	if err != nil || len(vault.Missing) > 0 {
		return nil
	}
	digests := map[string]string{}
	for _, s := range services {
		digests[s.Name] = digestOf(s, key)
	}
	return digests
}

// digestOf returns a digest of a service that lets no reader of a plan test guesses of its secrets.
func digestOf(s api.Service, key string) string {
	mask := redact.Of(secrettext.Of(s)...)
	s.SecretTexts = nil // they depend on where this machine has its variables
	if key != "" {
		return planfile.SecretDigest(key, s)
	}
	text, _ := json.Marshal(s) // it is plain data
	return planfile.Digest(mask.Text(string(text)))
}
