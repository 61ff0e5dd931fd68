package localcloud

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/system"
	"github.com/moby/moby/client"

	"devctl/internal/image/docker"
)

// Kernel describes the machine of the Docker engine. It may be a virtual one.
type Kernel struct {
	Own     bool   // it is this machine
	Cgroups string // "1" or "2"
	Memory  int64  // all of it, in bytes
	// The contents of files in /proc. Those of another machine are empty until it has devctl's base image.
	Meminfo, Status, InotifyLimit string
}

// ReadKernel asks the Docker engine.
func ReadKernel(ctx context.Context) (k Kernel, err error) {
	err = withCloud(func(c *Cloud) error {
		info, err := c.info(ctx)
		if err == nil {
			k, err = c.kernel(ctx, info)
		}
		return err
	})
	return k, err
}

func (c *Cloud) info(ctx context.Context) (system.Info, error) {
	found, err := c.Query(ctx, "read Docker's system information", c.API.Info, client.InfoOptions{})
	return found.Info, err
}

func (c *Cloud) kernel(ctx context.Context, info system.Info) (Kernel, error) {
	name, _ := os.Hostname()
	release, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	k := Kernel{Cgroups: info.CgroupVersion, Memory: info.MemTotal}
	k.Own = info.Name == name && info.KernelVersion == strings.TrimSpace(string(release))
	files := map[string]*string{"/proc/meminfo": &k.Meminfo, "/proc/self/status": &k.Status, inotifyLimit: &k.InotifyLimit}
	if !k.Own {
		err := c.readInContainer(ctx, files)
		return k, err
	}
	for file, content := range files {
		text, _ := os.ReadFile(file) // the checks say what is unknown
		*content = string(text)
	}
	return k, nil
}

// readInContainer reads files with the rights of a node. It does nothing if there is no image yet.
func (c *Cloud) readInContainer(ctx context.Context, files map[string]*string) error {
	image, err := c.newestImage(ctx, "base")
	if err != nil || image == "" {
		return err
	}
	host := c.nodeHostConfig()
	host.NetworkMode, host.AutoRemove = "none", true
	config := &container.Config{Image: image, Entrypoint: []string{"sleep", fmt.Sprint(docker.CallTimeout.Seconds())}}
	return c.Call(ctx, "inspect the kernel of Docker's machine", func(ctx context.Context) error {
		id, err := c.createMachine(ctx, config, host, nil, "")
		if err != nil {
			return err
		}
		err = c.StartContainer(ctx, id)
		for file, content := range files {
			if err == nil {
				*content, _, err = c.run(ctx, id, "cat", file)
			}
		}
		return errors.Join(err, c.removeContainer(context.WithoutCancel(ctx), id))
	})
}
