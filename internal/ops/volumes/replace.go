package volumes

import (
	"context"
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/internal/ops"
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

// Replace gives a volume the files of an archive. Its services only restart when all are unpacked. It returns the name of
// a new volume with the replaced files.
func (v Volumes) Replace(ctx context.Context, volume Volume, file string, now time.Time) (kept string, err error) {
	job := volumebackups.NewJob(volumebackups.Unpack, volume.Node, volume.Name)
	err = v.send(ctx, job, file)
	if err == nil {
		_, err = v.lastRun(ctx, volume)
	}
	if err != nil {
		return "", fmt.Errorf("nothing was changed: %w", err)
	}

	job.Step = volumebackups.Swap
	job.Suffix = containers.ReplacedInfix + now.UTC().Format("20060102-150405")
	kept = volume.Name + job.Suffix
	// First, so that an interruption hides no data.
	if err := v.stack.API.Volume(ctx, api.VolumeRequest{Name: kept, Node: volume.Node}); err != nil {
		return "", fmt.Errorf("nothing was changed: %w", err)
	}
	if err := v.jobs().Run(ctx, job, nil); err != nil {
		return "", ops.WithNext(fmt.Errorf("replace volume %s: %w", volume.Name, err),
			"it has either the old or the new files: run the command again")
	}
	return kept, nil
}
