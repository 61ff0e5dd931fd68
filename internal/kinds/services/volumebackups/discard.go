package volumebackups

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/units"
)

// checkVacant fails if the node has files under the name of one of the volumes.
func (n *node) checkVacant(job Job) error {
	const text = "it still has files of an earlier volume %[2]s. If you do not need them, run " +
		"`devctl exec %[1]s -- sh -c 'podman volume create %[2]s; podman volume rm %[2]s'`"
	for _, v := range job.Volumes {
		if filled, err := HasFiles(filepath.Join(n.dir, v.Name, top)); err != nil {
			return err
		} else if filled {
			return fmt.Errorf(text, job.Node, v.Name)
		}
	}
	return nil
}

// endHolds starts the services that an interrupted move of devctl 0.9.0 has left stopped. That cancels the move.
func (n *node) endHolds(ctx context.Context) (err error) {
	rules, _ := filepath.Glob(filepath.Join(n.unitDir, "*.d", "moving-*.conf")) // the pattern is valid
	for _, rule := range rules {
		volume := strings.TrimSuffix(strings.TrimPrefix(filepath.Base(rule), "moving-"), ".conf")
		unit := strings.TrimSuffix(filepath.Base(filepath.Dir(rule)), ".d")
		err = errors.Join(err, os.RemoveAll(filepath.Join(n.dir, volume, "moving")), os.Remove(rule))
		_, _ = n.services.output(ctx, "systemctl", "start", "--no-block", unit) // it may have left the node
	}
	return err
}

func (n *node) discard(ctx context.Context, job Job) error {
	for _, v := range job.Volumes {
		if _, err := n.services.output(ctx, "sh", "-c", removeScript, "sh", v.Name); err != nil {
			return fmt.Errorf("delete volume %s: %w", v.Name, err)
		}
	}
	return nil
}

func (n *node) evict(ctx context.Context, job Job) error {
	names := lists.Map(job.Volumes, func(v backup.Volume) string { return v.Name })
	command := units.CancelAllOnce(names)
	_, err := n.services.output(ctx, command[0], command[1:]...)
	return err
}

// removeScript deletes the volume $1 and its work files.
var removeScript = units.RemoveVolume(`"$1"`, false) + ` && rm -rf ` + path.Join(api.VolumesDir, workDir) + `/"$1"`
