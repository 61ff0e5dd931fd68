package ops

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/textfile"
	"devctl/internal/kinds/schedule"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/stacks"
)

// BacksUpVolumes reports whether the backups of a stack have its volumes.
func BacksUpVolumes(spec *stacks.Spec) bool { return spec.Settings[volumebackups.Setting] != nil }

// BackupKeys is a folder with the keys for the volumes and secrets in backups. It outlives the stack, and is apart from the backups.
type BackupKeys string

// BackupKeysOf returns that of a stack in devctl's data folder.
func BackupKeysOf(home, stack string) BackupKeys {
	return BackupKeys(filepath.Join(home, "backup-keys", stack))
}

func (k BackupKeys) file(id string) string { return filepath.Join(string(k), filepath.Base(id+".key")) }

// Read returns the key with an ID.
func (k BackupKeys) Read(id string) (string, error) {
	text, err := os.ReadFile(k.file(id))
	key := strings.TrimSpace(string(text))
	if err == nil && backup.KeyID(key) != id {
		err = fmt.Errorf("%s contains another key", k.file(id))
	}
	return key, err
}

// KeepBackupKey copies the stack's key to this machine. It returns the file if it is new.
func (s Stack) KeepBackupKey(ctx context.Context, keys BackupKeys) (file string, err error) {
	key, err := ask(ctx, s.API.BackupKey)
	if err != nil {
		return "", err
	}
	return keys.add(key)
}

// add stores a key. It returns the file if it is new.
func (k BackupKeys) add(key string) (file string, err error) {
	id := backup.KeyID(key)
	if _, err := k.Read(id); err == nil {
		return "", nil
	}
	if err := os.MkdirAll(string(k), 0o700); err != nil {
		return "", err
	}
	return k.file(id), atomicfile.Write(k.file(id), []byte(key+"\n"), 0o600)
}

// keyText matches a key, as the controllers create it.
var keyText = regexp.MustCompile(`^[A-Z2-7]{26,64}$`)

// Import adds the key in a file.
func (k BackupKeys) Import(file string) error {
	text, err := textfile.HeadOf(file)
	if err != nil {
		return fmt.Errorf("read the key of the backups: %w", err)
	}
	key := strings.TrimSpace(string(text))
	if !keyText.MatchString(key) {
		return inputf("%s is not a key for backups: these are in backup-keys/STACK in devctl's data folder", file)
	}
	_, err = k.add(key)
	return err
}

// UnsavedVolumes returns the volumes of services if backups leave them out. Without an answer it returns none.
func (s Stack) UnsavedVolumes(ctx context.Context) []string {
	now, err := ask(ctx, s.API.Assignments)
	if err != nil || now.Deployment == nil || volumebackups.On(*now.Deployment) {
		return nil
	}
	return slices.Concat(volumebackups.Groups(now.Deployment.Services, now.Volumes)...)
}

// RestoreVolumes replaces volumes with those of a backup, once all copies are complete. It returns the new volumes with the old data.
func (s Stack) RestoreVolumes(ctx context.Context, from Stored, keys BackupKeys, at time.Time) (replaced []string, err error) {
	now, err := s.API.Assignments(ctx)
	if err != nil {
		return nil, err
	}
	byNode, err := homesOf(from.Volumes, now)
	if err != nil {
		return nil, err
	}
	nodes := slices.Sorted(maps.Keys(byNode))
	for _, node := range nodes {
		for _, v := range byNode[node] {
			if err := s.stageVolume(ctx, from, keys, node, v); err != nil {
				return nil, fmt.Errorf("no volume was changed: restore volume %s: %w", v.Name, err)
			}
		}
	}
	suffix := ".replaced-" + at.UTC().Format("20060102-150405")
	for _, node := range nodes {
		s.Show.Start("Replacing the volumes on " + node)
		for _, v := range byNode[node] { // first, so that an interruption hides no data
			for _, name := range []string{v.Name, v.Name + suffix} {
				if err := s.API.Volume(ctx, api.VolumeRequest{Name: name, Node: node}); err != nil {
					return nil, err
				}
			}
			replaced = append(replaced, v.Name+suffix)
		}
		job := volumebackups.Job{Step: volumebackups.Swap, Node: node, Volumes: byNode[node], Suffix: suffix}
		if err := volumebackups.Sender(s.API.VolumeJob).Run(ctx, job, nil); err != nil {
			return nil, err
		}
		s.Show.Done("Replaced the volumes on " + node)
	}
	return replaced, nil
}

// homesOf sorts volumes by their nodes. Unknown ones share a node, because a service may need them together.
func homesOf(volumes []backup.Volume, now api.Assigned) (map[string][]backup.Volume, error) {
	if now.Deployment == nil || len(now.Deployment.VolumeNodes()) == 0 {
		return nil, fmt.Errorf("the stack has no disk for volume %s: set devctl:nodes.data.disk in the spec", volumes[0].Name)
	}
	out := map[string][]backup.Volume{}
	for _, v := range volumes {
		node, _ := api.SplitLocation(schedule.VolumeHome(api.VolumeUsers(now.Deployment.Services), now.Volumes, api.Volume{Name: v.Name}))
		node = cmp.Or(node, now.Deployment.VolumeNodes()[0].Name)
		out[node] = append(out[node], v)
	}
	return out, nil
}

func (s Stack) stageVolume(ctx context.Context, from Stored, keys BackupKeys, node string, v backup.Volume) error {
	s.Show.Start("Unpacking volume " + v.Name)
	key, err := keys.Read(v.KeyID)
	if err != nil {
		return fmt.Errorf("%w; copy this key from a machine that created or destroyed the old stack", err)
	}
	job := volumebackups.Job{Step: volumebackups.Stage, Node: node, Volumes: []backup.Volume{v}, Backup: from.Name, Saved: from.files != nil, Key: key}
	var data func(io.Writer) error
	if job.Saved {
		data = func(w io.Writer) error { return backup.CopyVolume(ctx, w, from.files, from.Name, v.Name) }
	}
	if job.Saved && !from.verified {
		if err := data(io.Discard); err != nil { // the client would take it for an error of the network, and try again
			return err
		}
	}
	if err := volumebackups.Sender(s.API.VolumeJob).Run(ctx, job, data); err != nil {
		return err
	}
	s.Show.Done("Unpacked volume " + v.Name)
	return nil
}

// fillVolumes creates the volumes that the stack lacks, on the nodes that the wanted deployment would choose for them.
func (s Stack) fillVolumes(ctx context.Context, from Stored, keys BackupKeys, want api.Deployment) error {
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
