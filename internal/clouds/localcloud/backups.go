package localcloud

import (
	"context"
	"path"
	"strconv"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"

	"devctl/api"
	"devctl/internal/backup"
)

const (
	// roleBackups is the role in the labels of a stack's backup store.
	roleBackups = "backup-store"
	// BackupsDir is where the backup store has the backups.
	BackupsDir = "/backups"
)

// StoreBackups starts the stack's backup store. It is to a local stack what a bucket is on AWS: main nodes can add backups and read
// them, but not delete them. Its image is that of the main nodes from Want.
func (c *Cloud) StoreBackups(ctx context.Context, stack string, spec api.BackupSpec) error {
	c.wantedLock.Lock()
	defer c.wantedLock.Unlock()
	mains, known := c.wanted[api.RoleMain]
	if !known {
		return nil
	}
	s, err := c.ensureHelper(ctx, helperSpec{
		Stack: stack, Role: roleBackups, Image: mains.Image,
		Args:   []string{"backups", strconv.Itoa(spec.Keep), backup.RuleOf(spec).Age.String()},
		Mounts: []mount.Mount{backupMount(stack, false), socketMount(stack, false)},
	})
	if err != nil {
		return err
	}
	return c.startNode(ctx, roleBackups, s.id)
}

// restartStore starts the backup store if it has stopped.
func (c *Cloud) restartStore(ctx context.Context, stack string) error {
	s, err := c.findHelper(ctx, stack, roleBackups)
	if err != nil || s == nil || s.state != container.StateExited {
		return err
	}
	return c.startNode(ctx, roleBackups, s.id)
}

// socketMount returns the mount of the volume with the backup store's socket.
func socketMount(stack string, readOnly bool) mount.Mount {
	return stackVolume(stack, api.ResourceName(stack, "socket"), path.Dir(api.BackupsSocket), readOnly)
}

// BackupVolume returns the name of the volume with a stack's Redis backups. Only the backup store has it. It is kept when
// the stack is destroyed, and a new stack with the same name uses it again.
func BackupVolume(stack string) string { return api.ResourceName(stack, "backups") }

func backupMount(stack string, readOnly bool) mount.Mount {
	return mount.Mount{
		Type: mount.TypeVolume, Source: BackupVolume(stack), Target: BackupsDir, ReadOnly: readOnly,
		VolumeOptions: &mount.VolumeOptions{Labels: map[string]string{labelBackups: stack}},
	}
}

// Backups lists the stack's backups, the latest first. The stack may be deleted.
func Backups(ctx context.Context, stack string) ([]backup.Info, error) {
	all, err := readInfos(ctx, stack, backupMount(stack, true), backup.InfoDir, backup.ParseInfo)
	backup.Sort(all)
	return all, err
}

// RemoveBackups removes the volume with the stack's backups. No container may use it. It does nothing if there is no volume.
func RemoveBackups(ctx context.Context, stack string) error {
	return withCloud(func(c *Cloud) error {
		return c.removeVolume(ctx, "remove the backups of stack "+stack, BackupVolume(stack))
	})
}
