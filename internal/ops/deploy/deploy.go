// Package deploy turns a spec and its Compose files into a deployment. It previews that, or ships its images and rolls
// it out. It changes no machine.
package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/api/owner"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/rollout"
	"devctl/internal/ops/serviceimages"
	"devctl/internal/planner"
	"devctl/stacks"
)

// Deploy deploys a spec on a stack that is up.
type Deploy struct {
	rollout.Rollout
	Spec      *stacks.Spec
	Outputs   *stacks.Outputs
	Latest    func(context.Context) (*stacks.Outputs, error) // reads the outputs again
	Images    *images.Set
	Services  Services
	Recovery  Recovery      // nil unless the stack was lost
	Previewed *api.Assigned // what ran before an update of the machines, if that is known
	Shown     *Shown        // nil if the update was confirmed without a preview
	// Review gets the outline of the changes just before they are sent. Its error stops the deployment.
	Review func(context.Context, Redeployment) error
	// Built returns when this machine has built devctl's images. It is nil for a deployment that ships none.
	Built func(context.Context) map[string]time.Time
}

// Recovery gives a new stack the data of a lost one, before its services start.
type Recovery interface {
	// Waiting returns the deployment of the stack while it waits for its data.
	Waiting(req api.DeployRequest) api.DeployRequest
	// Run restores the data, and returns the request that then starts the services.
	Run(ctx context.Context, on rollout.Rollout, out *stacks.Outputs, req api.DeployRequest) (api.DeployRequest, error)
}

// Run waits until the stack is settled. It returns the last status and whether anything had to change.
func (d Deploy) Run(ctx context.Context) (last api.Status, changed bool, err error) {
	d.Stack.Show.Start("Deploying on stack " + d.Spec.Stack)
	req, running, err := d.newRequest(ctx)
	if err != nil {
		return last, false, err
	}

	vault := VaultOf(d.Outputs)
	var sources []images.Service
	if len(d.Spec.Services) > 0 {
		store, err := d.Services.Images(d.Spec.NodeArchitecture())
		if err != nil {
			return last, false, err
		}
		defer store.Close()
		sources, err = d.addServices(ctx, &req, store, running.Deployment, vault)
		if errors.Is(err, errNoExternal) && d.hasNewMachines(req, running.Deployment) {
			return d.sendMachines(ctx, req, running.Deployment, err)
		}
		if err != nil {
			return last, false, err
		}
	}

	// Apps stay, also without Compose files.
	req.Deployment.Services = d.Services.withApps(d.Spec, req.Deployment.Services, running.Deployment)
	if err := d.checkNotOvertaken(ctx, running, req.Deployment.Services); err != nil {
		return last, false, err
	}
	if err := d.review(ctx, req.Deployment, running); err != nil {
		return last, false, err
	}

	if d.Recovery != nil {
		d.Whole = true
		req, err = d.Recovery.Run(ctx, d.Rollout, d.Outputs, req)
		if err != nil {
			return last, false, err
		}
	}

	d.sayWaits(running, req.Deployment.Services)
	last, changed, err = d.send(ctx, req, running.Deployment)
	if err != nil {
		return last, changed, err
	}

	// The deployment has worked, so the rest only warns.
	if err := d.saveRecord(ctx, sources, vault); err != nil {
		d.Stack.Say("Offline previews will not know this deployment: %s", err)
	}
	if err := d.cleanBucket(ctx); err != nil {
		d.Stack.Say("warning: old images stay in the bucket for now: %s", err)
	}
	return last, changed, nil
}

// review lets the caller show and refuse what a deployment changes.
func (d Deploy) review(ctx context.Context, want api.Deployment, running api.Assigned) error {
	changes := outline(owner.Owner{App: d.Spec.App}, planner.NewTarget(want, running), running)
	changes.Secrets = slices.Collect(maps.Values(d.Outputs.Secrets))
	changes.findUnwritten(ctx, d.Stack)
	return d.Review(ctx, changes)
}

