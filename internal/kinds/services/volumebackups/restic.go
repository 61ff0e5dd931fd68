package volumebackups

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/child"
)

// restic runs the program of an image.
type restic struct{ podman, image string }

// errUnread means that a snapshot lacks some files.
var errUnread = errors.New("some files could not be read")

// unreadCode is restic's exit code for errUnread.
const unreadCode = 3

// run runs a command on the repository in work/repo, and returns its output. The command sees work as /work. It sees volume, unless
// that is "", as /volume.
func (r restic) run(ctx context.Context, key, work, volume string, args ...string) ([]byte, error) {
	var out bytes.Buffer
	err := r.runTo(ctx, &out, key, work, volume, args...)
	return out.Bytes(), err
}

// runTo is run with a writer for the output. Commands can run at the same time if they see different volumes.
func (r restic) runTo(ctx context.Context, out io.Writer, key, work, volume string, args ...string) error {
	name := "volume-backups"
	options := []string{
		"--log-level=error", "run", "--rm", "--replace", "--pull=never", "--network=none", "--hostname=devctl",
		"--cgroups=disabled", "--ulimit=host", "--log-driver=none", "--security-opt=label=disable", "--cap-add=MKNOD",
		"--env=RESTIC_PASSWORD", "--env=TMPDIR=/work", "--volume=" + work + ":/work",
	}
	if volume != "" {
		name += "-" + filepath.Base(volume)
		options = append(options, "--volume="+volume+":/volume:ro", "--workdir=/volume")
	}
	program := []string{"--name=" + name, r.image, "--repo=/work/repo", "--cache-dir=/work/cache", "--quiet"}

	cmd := exec.CommandContext(ctx, r.podman, slices.Concat(options, program, args)...)
	cmd.Env = append(os.Environ(), "RESTIC_PASSWORD="+key)
	cmd.Stdout = out
	cmd.Cancel = exec.Command(r.podman, "rm", "--force", "--time=0", "--ignore", name).Run
	cmd.WaitDelay = 10 * time.Second

	err := child.Finish(cmd)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err == nil {
		return nil
	}

	said := strings.Join(strings.Fields(err.Error()), " ")
	if cmd.ProcessState.ExitCode() == unreadCode {
		return fmt.Errorf("restic %s: %w: %s", args[0], errUnread, said)
	}
	return fmt.Errorf("restic %s: %s", args[0], said)
}
