// Package localcloud creates networks, node groups and their images as Docker objects. `devctl up` uses it for local
// stacks.
//
// It has no separate state. It finds its objects by the labels below. The next run can therefore continue an
// interrupted one, and a stack never changes the objects of another.
package localcloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/client"

	"devctl/api"
)

// Labels of containers, networks and volumes.
const (
	labelStack   = "devctl.stack"
	labelRole    = "devctl.role"
	labelNode    = "devctl.node" // only nodes have it
	labelZone    = "devctl.zone"
	labelConfig  = "devctl.config"  // for nodes: hash of everything that defines the machine
	labelVersion = "devctl.version" // for nodes: of the devctl that created the machine
	labelCache   = "devctl.cache"   // "true": shared by all stacks, can be created again
	labelImages  = "devctl.images"  // of an artifacts volume: the images that its stacks deploy
	// labelBackups marks a volume with a stack's backups. It has no labelStack, because it is kept when the stack is
	// destroyed.
	labelBackups = "devctl.backups"
)

// callTimeout limits a normal call of Docker's API.
const callTimeout = 60 * time.Second

// joining is held while a node joins or leaves its network. Docker before 28.1 miscounts the containers of a network
// if several join or leave at the same moment, and then refuses to remove the network until Docker restarts. A clean
// shutdown takes too long to hold it.
var joining sync.Mutex

// Cloud uses one Docker engine.
type Cloud struct {
	docker *client.Client
	boots  turns
	rolls  rolls
	// creating is held while a machine is created. Docker then fills empty volumes from the image, and fails if two machines share one.
	creating sync.Mutex
	// leaving is held while groups are removed: shared by data and worker nodes, and alone by main nodes.
	leaving sync.RWMutex
	// Spare, if set, is called before a node of a working group is removed. It waits until the other nodes have all of
	// the node's data. An error stops the roll.
	Spare func(ctx context.Context, node api.Identity) error
	// Healthy, if set, is called after a node of a working group was replaced or added, before the next one changes. An
	// error stops the roll.
	Healthy func(ctx context.Context, node api.Identity) error
	// EtcdData, if set, restores the main nodes if all of them are gone. It returns a compressed archive with the etcd
	// folder of a node. It is only set if you named a snapshot.
	EtcdData func(ctx context.Context, node api.Identity) (io.ReadCloser, error)
	// Stop, if set, is closed to stop cleanly: current work finishes and nothing new starts. To stop current work too,
	// cancel the context.
	Stop <-chan struct{}
	// Dropped are the capabilities that a node cannot have, see droppedCapabilities.
	Dropped []string
	// Architecture, if set, is the processor type of the machines that run services, for example amd64. Their images are
	// pulled and built for it. By default it is this machine's.
	Architecture string
	// Supervisor is the program of the container that Supervise starts.
	Supervisor []byte

	leases []string // of LeaseImages

	wantedLock sync.Mutex
	wanted     map[api.Role]Group // set by Want
}

// stopped reports whether no new work may start.
func (c *Cloud) stopped() bool {
	select {
	case <-c.Stop:
		return true
	default:
		return false
	}
}

// Connect returns a Cloud for the Docker engine in the environment (DOCKER_HOST and related variables), or for the
// default one. If that has no socket, it takes the engine of Docker's current context. It sends no request yet.
func Connect(opts ...client.Opt) (*Cloud, error) {
	if host := contextHost(); host != "" {
		opts = append([]client.Opt{client.WithHost(host)}, opts...)
	}
	docker, err := client.NewClientWithOpts(append([]client.Opt{client.FromEnv, client.WithAPIVersionNegotiation()}, opts...)...)
	if err != nil {
		return nil, fmt.Errorf("connect to Docker: %w; check DOCKER_HOST", err)
	}
	return &Cloud{docker: docker, Dropped: droppedCapabilities()}, nil
}

// contextHost returns the socket of Docker's current context, or "" if there is no need for it. Colima has no
// other one. On a Mac, the default socket is Docker Desktop's, even while the user works with another engine.
func contextHost() string {
	_, err := os.Stat(dockerSocket)
	if err == nil && runtime.GOOS == "linux" || os.Getenv(client.EnvOverrideHost) != "" {
		return ""
	}
	out, err := exec.Command("docker", "context", "inspect", "--format={{.Endpoints.docker.Host}}").Output()
	if host := strings.TrimSpace(string(out)); err == nil && strings.HasPrefix(host, "unix://") {
		return host
	}
	return ""
}

// withCloud connects for one job.
func withCloud(use func(*Cloud) error) error {
	c, err := Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	return use(c)
}

// fromCloud connects for one question.
func fromCloud[T any](ask func(*Cloud) (T, error)) (answer T, err error) {
	err = withCloud(func(c *Cloud) error {
		answer, err = ask(c)
		return err
	})
	return answer, err
}

// startAdvice says how to start Docker on this system.
func startAdvice() string {
	if runtime.GOOS == "darwin" {
		return "open Docker Desktop or OrbStack, or run `colima start`"
	}
	return "start it with `systemctl start docker`, or with `dockerd` if there is no systemd"
}

// Close ends the leases of LeaseImages, and closes idle connections.
func (c *Cloud) Close() error { return errors.Join(c.endLeases(), c.docker.Close()) }

// call sends a request with a timeout and explains errors: what failed and, if Docker did not respond, what to do.
func (c *Cloud) call(ctx context.Context, action string, request func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return c.explain(ctx, action, request(limited))
}

// query is call for a single request with an answer.
func query[In, Out any](ctx context.Context, c *Cloud, action string,
	request func(context.Context, In) (Out, error), in In) (Out, error) {
	limited, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	found, err := request(limited, in)
	return found, c.explain(ctx, action, err)
}

// ignoreNotFound drops the error for something that is already gone.
func ignoreNotFound(err error) error {
	if errdefs.IsNotFound(err) {
		return nil
	}
	return err
}

// explain wraps the error of a request.
func (c *Cloud) explain(ctx context.Context, action string, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s: %w", action, ctx.Err())
	case silent(err):
		return fmt.Errorf("%s: Docker stopped answering (%w); %s, then run the command again; it continues where it stopped",
			action, err, startAdvice())
	default:
		return fmt.Errorf("%s: %w", action, err)
	}
}

// silent reports whether an error means that Docker did not respond completely.
func silent(err error) bool {
	var transport net.Error
	return client.IsErrConnectionFailed(err) || errors.Is(err, context.DeadlineExceeded) || errors.As(err, &transport) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// labelled returns a filter for objects with all given labels, each as "name=value".
func labelled(labels ...string) filters.Args {
	args := filters.NewArgs()
	for _, l := range labels {
		args.Add("label", l)
	}
	return args
}

func stackLabel(stack string) string { return labelStack + "=" + stack }

// ofRole returns a filter for the objects of a role. With an empty role it matches the whole stack.
func ofRole(stack string, role api.Role) filters.Args {
	selector := labelled(stackLabel(stack))
	if role != "" {
		selector.Add("label", labelRole+"="+string(role))
	}
	return selector
}

// containerName returns the name that `docker ps` shows. devctl does not search for it.
func containerName(id api.Identity) string { return api.ResourceName(id.Stack, id.Name) }