// newRequest returns the spec's request without services, and what runs now. It refuses the stack of another project,
// the removal of an app that the preview did not show, and files that are older than those that run.
func (d Deploy) newRequest(ctx context.Context) (req api.DeployRequest, running api.Assigned, err error) {
	req.Deployment = d.Spec.Deployment(d.Images.Deployed(), d.Outputs)
	req.Secrets = maps.Clone(d.Outputs.Secrets)

	if len(d.Spec.Services) > 0 || d.Previewed != nil {
		running, err = d.Running(ctx, d.Stack.API.Assignments)
		if err != nil {
			return req, running, err
		}
		req.Base = running.Deployed
	} else {
		running, _ = ops.Ask(ctx, d.Stack.API.Assignments) // new controllers may still start, and Send waits for them
	}

	if err := d.Services.checkOwner(d.Spec, running); err != nil {
		return req, running, err
	}
	req.Project = d.Services.ProjectName
	req.RemovedApps = d.Services.droppedApps(d.Spec, running)
	if err := d.Services.Removal.checkShown(d.Spec.Stack, req.RemovedApps, d.Shown); err != nil {
		return req, running, err
	}
	if req.Checkout, err = d.checkNotOlder(running.Checkout); err != nil {
		return req, running, err
	}

	if len(d.Services.Only) == 0 {
		req.Commit = string(owner.NewCommit(req.Checkout.Commit.Hash, req.Checkout.Commit.Time))
	}
	req.Head = d.Services.head()
	req.ClosedPorts = d.Outputs.KnownClosed()
	if d.Built != nil {
		req.Built = d.Built(ctx)
	}
	return req, running, nil
}

// addServices builds and ships the images of the Compose files, and adds their services and secrets to req. It returns
// the source of each image. running may be nil.
func (d Deploy) addServices(ctx context.Context, req *api.DeployRequest, store serviceimages.Store, running *api.Deployment,
	vault *compose.Vault) (sources []images.Service, err error) {
	checkAndSign := func(services []api.Service) error {
		if err := checkPorts(d.Spec, services, d.Outputs); err != nil {
			return err
		}
		return sign(services, d.Spec, d.Outputs, vault)
	}
	req.Deployment.Services, sources, err = d.provide(ctx, store, d.Stack.API.Assignments, vault, checkAndSign)
	if err != nil {
		return nil, err
	}

	services, err := d.Services.withOthers(d.Spec, req.Deployment.Services, running, vault)
	if err != nil {
		return nil, err
	}
	if len(d.Services.Only) > 0 {
		req.Deployment = *running
	}
	d.Spec.AddServices(&req.Deployment, services)

	if err := d.checkPasswords(ctx); err != nil { // images may take minutes
		return nil, err
	}
	d.warnOfNewHosts(d.Spec.AppList().Only("", services), running)

	maps.Copy(req.Secrets, vault.Values)
	req.Secrets[api.SecretServiceKey] = string(vault.Key)
	return sources, nil
}

// RunAlone is Run without an update of the machines before it. It refuses a spec that needs other machines, images or egress.
func (d Deploy) RunAlone(ctx context.Context) (last api.Status, changed bool, err error) {
	go d.Services.commit() // git works while the controllers answer

	if err := d.Services.CheckRebuilt(d.Spec.Stack); err != nil {
		return last, false, err
	}
	if err := d.checkSettings(ctx); err != nil {
		return last, false, err
	}

	running, err := d.Running(ctx, d.Stack.API.Assignments)
	if err != nil {
		return last, false, err
	}
	if err := d.Services.checkOwner(d.Spec, running); err != nil { // first, because an older branch may also lack machines
		return last, false, err
	}

	if running.Deployment != nil && d.Spec.ManagesMachines() {
		d.Outputs = withAddresses(*d.Outputs, running.Deployment)
	}
	if running.Deployment != nil && len(d.Services.Only) == 0 {
		if err := d.checkMachines(running); err != nil {
			return last, false, err
		}
	}
	return d.Run(ctx)
}

// Passwords puts the passwords in Outputs into use, and changes nothing else on the stack. The old ones stay valid for the time in
// keep.
func (d Deploy) Passwords(ctx context.Context, keep time.Duration) error {
	d.Stack.Show.Start("Changing passwords on stack " + d.Spec.Stack)
	running, err := d.Stack.API.Assignments(ctx)
	if err == nil && running.Deployment == nil {
		err = errors.New("nothing is deployed yet")
	}
	if err != nil {
		return ops.WithNext(fmt.Errorf("change passwords on stack %q: %w", d.Spec.Stack, err), "%s continues", "up")
	}

	d.Whole = true // a lost node would still accept only the old ones
	seconds := int(keep / time.Second)
	req := api.DeployRequest{Deployment: *running.Deployment, Secrets: d.Outputs.Secrets, Keep: &seconds, Base: running.Deployed}
	_, _, err = d.Send(ctx, req)
	return err
}

// withAddresses returns the outputs with the addresses that nodes have in the running deployment. The controllers may have replaced
// machines since the last update.
func withAddresses(out stacks.Outputs, running *api.Deployment) *stacks.Outputs {
	out.Nodes = maps.Clone(out.Nodes)
	for _, n := range running.Nodes {
		if out.Nodes[n.Name] != "" {
			out.Nodes[n.Name] = n.Address
		}
	}
	return &out
}
