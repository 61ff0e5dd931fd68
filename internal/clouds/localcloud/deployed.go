package localcloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/moby/moby/client"

	"devctl/internal/image/docker"
)

// DeployedID returns the digest of the config of an image in a stack's store, or "" if the store lacks it.
func (c *Cloud) DeployedID(ctx context.Context, stack, ref string) (string, error) {
	var list strings.Builder
	if err := c.podman(ctx, stack, &list, "images", "--no-trunc", "--format={{.Repository}}:{{.Tag}} {{.ID}}"); err != nil {
		return "", err
	}
	for line := range strings.SplitSeq(list.String(), "\n") {
		if id, found := strings.CutPrefix(line, ref+" "); found {
			return id, nil
		}
	}
	return "", nil
}

// SaveDeployed writes the archive of an image in a stack's store.
func (c *Cloud) SaveDeployed(ctx context.Context, stack, ref string, w io.Writer) error {
	return c.podman(ctx, stack, w, "save", "--quiet", ref)
}

// podman runs podman on one of a stack's workers, which all have the same images.
func (c *Cloud) podman(ctx context.Context, stack string, stdout io.Writer, args ...string) error {
	workers, err := c.Containers(ctx, "list containers", ofWorkers(stack))
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, docker.TransferTimeout)
	defer cancel()
	action := "read the images of stack " + stack
	for _, worker := range workers {
		if _, _, err := c.run(limited, worker.ID, "true"); err != nil { // it is stopped or paused
			continue
		}
		var stderr strings.Builder
		command := ExecOptions{Argv: append([]string{"podman"}, args...), Stdout: stdout, Stderr: &stderr}
		exit, err := c.execIn(limited, worker.ID, command)
		if err == nil && exit != 0 {
			err = fmt.Errorf("podman exited with code %d: %s", exit, docker.LastLines(stderr.String(), 5))
		}
		return c.Explain(ctx, action, err)
	}
	return c.Explain(ctx, action, errors.New("none of its workers runs on this machine"))
}

// ofWorkers selects the nodes that run services, whatever their role.
func ofWorkers(stack string) client.Filters {
	selector := ofRole(stack, "")
	selector.Add("label", labelNode)
	selector.Add("volume", servicesDir)
	return selector
}
