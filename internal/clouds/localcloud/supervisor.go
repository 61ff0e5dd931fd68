package localcloud

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/client"

	"devctl/api"
	"devctl/internal/image/docker"
)

const (
	// roleSupervisor is the role in the labels of a stack's supervisor. The supervisor is not a node, so it has no
	// labelNode.
	roleSupervisor = "supervisor"
	// SupervisorBinary is the supervisor's program in the folder of binaries.
	SupervisorBinary  = "devctl-supervisor"
	supervisorProgram = "/usr/local/bin/" + SupervisorBinary
	// SupervisorDir contains the supervisor's groups, one file each. Only root can read them.
	SupervisorDir = "/var/lib/devctl/supervisor"
	// held is what Hold writes when it has the lock.
	held = "held\n"
)

// ErrNoSocket means that devctl does not reach Docker through a socket on Docker's own machine. Without that socket, a
// supervisor cannot use Docker.
var ErrNoSocket = errors.New("self-healing of machines is off")

// Supervised returns nil if the stack's groups keep their size automatically. Its errors include ErrNoSocket.
func Supervised(ctx context.Context, stack string) error {
	c, err := Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.socket(); err != nil {
		return err
	}
	s, err := c.findHelper(ctx, stack, roleSupervisor)
	switch {
	case err != nil:
		return err
	case s == nil:
		return fmt.Errorf("stack %q has no supervisor", stack)
	case !s.running():
		return fmt.Errorf("the supervisor of stack %q does not run", stack)
	}
	return nil
}

// socket returns the path of Docker's socket on this machine.
func (c *Cloud) socket() (string, error) {
	host, err := url.Parse(c.API.DaemonHost())
	if err != nil || host.Scheme != "unix" {
		return "", fmt.Errorf("%w: Docker is at %s, but the supervisor needs a unix socket; the next `devctl up` replaces lost nodes",
			ErrNoSocket, c.API.DaemonHost())
	}
	return host.Path, nil
}

// Want saves the desired state of a group for Supervise.
func (c *Cloud) Want(g Group) {
	c.wantedLock.Lock()
	defer c.wantedLock.Unlock()
	if c.wanted == nil {
		c.wanted = map[api.Role]Group{}
	}
	c.wanted[g.Role] = g
}

// Supervise makes the groups from Want keep their size automatically. It returns when their supervisor runs. The groups
// must be complete.
func (c *Cloud) Supervise(ctx context.Context, stack string) error {
	c.wantedLock.Lock()
	defer c.wantedLock.Unlock()
	if len(c.wanted) == 0 {
		return nil
	}
	socket, err := c.socket()
	if err != nil {
		return err
	}
	networks, err := c.stackNetworks(ctx)
	if err != nil {
		return err
	}
	if here, _ := bridgeTo(networks[stack].Addr()); !here { // this machine's socket only leads to the engine's
		socket = docker.Socket
	}
	var node string
	for _, g := range c.wanted {
		node = g.Image
	}
	mounts := []mount.Mount{{Type: mount.TypeBind, Source: socket, Target: docker.Socket}}
	if len(c.wanted[api.RoleWorker].Spares) > 0 {
		mounts = append(mounts, snapshotMount(stack, true)) // for api.SparesFile
	}
	// Pass the missing capabilities of this process, because Docker lacks the same ones. The supervisor's container has
	// no capabilities at all.
	s, err := c.ensureHelper(ctx, helperSpec{
		Stack: stack, Role: roleSupervisor, Image: node,
		Args:   append([]string{"keep", stack}, c.Dropped...),
		Mounts: mounts,
	})
	if err != nil {
		return err
	}
	for _, g := range c.wanted {
		if err := c.handOver(ctx, s, g); err != nil {
			return err
		}
	}
	return c.startNode(ctx, roleSupervisor, s.id)
}

func (c *Cloud) handOver(ctx context.Context, s *helper, g Group) error {
	data, err := json.Marshal(g)
	if err != nil {
		return fmt.Errorf("send the %s group to the supervisor: %w", g.Role, err)
	}
	return c.put(ctx, s.id, groupFile(SupervisorDir, g.Role), 0o600, data)
}

func groupFile(dir string, role api.Role) string { return path.Join(dir, string(role)+".json") }

// put writes a file into a helper or a proxy. Only root can read SupervisorDir.
func (c *Cloud) put(ctx context.Context, id, file string, mode int64, data []byte) error {
	var packed bytes.Buffer
	w := tar.NewWriter(&packed)
	now := time.Now()
	if path.Dir(file) == SupervisorDir { // the image does not contain it
		_ = w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: strings.TrimPrefix(SupervisorDir, "/") + "/", Mode: 0o700, ModTime: now})
	}
	// Writing to a buffer cannot fail, and the headers are valid.
	_ = w.WriteHeader(&tar.Header{Name: strings.TrimPrefix(file, "/"), Mode: mode, Size: int64(len(data)), ModTime: now})
	_, _ = w.Write(data)
	_ = w.Close()
	return c.Call(ctx, "write "+file+" into a container", func(ctx context.Context) error {
		return c.CopyInto(ctx, id, "/", &packed)
	})
}

// hold prevents the stack's supervisor from changing machines until release is called. A process in the supervisor's
// container holds the lock, and its stdin is connected to this process. The lock therefore ends with this process.
// Several processes can hold it at the same time.
func (c *Cloud) hold(ctx context.Context, stack string) (release func(), err error) {
	s, err := c.findHelper(ctx, stack, roleSupervisor)
	if err != nil {
		return nil, err
	}
	if !s.running() {
		return func() {}, nil
	}
	limited, cancel := context.WithTimeout(ctx, docker.CallTimeout)
	defer cancel()
	const action = "stop the supervisor from changing machines"
	created, err := c.API.ExecCreate(limited, s.id, client.ExecCreateOptions{
		Cmd: []string{supervisorProgram, "hold"}, AttachStdin: true, AttachStdout: true, AttachStderr: true,
	})
	if errdefs.IsNotFound(err) || errdefs.IsConflict(err) {
		return func() {}, nil // removed or stopped in the meantime
	}
	if err != nil {
		return nil, c.Explain(ctx, action, err)
	}
	streams, err := c.API.ExecAttach(limited, created.ID, client.ExecAttachOptions{})
	if err != nil {
		return nil, c.Explain(ctx, action, err)
	}
	unwatch := context.AfterFunc(limited, streams.Close)
	said, err := firstSaid(streams.Reader)
	if unwatch(); err == nil && said != held {
		err = fmt.Errorf("unexpected output %q", strings.TrimSpace(said))
	}
	if err != nil {
		streams.Close()
		if now, findErr := c.findHelper(ctx, stack, roleSupervisor); findErr == nil && !now.running() {
			return func() {}, nil // the supervisor was removed or stopped, which ended the process
		}
		return nil, c.Explain(ctx, action, errors.Join(limited.Err(), err))
	}
	return streams.Close, nil
}

// firstSaid returns the first output of a command without a terminal, from stdout or stderr.
func firstSaid(r io.Reader) (string, error) {
	said, w := io.Pipe()
	defer said.Close() // stops the copying below
	go func() {
		_, err := stdcopy.StdCopy(w, w, r)
		w.CloseWithError(errors.Join(err, io.ErrUnexpectedEOF))
	}()
	first := make([]byte, 1024)
	n, err := said.Read(first)
	return string(first[:n]), err
}
