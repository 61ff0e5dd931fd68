// Package docker builds, pulls, inspects and saves images with this machine's Docker engine, for stacks of all
// providers.
package docker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"

	"devctl/internal/base/child"
)

// Socket is where an engine listens by default.
const Socket = "/var/run/docker.sock"

// TransferTimeout limits saving or loading images.
const TransferTimeout = 10 * time.Minute

// CallTimeout limits a normal call of Docker's API.
const CallTimeout = 60 * time.Second

// Engine is a connection to a Docker engine.
type Engine struct {
	API *client.Client
	// Stop, if set, is closed to stop cleanly: current work finishes and nothing new starts. To stop current work too,
	// cancel the context.
	Stop <-chan struct{}
	// Architecture, if set, is the processor type of the machines that run services, for example amd64. Their images are
	// pulled and built for it. By default it is this machine's.
	Architecture string
	// Daemon returns the file of a devctld for a processor. Only an engine on another machine needs it, for its tunnel.
	Daemon func(architecture string) string

	port       port
	leases     []string             // of LeaseImages
	buildKit   sync.Map             // functions with the answers of buildHelp, by program
	containerd atomic.Pointer[bool] // the answer of usesContainerd
}

// For returns the same connection for machines with other processors. Only e must be closed.
func (e *Engine) For(architecture string) *Engine {
	return &Engine{API: e.API, Stop: e.Stop, Architecture: architecture, Daemon: e.Daemon}
}

// Stopped reports whether no new work may start.
func (e *Engine) Stopped() bool {
	select {
	case <-e.Stop:
		return true
	default:
		return false
	}
}

// Connect returns the Docker engine in the environment (DOCKER_HOST and related variables), or the
// default one. If that has no socket, it takes the engine of Docker's current context. It sends no request yet.
func Connect(opts ...client.Opt) (*Engine, error) {
	if strings.HasPrefix(os.Getenv(client.EnvOverrideHost), "ssh://") {
		return nil, errors.New("connect to Docker: devctl cannot use ssh:// in DOCKER_HOST; " +
			"forward the socket with `ssh -N -L FILE:" + Socket + " HOST`, and set DOCKER_HOST=unix://FILE")
	}
	if host := contextHost(); host != "" {
		opts = append([]client.Opt{client.WithHost(host)}, opts...)
	}
	connection, err := client.New(append([]client.Opt{client.FromEnv}, opts...)...)
	if err != nil {
		return nil, fmt.Errorf("connect to Docker: %w; check DOCKER_HOST", err)
	}
	return &Engine{API: connection}, nil
}

// contextHost returns the socket of Docker's current context, or "" if there is no need for it. Colima has no
// other one. On a Mac, the default socket is Docker Desktop's, even while the user works with another engine.
func contextHost() string {
	_, err := os.Stat(Socket)
	if err == nil && runtime.GOOS == "linux" || os.Getenv(client.EnvOverrideHost) != "" {
		return ""
	}
	out, err := child.Output(context.Background(), "docker", "context", "inspect", "--format={{.Endpoints.docker.Host}}")
	if host := strings.TrimSpace(out); err == nil && strings.HasPrefix(host, "unix://") {
		return host
	}
	return ""
}

// StartAdvice says how to start Docker on this system.
func StartAdvice() string {
	if runtime.GOOS == "darwin" {
		return "open Docker Desktop or OrbStack, or run `colima start`"
	}
	return "start it with `systemctl start docker`, or with `dockerd` if there is no systemd"
}

// Close ends the leases of LeaseImages, and closes the port of ReadLayers and idle connections.
func (e *Engine) Close() error { return errors.Join(e.endLeases(), e.port.close(), e.API.Close()) }

// Call sends a request with a timeout and explains errors: what failed and, if Docker did not respond, what to do.
func (e *Engine) Call(ctx context.Context, action string, request func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, CallTimeout)
	defer cancel()
	return e.Explain(ctx, action, request(limited))
}

// Query is Call for a single request with an answer.
func (e *Engine) Query[In, Out any](ctx context.Context, action string,
	request func(context.Context, In) (Out, error), in In) (Out, error) {
	limited, cancel := context.WithTimeout(ctx, CallTimeout)
	defer cancel()
	found, err := request(limited, in)
	return found, e.Explain(ctx, action, err)
}

// IgnoreNotFound drops the error for something that is already gone.
func IgnoreNotFound(err error) error {
	if errdefs.IsNotFound(err) {
		return nil
	}
	return err
}

// Explain wraps the error of a request.
func (e *Engine) Explain(ctx context.Context, action string, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s: %w", action, ctx.Err())
	case Silent(err):
		return fmt.Errorf("%s: Docker stopped answering (%w); %s, then run the command again; it continues where it stopped",
			action, err, StartAdvice())
	default:
		return fmt.Errorf("%s: %w", action, err)
	}
}

// Silent reports whether an error means that Docker did not respond completely.
func Silent(err error) bool {
	_, ofTransport := errors.AsType[net.Error](err)
	return client.IsErrConnectionFailed(err) || errors.Is(err, context.DeadlineExceeded) || ofTransport ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// Labelled returns a filter for objects with all given labels, each as "name=value".
func Labelled(labels ...string) client.Filters {
	return client.Filters{}.Add("label", labels...)
}
