package ops

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/kinds/volumebackups"
)

// Rebuild brings a lost stack back from a backup. It is a part of a Deploy: the new stack gets its data before its services.
type Rebuild struct {
	From    Stored
	Keys    BackupKeys
	Secrets map[string]string // of the lost stack; nil if the new one generates its own
	Timeout time.Duration     // for the data
}

// waiting returns the deployment of the stack while it waits for its data. r may be nil.
func (r *Rebuild) waiting(req api.DeployRequest) api.DeployRequest {
	if r == nil {
		return req
	}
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

// rebuild gives a stack its data, unless it has that already. It returns the request that then starts the services.
func (d Deploy) rebuild(ctx context.Context, req api.DeployRequest) (api.DeployRequest, error) {
	now, err := d.running(ctx, d.Stack.API.Assignments)
	if err != nil {
		return req, err
	}
	if now.Deployment != nil && now.Deployment.Backups.Recovering == "" {
		d.Stack.Say("Stack %s already runs its services, so its data stays as it is.", d.Spec.Stack)
		return req, nil
	}
	if key := d.Rebuild.Secrets[api.SecretServiceKey]; key != "" && key != d.Outputs.VaultKey() {
		return req, WithNext(fmt.Errorf("the state of stack %q has other generated secrets than backup %s", d.Spec.Stack, d.Rebuild.From.Name),
			"%s removes the empty stack; then run this command again", "destroy")
	}
	req.Base = "" // the controllers accept no other deployment meanwhile
	waiting := d.Rebuild.waiting(req)
	send := func(ctx context.Context) (api.DeployResponse, error) { return d.Stack.API.Deploy(ctx, waiting) }
	st, _, err := d.settle(ctx, send)
	if err != nil {
		return req, err
	}
	limited, cancel := context.WithTimeout(ctx, d.Rebuild.Timeout)
	defer cancel()
	if err = d.Stack.fillKeys(limited, d.Rebuild.From, st.Backups.Restore, d.Rebuild.Timeout); err == nil {
		err = d.Stack.fillVolumes(limited, d.Rebuild.From, d.Rebuild.Keys, req.Deployment)
	}
	if err == nil {
		err = d.Stack.fillPostgres(limited, d.Rebuild.From, d.Rebuild.Keys)
	}
	if err != nil {
		return req, &NextError{Err: err, Next: "no service has started: run the same command again to continue"}
	}
	d.Stack.Show.Start("Letting clients into stack " + d.Spec.Stack)
	letClientsIn(&waiting, req) // before the services start, because they are clients too
	if _, _, err = d.settle(ctx, send); err != nil {
		return req, err
	}
	d.Stack.Show.Start("Starting the services of stack " + d.Spec.Stack)
	req.Recovered = true
	return req, nil
}

// fillVolumes creates the volumes that the stack lacks, on the nodes that the wanted deployment would choose for them.
func (s Stack) fillVolumes(ctx context.Context, from Stored, keys BackupKeys, want api.Deployment) error {
	if len(from.Volumes) == 0 {
		return nil
	}
	now, err := s.API.Assignments(ctx)
	if err != nil {
		return err
	}
	planned := api.Assigned{Deployment: &want, Volumes: map[string]string{}}
	for _, a := range redeployment(want, now).After {
		if a.Instance != nil && slices.ContainsFunc(want.VolumeNodes(), func(n api.Identity) bool { return n.Name == a.Node }) {
			for _, name := range a.Instance.Volumes {
				planned.Volumes[name] = a.Node
			}
		}
	}
	maps.Copy(planned.Volumes, now.Volumes)
	byNode, err := homesOf(from.Volumes, planned)
	if err != nil {
		return err
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		for i, v := range byNode[node] {
			if now.Volumes[v.Name] != "" {
				continue
			}
			err := s.stageVolume(ctx, from, keys, node, v)
			if err == nil {
				err = volumebackups.Sender(s.API.VolumeJob).Run(ctx, volumebackups.Job{Step: volumebackups.Fill, Node: node, Volumes: byNode[node][i : i+1]}, nil)
			}
			if err == nil { // last, so a volume that the stack knows is complete
				err = s.API.Volume(ctx, api.VolumeRequest{Name: v.Name, Node: node})
			}
			if err != nil {
				return fmt.Errorf("restore volume %s: %w", v.Name, err)
			}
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
