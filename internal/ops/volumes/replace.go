package volumes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/internal/ops"
	"devctl/units"
)

var (
	// checkFiles fails if the volume $1 is empty, or lacks the file $2, which may be "".
	checkFiles = `cd ` + units.VolumeFolder("$1") + `
[ -n "$(ls -A)" ] || { echo "the archive has no files" >&2; exit 1; }
[ -z "$2" ] || { [ -f "$2" ] && [ ! -L "$2" ]; } || { echo "the archive must have a file named $2" >&2; exit 1; }`
	// swapVolumes exchanges the files of the volumes $1 and $2.
	swapVolumes = `one=` + units.VolumeFolder("$1") + ` other=` + units.VolumeFolder("$2") + `
trap '' HUP INT TERM
mkdir -p "$one"
mv -T "$one" "$other.old"
mv -T "$other" "$one"
mv -T "$other.old" "$other"
sync --file-system "$one"`
)

// CheckReplaceable refuses a volume whose files cannot be exchanged on one node.
func (v Volumes) CheckReplaceable(volume Volume) error {
	if len(volume.Copies) > 0 {
		return ops.WithNext(fmt.Errorf("volume %s is replicated, so an archive cannot replace it", volume.Name),
			"unpack the archive, and add its files with %s", "cp FOLDER/. SERVICE:PATH")
	}
	for _, a := range v.now.Assignments {
		if a.Instance.Mounts(volume.Name) && v.now.WithEnvironments().Deployment.Service(a.Service) == nil {
			return ops.WithNext(fmt.Errorf("volume %s belongs to a database server", volume.Name),
				"import a dump into the server, or use %s", "backup restore")
		}
	}
	return nil
}

// Replace gives a volume the files of an archive. Its services only stop when all are unpacked. It returns the name of
// a new volume with the replaced files.
func (v Volumes) Replace(ctx context.Context, volume Volume, file string, now time.Time) (kept string, err error) {
	archive, err := openArchive(file)
	if err != nil {
		return "", fmt.Errorf("replace volume %s with %s: %w", volume.Name, file, err)
	}
	defer archive.Close()
	other := Volume{Name: volume.Name + containers.ReplacedInfix + now.UTC().Format("20060102-150405"), Node: volume.Node}
	if err := v.create(ctx, other.Node, other.Name, archive); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), moveTimeout) // the services must start again
	defer cancel()
	if err := v.checkSwap(ctx, volume, other.Name); err != nil {
		return "", errors.Join(fmt.Errorf("volume %s was not changed: %w", volume.Name, err), v.Remove(ctx, other))
	}
	if err := v.swap(ctx, volume, other.Name); err != nil {
		return "", ops.WithNext(fmt.Errorf("exchange the files of volumes %s and %s: %w", volume.Name, other.Name, err),
			"run the command again; until then, the services may stay stopped")
	}
	return other.Name, nil
}

// checkSwap fails while a task writes to the volume, or if services could not use the files of the other one.
func (v Volumes) checkSwap(ctx context.Context, volume Volume, other string) error {
	if _, err := v.lastRun(ctx, volume); err != nil {
		return err
	}
	var needed string
	if (api.Volume{Name: volume.Name}).IsFile() {
		needed = api.VolumeFile
	}
	return v.run(ctx, volume.Node, checkFiles, nil, io.Discard, other, needed)
}

// swap exchanges the files of two volumes while the services of the first one are stopped.
func (v Volumes) swap(ctx context.Context, volume Volume, other string) error {
	run := func(script string, args ...string) error {
		args = append([]string{volume.Name}, args...)
		return v.run(ctx, volume.Node, units.RequireDisk(volume.disk)+script, nil, io.Discard, args...)
	}
	users := slices.DeleteFunc(slices.Clone(volume.units), units.IsRun)
	if err := run(holdVolume, users...); err != nil {
		return errors.Join(err, run(resumeVolume, users...))
	}
	if err := run(swapVolumes, other); err != nil { // a service must not start without its folder
		return err
	}
	return run(resumeVolume+"\n"+volumebackups.AwaitScript, users...)
}
