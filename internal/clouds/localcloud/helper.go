package localcloud

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/client"

	"devctl/api"
	"devctl/internal/image/docker"
)

// helper is a container of a stack that is not a node: the supervisor or the backup store. Helpers do what a cloud would do. They
// run SupervisorBinary, without a network and without capabilities.
type helper struct {
	id    string
	made  string // hash of everything that defines it
	state container.ContainerState
}

func (h *helper) running() bool { return h != nil && h.state == container.StateRunning }

// helperSpec defines a helper.
type helperSpec struct {
	Stack, Role, Image string
	Args               []string
	Mounts             []mount.Mount
}

// findHelper returns the stack's helper with this role, or nil if there is none.
func (c *Cloud) findHelper(ctx context.Context, stack, role string) (*helper, error) {
	found, err := c.Containers(ctx, fmt.Sprintf("look for the %s of stack %s", role, stack), ofRole(stack, api.Role(role)))
	if err != nil || len(found) == 0 {
		return nil, err
	}
	return &helper{id: found[0].ID, made: found[0].Labels[labelConfig], state: found[0].State}, nil
}

// ensureHelper returns a helper that matches the spec. It does not start a new one.
func (c *Cloud) ensureHelper(ctx context.Context, spec helperSpec) (*helper, error) {
	parts, _ := json.Marshal(spec) // encoding these types cannot fail
	sum := sha256.Sum256(append(parts, c.Supervisor...))
	made := hex.EncodeToString(sum[:])[:12]
	h, err := c.findHelper(ctx, spec.Stack, spec.Role)
	// If it does not run, it may be incomplete, because its creator may have been killed.
	if err != nil || h.running() && h.made == made {
		return h, err
	}
	if h != nil {
		if err := c.dismiss(ctx, spec.Stack, spec.Role); err != nil {
			return nil, err
		}
	}
	return c.createHelper(ctx, spec, made)
}

// createHelper creates the container and adds its program. After an error it leaves nothing behind.
func (c *Cloud) createHelper(ctx context.Context, spec helperSpec, made string) (*helper, error) {
	h := &helper{made: made}
	err := c.Call(ctx, fmt.Sprintf("create the %s of stack %s", spec.Role, spec.Stack), func(ctx context.Context) error {
		created, err := c.API.ContainerCreate(ctx, client.ContainerCreateOptions{
			Config: &container.Config{
				Image:      spec.Image,
				Entrypoint: []string{supervisorProgram},
				Cmd:        spec.Args,
				Env:        []string{"DOCKER_HOST=unix://" + docker.Socket},
				StopSignal: "SIGTERM",
				Labels:     map[string]string{labelStack: spec.Stack, labelRole: spec.Role, labelConfig: made},
			},
			HostConfig: &container.HostConfig{
				NetworkMode:   "none",
				CapDrop:       []string{"ALL"},
				SecurityOpt:   []string{"no-new-privileges", "label=disable"}, // SELinux would forbid Docker's socket
				RestartPolicy: container.RestartPolicy{Name: restartPolicy},
				Mounts:        spec.Mounts,
				LogConfig:     container.LogConfig{Type: "json-file", Config: map[string]string{"max-size": "1m", "max-file": "2"}},
			},
			Name: containerName(api.Identity{Stack: spec.Stack, Name: spec.Role}),
		})
		h.id = created.ID
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := c.put(ctx, h.id, supervisorProgram, 0o755, c.Supervisor); err != nil {
		return nil, errors.Join(err, c.removeContainer(context.WithoutCancel(ctx), h.id))
	}
	return h, nil
}

// dismiss removes a helper after the supervisor's current work is done. It does nothing if there is none.
func (c *Cloud) dismiss(ctx context.Context, stack, role string) error {
	// Remove it even without the lock. The supervisor may be broken, or another process may be removing it.
	if release, err := c.hold(ctx, stack); err == nil {
		defer release()
	}
	h, err := c.findHelper(ctx, stack, role)
	if err != nil || h == nil {
		return err
	}
	return c.removeContainer(ctx, h.id)
}
