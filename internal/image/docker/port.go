package docker

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/image"
	"github.com/moby/moby/client"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/tunnel"
)

// tunnelRepository has the image that only contains devctld.
const tunnelRepository = "localhost/devctl-tunnel"

// port is where Docker's engine reaches this process. An engine only pushes without TLS to its own loopback address, so one
// in a virtual machine or behind a mounted socket needs a tunnel.
type port struct {
	opening sync.Once
	address string
	err     error

	server    http.Server
	receivers sync.Map // handlers by the names of their repositories
}

func (p *port) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v2/"), "/")
	if handler, found := p.receivers.Load(name); found {
		handler.(http.Handler).ServeHTTP(w, r)
	} else if r.URL.Path != "/v2/" { // which says that this is a registry
		http.NotFound(w, r)
	}
}

// serve answers the requests for a new repository until stop is called. Other users of Docker's machine cannot guess its name.
func (p *port) serve(handler http.Handler) (name string, stop func()) {
	name = "devctl-" + strings.ToLower(rand.Text())
	p.receivers.Store(name, http.StripPrefix("/v2/"+name, handler))
	return name, func() { p.receivers.Delete(name) }
}

func (p *port) close() error {
	p.opening.Do(func() { p.err = net.ErrClosed }) // it waits for an opening that has begun
	return p.server.Close()
}

// openPort returns the address of the port, as the engine sees it. It stays open until Close.
func (e *Engine) openPort(ctx context.Context) (address string, _ error) {
	p := &e.port
	p.opening.Do(func() {
		p.server.Handler = p
		p.server.ReadHeaderTimeout = time.Minute
		limited, cancel := context.WithTimeout(ctx, TransferTimeout) // the tunnel's program may cross a slow line
		defer cancel()
		p.address, p.err = e.listen(limited)
	})
	return p.address, p.err
}

// listen serves the port on this machine, and through a tunnel if the engine does not arrive here.
func (e *Engine) listen(ctx context.Context) (address string, _ error) {
	here, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	go e.port.server.Serve(here) // it ends with Close

	var arrived atomic.Bool
	probe, stop := e.port.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		arrived.Store(true)
		http.NotFound(w, r)
	}))
	defer stop()
	anonymous := client.DistributionInspectOptions{EncodedRegistryAuth: noLogin}
	_, _ = e.API.DistributionInspect(ctx, here.Addr().String()+"/"+probe, anonymous) // it fails in both cases
	if arrived.Load() {
		return here.Addr().String(), nil
	}
	if e.Daemon == nil {
		return "", errors.New("the engine cannot reach this machine")
	}

	there, address, err := e.openTunnel(ctx)
	if err != nil {
		return "", err
	}
	go e.port.server.Serve(there)
	return address, nil
}

// openTunnel starts the tunnel's container. Docker removes it when its input ends, also if devctl is killed.
func (e *Engine) openTunnel(ctx context.Context) (_ net.Listener, address string, err error) {
	ref, err := e.tunnelImage(ctx)
	if err != nil {
		return nil, "", err
	}

	config := container.Config{
		Image: ref, Entrypoint: []string{"/" + images.DaemonBinary, "tunnel"}, User: "65534",
		OpenStdin: true, StdinOnce: true, AttachStdin: true,
	}
	host := container.HostConfig{
		NetworkMode: "host", UsernsMode: "host", CapDrop: []string{"ALL"}, ReadonlyRootfs: true,
		AutoRemove: true, LogConfig: container.LogConfig{Type: "none"},
	}
	created, err := e.API.ContainerCreate(ctx, client.ContainerCreateOptions{Config: &config, HostConfig: &host})
	if err != nil {
		return nil, "", err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, e.RemoveContainer(context.WithoutCancel(ctx), created.ID))
		}
	}()

	streams := client.ContainerAttachOptions{Stream: true, Stdin: true, Stdout: true, Stderr: true}
	attached, err := e.API.ContainerAttach(ctx, created.ID, streams)
	if err != nil {
		return nil, "", err
	}
	if err := e.StartContainer(ctx, created.ID); err != nil {
		attached.Close()
		return nil, "", err
	}

	output, stdout := io.Pipe()
	go func() {
		var stderr bytes.Buffer
		_, _ = stdcopy.StdCopy(stdout, &stderr, attached.Reader) // each end of the output is a failure
		stdout.CloseWithError(fmt.Errorf("the tunnel's container has ended: %s", LastLines(stderr.String(), 3)))
	}()
	defer context.AfterFunc(ctx, attached.Close)()
	return tunnel.Listen(tunnel.Line{Reader: output, WriteCloser: attached.Conn})
}

// tunnelImage returns the tunnel's image. If Docker lacks it, it takes the place of those of other builds.
func (e *Engine) tunnelImage(ctx context.Context) (string, error) {
	engine, err := e.API.ServerVersion(ctx, client.ServerVersionOptions{})
	if err != nil {
		return "", fmt.Errorf("ask Docker for its processor type: %w", err)
	}
	daemon := e.Daemon(engine.Arch)
	info, err := os.Stat(daemon)
	if err != nil {
		return "", fmt.Errorf("read the program for the tunnel: %w", err)
	}
	ref := tunnelRepository + ":" + api.HashOf(fmt.Sprint(info.Size(), info.ModTime().Unix()))[:12]
	present, err := e.ListImages(ctx, tunnelRepository)
	if err != nil || slices.ContainsFunc(present, func(i image.Summary) bool { return slices.Contains(i.RepoTags, ref) }) {
		return ref, err
	}

	program, err := os.ReadFile(daemon)
	if err != nil {
		return "", fmt.Errorf("read the program for the tunnel: %w", err)
	}
	var root bytes.Buffer
	files := tar.NewWriter(&root)
	err = files.WriteHeader(&tar.Header{Name: images.DaemonBinary, Mode: 0o755, Size: int64(len(program))})
	if err == nil {
		_, err = files.Write(program)
	}
	if err = errors.Join(err, files.Close()); err != nil {
		return "", fmt.Errorf("pack the program for the tunnel: %w", err)
	}

	progress, err := e.API.ImageImport(ctx, client.ImageImportSource{Source: &root, SourceName: "-"}, ref, client.ImageImportOptions{})
	if err != nil {
		return "", err
	}
	err = awaitEnd(progress)
	for _, old := range present {
		err = errors.Join(err, e.removeTag(ctx, old.ID))
	}
	return ref, err
}
