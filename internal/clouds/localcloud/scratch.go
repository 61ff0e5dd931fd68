package localcloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"devctl/images"
	"devctl/internal/clouds/driver/process"
)

// Scratch is a process.Scratch.
func Scratch(ctx context.Context, image images.Image, log func(string), use func(process.Exec) error) (err error) {
	c, err := Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	if info, err := c.info(ctx); err == nil && isSnap(info) { // the next call reports an engine that fails
		return errSnap
	}
	exists, err := c.ImageExists(ctx, image.Ref)
	if err == nil && !exists {
		log("the build of image " + image.Name)
		err = c.BuildImages(ctx, *image.Base, []images.Image{image}, log)
	}
	if err != nil {
		return err
	}
	id, err := c.createScratch(context.WithoutCancel(ctx), image.Ref)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.removeContainer(context.WithoutCancel(ctx), id)) }()
	input, err := c.API.ContainerAttach(ctx, id, client.ContainerAttachOptions{Stream: true, Stdin: true})
	if err == nil {
		defer input.Close()
		err = c.StartContainer(ctx, id)
	}
	if err != nil {
		return c.Explain(ctx, "start a scratch container", err)
	}
	exec := func(ctx context.Context, o process.Options) (int, error) { return c.execIn(ctx, id, o) }
	if err := checkSignals(ctx, exec); err != nil {
		return err
	}
	return use(exec)
}

// signalChild ends with 0 if a process can signal its child.
const signalChild = `sleep 60 >/dev/null 2>&1 & kill $!`

// checkSignals keeps a good backup from looking broken: databases need signals, which some kernels deny under Docker's profile.
func checkSignals(ctx context.Context, exec process.Exec) error {
	var said strings.Builder
	exit, err := exec(ctx, process.Options{Argv: []string{"sh", "-c", signalChild}, Stdout: io.Discard, Stderr: &said})
	switch {
	case err != nil:
		return fmt.Errorf("try a scratch container: %w", err)
	case exit != 0:
		return fmt.Errorf("programs in Docker's containers cannot signal each other on this machine (%s), so the backup was "+
			"not read: upgrade Docker and the kernel, whose AppArmor rules cause this", strings.TrimSpace(said.String()))
	}
	return nil
}

// createScratch creates a container that Docker deletes when its input ends. So a killed devctl leaves no data behind.
func (c *Cloud) createScratch(ctx context.Context, image string) (id string, err error) {
	config := &container.Config{
		Image: image, Entrypoint: []string{"cat"}, OpenStdin: true, StdinOnce: true, AttachStdin: true,
		Volumes: map[string]struct{}{process.ScratchDir: {}},
	}
	host := &container.HostConfig{NetworkMode: "none", AutoRemove: true, SecurityOpt: []string{"no-new-privileges"}}
	err = c.Call(ctx, "create a scratch container", func(ctx context.Context) error {
		created, err := c.API.ContainerCreate(ctx, client.ContainerCreateOptions{Config: config, HostConfig: host})
		id = created.ID
		return err
	})
	return id, err
}
