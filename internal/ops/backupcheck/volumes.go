package backupcheck

import (
	"context"
	"fmt"
	"io"

	"devctl/internal/backup"
	"devctl/internal/clouds/driver/process"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/internal/ops"
)

// The folders of a volume in its container.
const (
	resticRepo   = process.ScratchDir + "/repo"
	resticTarget = process.ScratchDir + "/restored"
	volumeFiles  = resticTarget + "/_data"
)

func (b Backup) volumePart(v backup.Volume) part {
	volume := backup.VolumePart.Named(v.Name)
	return part{
		of: volume, name: volume.String(), path: "volumes/" + v.Name + ".tar",
		check: func(ctx context.Context) (string, error) {
			var files int
			err := b.withVolume(ctx, v, func(c container) error {
				count, err := c.output(ctx, shell(`cd "$1"; find . ! -type d -printf . | wc -c`, volumeFiles)...)
				if err == nil {
					_, err = fmt.Sscan(count, &files)
				}
				return err
			})
			return ops.Count(files, "file", "files"), err
		},
		export: func(ctx context.Context, to target) error {
			return b.withVolume(ctx, v, func(c container) error {
				return to.writeFile(c.pack(ctx, volumeFiles, "--xattrs", "--sparse"))
			})
		},
	}
}

// withVolume restores a volume into volumeFiles. restic compares each file with its hashes.
func (b Backup) withVolume(ctx context.Context, v backup.Volume, use func(container) error) error {
	key, err := b.Keys(v.KeyID)
	if err != nil {
		return fmt.Errorf("find its key: %w", err)
	}
	repository := func(w io.Writer) error {
		return backup.CopyVolume(ctx, w, verifiedReader{b.Files, b.Keys}, b.Info.Name, v.Name)
	}
	restore := process.Options{Env: []string{"RESTIC_PASSWORD=" + key}, Argv: []string{
		"restic", "--repo=" + resticRepo, "--no-cache", "--no-lock", "--quiet",
		"restore", "--verify", "--sparse", "--exclude-xattr=security.selinux",
		"--target=" + resticTarget, "--", v.Snapshot,
	}}
	return b.withContainer(ctx, imageOf(volumebackups.Kind, volumebackups.Setting), func(c container) error {
		if err := c.unpack(ctx, repository, resticRepo, "--gzip"); err != nil {
			return err
		}
		if err := c.run(ctx, restore); err != nil {
			return fmt.Errorf("restore it with restic: %w", err)
		}
		return use(c)
	})
}

// verifiedReader also finds damage in data that a snapshot no longer uses. `devctl recover` would refuse that.
type verifiedReader struct {
	backup.Reader
	keys backup.Keys
}

func (r verifiedReader) Open(ctx context.Context, info backup.Info, number int) (io.ReadCloser, error) {
	return backup.OpenPlain(ctx, r.Reader, info, number, r.keys)
}
