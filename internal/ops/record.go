package ops

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/atomicfile"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// record is what this machine keeps of its last deployment of a stack, for offline previews. It has placeholders instead of secrets.
type record struct {
	api.Assigned
	Images  map[string]string `json:"images"`            // the names on the nodes, by the names in the Compose files
	Project string            `json:"project,omitempty"` // its folder
	Secrets []string          `json:"secrets"`           // the names of the services' secrets
}

// saveRecord saves what runs after a deployment.
func (d Deploy) saveRecord(ctx context.Context, sources []images.Service, vault *compose.Vault) error {
	file, err := d.Services.Record(d.Spec.Stack)
	if err != nil {
		return err
	}
	r := record{Project: d.Services.Project(), Images: map[string]string{}, Secrets: slices.Sorted(maps.Keys(vault.Values))}
	if last, err := d.Services.readRecord(d.Spec.Stack); err == nil && len(d.Services.Only) > 0 {
		maps.Copy(r.Images, last.Images)
	}
	if r.Assigned, err = ask(ctx, d.Stack.API.Assignments); err != nil {
		return err
	}
	r.Assignments = slices.DeleteFunc(slices.Clone(r.Assignments), api.Assignment.Once) // they contain log lines
	for _, s := range sources {
		if s.Build == nil && !s.Origin.Image.Assumed {
			r.Images[s.From] = s.Ref
		}
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	r.Pack()
	text, _ := json.Marshal(r) // it is plain data
	return atomicfile.Write(file, text, 0o600)
}

func (own Services) readRecord(stack string) (r record, err error) {
	file, err := own.Record(stack)
	if err != nil {
		return r, err
	}
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	r.Unpack()
	return r, err
}

// OtherProject returns the folder of another project from which this machine has last deployed the stack, or "".
func (own Services) OtherProject(stack string) string {
	last, _ := own.readRecord(stack) // there may be none
	if physical, err := filepath.EvalSymlinks(last.Project); err != nil || physical == own.Project() {
		return ""
	}
	return last.Project
}

// Forget deletes the record of a stack's last deployment, if there is one.
func (own Services) Forget(stack string) error {
	file, err := own.Record(stack)
	if err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(file), own.NoteRebuild(stack, ""))
}

// RedeployRecorded is Redeploy without the controllers and without Docker. It compares with the last deployment from this machine.
func (own Services) RedeployRecorded(ctx context.Context, spec *stacks.Spec, refs api.ServiceImages, outputs func() (*stacks.Outputs, error)) Redeployment {
	last, err := own.readRecord(spec.Stack)
	if errors.Is(err, fs.ErrNotExist) {
		return Redeployment{Unknown: "no controller was asked"}
	}
	var out *stacks.Outputs
	if err == nil {
		out, err = outputs()
	}
	if err != nil {
		return Redeployment{Unknown: fmt.Sprintf("cannot read the last deployment: %s", err)}
	}
	want, vault := spec.Deployment(refs, out), vaultOf(out)
	vault.Offline, vault.Deployed = true, last.Secrets
	services, sources, unreadable := own.render(ctx, spec, own.chooser(spec, nil, last.Deployment), vault)
	for i := range services {
		services[i].Image = cmp.Or(last.Images[services[i].Image], services[i].Image)
	}
	if unreadable == nil {
		_, unreadable = imageVolumes{spec: spec, running: last.Deployment}.Apply(ctx, services, sources)
	}
	_ = sign(services, spec, out, vault) // without an access key, up creates it
	if unreadable != nil && last.Deployment != nil {
		services = last.Deployment.Services
	}
	vault.AssumeUnchanged(services, vault.Running)
	spec.AddServices(&want, services)
	last.ShardData, last.ShardUses = 0, nil // keys come and go
	r := redeployment(want, last.Assigned).lacking(vault, unreadable)
	r.Recorded = true
	r.Unknowns = append(r.Unknowns, "Changes on the nodes since the last deployment from this machine, and which nodes are outdated: no controller was asked.")
	if len(services) > 0 {
		r.Unknowns = append(r.Unknowns, "New local images with the same name, the ports of new images, and new secrets from commands: Docker was not asked, and no command ran.")
	}
	return r
}
