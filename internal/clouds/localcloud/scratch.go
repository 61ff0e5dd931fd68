package localcloud

import (
	"context"
	"errors"

	"github.com/docker/docker/api/types/container"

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
	input, err := c.API.ContainerAttach(ctx, id, container.AttachOptions{Stream: true, Stdin: true})
	if err == nil {
		defer input.Close()
		err = c.API.ContainerStart(ctx, id, container.StartOptions{})
	}
	if err != nil {
		return c.Explain(ctx, "start a scratch container", err)
	}
	return use(func(ctx context.Context, o process.Options) (int, error) { return c.execIn(ctx, id, o) })
}

// createScratch creates a container that Docker deletes when its input ends. So a killed devctl leaves no data behind.
func (c *Cloud) createScratch(ctx context.Context, image string) (id string, err error) {
	config := &container.Config{
		Image: image, Entrypoint: []string{"cat"}, OpenStdin: true, StdinOnce: true, AttachStdin: true,
		Volumes: map[string]struct{}{process.ScratchDir: {}},
	}
	host := &container.HostConfig{NetworkMode: "none", AutoRemove: true, SecurityOpt: []string{"no-new-privileges"}}
	err = c.Call(ctx, "create a scratch container", func(ctx context.Context) error {
		created, err := c.API.ContainerCreate(ctx, config, host, nil, nil, "")
		id = created.ID
		return err
	})
	return id, err
}
