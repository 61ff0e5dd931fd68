package ops

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/stacks"
)

// Rebuild brings a lost stack back from a backup. It is a part of a Deploy: the new stack gets its data before its services.
type Rebuild struct {
	From    Stored // its LastCopies are restored too
	Backups Catalog
	Keys    BackupKeys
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
func (r *Rebuild) Run(ctx context.Context, on Rollout, out *stacks.Outputs, req api.DeployRequest) (api.DeployRequest, error) {
	now, err := on.running(ctx, on.Stack.API.Assignments)
	if err != nil {
		return req, err
	}
	if now.Deployment != nil && now.Deployment.Backups.Recovering == "" {
		on.Stack.Say("Stack %s already runs its services, so its data stays as it is.", on.Stack.Name)
		return req, nil
	}
	if key := r.Secrets[api.SecretServiceKey]; key != "" && key != out.VaultKey() {
		return req, WithNext(fmt.Errorf("the state of stack %q has other generated secrets than backup %s", on.Stack.Name, r.From.Name),
			"%s removes the empty stack; then run this command again", "destroy")
	}
	req.Base = "" // the controllers accept no other deployment meanwhile
	waiting := r.Waiting(req)
	if _, _, err := on.Send(ctx, waiting); err != nil {
		return req, err
	}
	if err := r.fill(ctx, on.Stack, req.Deployment); err != nil {
		return req, &NextError{Err: err, Next: "no service has started: run the same command again to continue"}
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
func (r *Rebuild) fill(ctx context.Context, s Stack, want api.Deployment) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	for _, from := range r.sources() {
		plan := Restore{From: *from, Backups: r.Backups, Keys: r.Keys, Timeout: r.Timeout, recovering: &want}
		if _, err := s.Restore(ctx, plan); err != nil {
			return err
		}
	}
	return nil
}

// rebuildSuffix names the file next to a stack's record that notes an unfinished Rebuild. The controllers know of it too, but only
// after its first deployment.
const rebuildSuffix = ".recovering"

// NoteRebuild notes the backup of an unfinished Rebuild on this machine. An empty name removes the note.
func (own Services) NoteRebuild(stack, name string) error {
	file, err := own.Record(stack)
	if err != nil {
		return err
	}
	if name == "" {
		return os.RemoveAll(file + rebuildSuffix)
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(file+rebuildSuffix, []byte(name), 0o600)
}

// Rebuilding returns the name in this note, or "".
func (own Services) Rebuilding(stack string) (string, error) {
	file, err := own.Record(stack)
	if err != nil {
		return "", err
	}
	name, err := os.ReadFile(file + rebuildSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(name), err
}

// CheckRebuilt refuses to deploy on a stack whose Rebuild is unfinished.
func (own Services) CheckRebuilt(stack string) error {
	name, err := own.Rebuilding(stack)
	if name == "" {
		return err
	}
	return WithNext(fmt.Errorf("nothing was changed: the recovery of stack %q from backup %s is unfinished", stack, name),
		"%s with the same flags continues, %s gives up", "recover", "destroy")
}
