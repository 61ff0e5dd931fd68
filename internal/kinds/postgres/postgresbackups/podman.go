package postgresbackups

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"devctl/internal/postgres"
	"devctl/internal/postgres/pgbackrest"
	"devctl/units"
)

// podman returns the command with these arguments.
type podman func(ctx context.Context, args ...string) *exec.Cmd

func systemPodman(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, units.Podman, append([]string{"--log-level=error"}, args...)...)
}

// exec runs programs in a container that exists.
func (p podman) exec(container string) pgbackrest.Runner {
	return func(ctx context.Context, args ...string) (string, error) {
		return output(ctx, p(ctx, append([]string{"exec", container}, args...)...))
	}
}

// run runs each program in a new container without a network. folder is the content of a volume.
func (p podman) run(image, folder string) pgbackrest.Runner {
	const name = "postgres-restore"
	return func(ctx context.Context, args ...string) (string, error) {
		cmd := p(ctx, slices.Concat([]string{
			"run", "--rm", "--replace", "--name=" + name, "--pull=never", "--network=none", "--cgroups=disabled", "--ulimit=host", "--log-driver=none",
			"--security-opt=label=disable", "--security-opt=no-new-privileges", "--cap-drop=all", "--volume=" + folder + ":" + postgres.Mount,
			"--entrypoint=" + args[0], image,
		}, args[1:])...)
		cmd.Cancel = p(context.WithoutCancel(ctx), "rm", "--force", "--time=0", "--ignore", name).Run
		return output(ctx, cmd)
	}
}

// maxSaid is how many bytes of a program's last words go into an error.
const maxSaid = 600

func output(ctx context.Context, cmd *exec.Cmd) (string, error) {
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &said, 10*time.Second
	err := cmd.Run()
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	if err != nil {
		text := bytes.Join(bytes.Fields(slices.Concat(out.Bytes(), said.Bytes())), []byte(" "))
		return "", fmt.Errorf("%s (%w)", text[max(len(text)-maxSaid, 0):], err)
	}
	return out.String(), nil
}
