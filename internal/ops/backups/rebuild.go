package backups

import (
	"context"
	"fmt"
	"maps"
	"time"

	"devctl/api"
	"devctl/internal/ops"
	"devctl/internal/ops/rollout"
	"devctl/stacks"
)

// Rebuild brings a lost stack back from a backup. It is a part of a Deploy: the new stack gets its data before its services.
type Rebuild struct {
	From    Stored // its LastCopies are restored too
	Backups Catalog
	Keys    Keys
	Secrets map[string]string // of the lost stack; nil if the new one generates its own
	Timeout time.Duration     // for the data
}

// Waiting implements deploy.Recovery.
func (r *Rebuild) Waiting(req api.DeployRequest) api.DeployRequest {
	req.Deployment.Services, req.Deployment.Backups.Recovering = nil, r.From.Name
	req.Secrets, req.Keep = maps.Clone(req.Secrets), new(0)
	for _, name := range []string{api.SecretBackupKey, api.SecretSavedServers} { // the state has the others
		if value := r.Secrets[name]; value != "" {
			req.Secrets[name] = value
		}
	}
	lockClientsOut(&req)
	return req
}

// Run gives a stack its data, unless it has that already. It returns the request that then starts the services.
func (r *Rebuild) Run(ctx context.Context, on rollout.Rollout, out *stacks.Outputs, req api.DeployRequest) (api.DeployRequest, error) {
	now, err := on.Running(ctx, on.Stack.API.Assignments)
	if err != nil {
		return req, err
	}
	if now.Deployment != nil && now.Deployment.Backups.Recovering == "" {
		on.Stack.Say("Stack %s already runs its services, so its data stays as it is.", on.Stack.Name)
		return req, nil
	}
	if key := r.Secrets[api.SecretServiceKey]; key != "" && key != out.VaultKey() {
		return req, ops.WithNext(fmt.Errorf("the state of stack %q has other generated secrets than backup %s", on.Stack.Name, r.From.Name),
			"%s removes the empty stack; then run this command again", "destroy")
	}
	req.Base = "" // the controllers accept no other deployment meanwhile
	waiting := r.Waiting(req)
	if _, _, err := on.Send(ctx, waiting); err != nil {
		return req, err
	}
	if err := r.fill(ctx, on.Stack, req.Deployment); err != nil {
		return req, &ops.NextError{Err: err, Next: "no service has started: run the same command again to continue"}
	}
	on.Stack.Show.Start("Letting clients into stack " + on.Stack.Name)
	letClientsIn(&waiting, req) // before the services start, because they are clients too
	if _, _, err = on.Send(ctx, waiting); err != nil {
		return req, err
	}
	on.Stack.Show.Start("Starting the services of stack " + on.Stack.Name)
	req.Recovered = true
	return req, nil
}

// sources returns the backups that the data comes from.
func (r *Rebuild) sources() []*Stored {
	all := []*Stored{&r.From}
	for i := range r.From.LastCopies {
		all = append(all, &r.From.LastCopies[i])
	}
	return all
}

// fill restores the data of a stack that then gets the wanted deployment.
func (r *Rebuild) fill(ctx context.Context, s ops.Stack, want api.Deployment) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	for _, from := range r.sources() {
		plan := Restore{From: *from, Backups: r.Backups, Keys: r.Keys, Timeout: r.Timeout, recovering: &want}
		if _, err := Run(ctx, s, plan); err != nil {
			return err
		}
	}
	return nil
}
