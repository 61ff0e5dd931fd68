package volumebackups

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/child"
	"devctl/units"
)

// restic runs the program of an image.
type restic struct{ image string }

// run runs a command on the repository in work/repo, and returns its output. The command sees work as /work. It sees volume, unless
// that is "", as /volume.
func (r restic) run(ctx context.Context, key, work, volume string, args ...string) ([]byte, error) {
	const name = "volume-backups"
	options := []string{
		"--log-level=error", "run", "--rm", "--replace", "--name=" + name, "--pull=never", "--network=none", "--hostname=devctl", "--cgroups=disabled",
		"--ulimit=host", "--log-driver=none", "--security-opt=label=disable", "--cap-add=MKNOD", "--env=RESTIC_PASSWORD", "--env=TMPDIR=/work", "--volume=" + work + ":/work",
	}
	if volume != "" {
		options = append(options, "--volume="+volume+":/volume:ro", "--workdir=/volume")
	}
	cmd := exec.CommandContext(ctx, units.Podman, slices.Concat(options, []string{r.image, "--repo=/work/repo", "--cache-dir=/work/cache", "--quiet"}, args)...)
	cmd.Env = append(os.Environ(), "RESTIC_PASSWORD="+key)
	cmd.Cancel = exec.Command(units.Podman, "rm", "--force", "--time=0", "--ignore", name).Run
	cmd.WaitDelay = 10 * time.Second
	out, err := child.OutputOf(cmd)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil { // also if it could not read some files
		return nil, fmt.Errorf("restic %s: %s", args[0], strings.Join(strings.Fields(err.Error()), " "))
	}
	return []byte(out), nil
}
