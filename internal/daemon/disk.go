package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/backoff"
	"devctl/internal/base/child"
	"devctl/units"
)

// attachTimeout is how long the unit waits for its disk. Then it fails, so that `devctl status` shows why, and starts again.
const attachTimeout = time.Minute

// disk is the disk for volumes or for etcd, as its node sees it.
type disk struct {
	api.Disk
	dir    string                      // where it is mounted
	unused bool                        // the controllers know of no volume on it
	attach func(context.Context) error // asks the cloud for it; nil on a local node
}

// diskAt returns the disk that the unit names.
func diskAt(dir string, get getter) (disk, error) {
	d := disk{ID: get(units.KeyDisk), Device: get(units.KeyDiskDevice), dir: dir}
	c, err := newCloud(get)
	if c != nil {
		d.attach = func(ctx context.Context) error { return c.Attach(ctx, d.ID) }
	}
	return d, err
}

// mountDisk mounts the disk that its unit names. It can be repeated while services use the disk.
func mountDisk(ctx context.Context, get getter, _ *slog.Logger) error {
	if api.Platform(get(keyPlatform)).Facts().Installed {
		return markVolumes(get)
	}
	d, err := diskAt(api.VolumesDir, get)
	if err != nil {
		return err
	}
	d.unused = get(units.KeyDiskUnused) == "true"
	if d.GiB, err = strconv.Atoi(get(units.KeyDiskGiB)); err != nil {
		return fmt.Errorf("read %s: %w", units.KeyDiskGiB, err)
	}
	for _, step := range []func(context.Context) error{d.wait, d.mount, d.grow} {
		if err := step(ctx); err != nil {
			return fmt.Errorf("prepare disk %s: %w", d.ID, err)
		}
	}
	return nil
}

// wait waits until the machine has the disk. The node's previous machine may still have it.
func (d disk) wait(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, attachTimeout)
	defer cancel()
	retry := backoff.Backoff{Min: 200 * time.Millisecond, Max: 5 * time.Second}
	for {
		_, err := os.Stat(d.Device)
		if err == nil {
			return nil
		}
		if d.attach != nil {
			err = errors.Join(err, d.attach(ctx))
		}
		if retry.Wait(ctx) != nil {
			return fmt.Errorf("it is not attached: %w; `devctl refresh` shows whether it still exists", err)
		}
	}
}

// mount mounts the disk. Only an unused one gets a file system and the marker that services check.
func (d disk) mount(ctx context.Context) error {
	if _, err := output(ctx, "findmnt", "--source", d.Device, "--mountpoint", d.dir); err != nil {
		if err := errors.Join(d.format(ctx), os.MkdirAll(d.dir, 0o700)); err != nil {
			return err
		}
		if _, err := output(ctx, "mount", "--types", "ext4", "--options", "nodev,nosuid", d.Device, d.dir); err != nil {
			return err
		}
	}
	marker := filepath.Join(d.dir, api.DiskMarker(d.ID))
	_, err := os.Stat(marker)
	switch {
	case err == nil:
		return nil
	case d.unused:
		return errors.Join(os.Chmod(d.dir, 0o700), atomicfile.Write(marker, nil, 0o400))
	}
	return fmt.Errorf("%s does not contain the node's volumes: %w; `devctl volume list` shows them", d.Device, err)
}

// format creates a file system if the disk is blank. A damaged disk can look blank too, so it must also be unused.
func (d disk) format(ctx context.Context) error {
	signatures, err := output(ctx, "wipefs", "--no-act", d.Device) // it only lists them
	switch {
	case err != nil || signatures != "":
		return err
	case !d.unused:
		return fmt.Errorf("%s should contain volumes, but has no file system; try `e2fsck %[1]s` on the node", d.Device)
	}
	_, err = output(ctx, "mkfs.ext4", "-q", d.Device)
	return err
}

// grow lets the file system use the whole disk. It fails until the machine sees the disk's new size.
func (d disk) grow(ctx context.Context) error {
	text, err := output(ctx, "blockdev", "--getsize64", d.Device)
	if err != nil {
		return err
	}
	if size, _ := strconv.ParseInt(text, 10, 64); size>>30 < int64(d.GiB) {
		return fmt.Errorf("it has only %d of %d GiB yet", size>>30, d.GiB)
	}
	_, err = output(ctx, "resize2fs", d.Device)
	return err
}

// output runs a program and returns what it prints, also if it fails.
func output(ctx context.Context, name string, args ...string) (string, error) {
	out, err := child.Transcript(ctx, name, args...)
	return strings.TrimSpace(out), err
}
