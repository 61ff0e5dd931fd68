package localcloud

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"

	"devctl/images"
	"devctl/internal/base/version"
	"devctl/internal/image/docker"
	"devctl/internal/proxy/gateway"
)

// labelRoutes has the config of a proxy as JSON.
const labelRoutes = "devctl.routes"

// proxy is a container that publishes ports: the gateway of a stack, or the router for hosts.
type proxy[T any] struct {
	config  T
	version string // of the devctl that created it
	running bool
	ports   []container.PortSummary
}

func (p proxy[T]) outdated() bool { return version.Before(p.version, version.Version) }

// proxySpec defines a proxy.
type proxySpec struct {
	name, role       string
	stack            string // "" for the router
	config           []byte // for labelRoutes
	entrypoint, args []string
	addresses        map[string]netip.Addr // in the networks of these stacks
	ports            []gateway.Port
	files            []images.File
}

// findProxies returns the proxies of a role by stack. After an interrupted replacement, the newer one counts.
func (c *Cloud) findProxies[T any](ctx context.Context, role string) (map[string]proxy[T], error) {
	found, err := c.Containers(ctx, "list containers", docker.Labelled(labelRole+"="+role))
	all := map[string]proxy[T]{}
	for _, f := range slices.Backward(found) {
		p := proxy[T]{version: f.Labels[labelVersion], running: f.State == container.StateRunning, ports: f.Ports}
		if json.Unmarshal([]byte(f.Labels[labelRoutes]), &p.config) == nil { // otherwise it gets replaced
			all[f.Labels[labelStack]] = p
		}
	}
	return all, err
}

// replaceProxy starts a proxy in place of the existing one, because Docker cannot add a port to a container. It creates
// the new one first, so the config is never lost.
func (c *Cloud) replaceProxy(ctx context.Context, set func() (*images.Set, error), spec proxySpec) error {
	ref, err := c.proxyImage(ctx, set)
	if err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	var id string
	err = c.Call(ctx, "create container "+spec.name, func(ctx context.Context) error {
		id, err = c.createProxy(ctx, ref, spec)
		return err
	})
	if err != nil {
		return err
	}
	if err := c.removeProxies(ctx, spec.role, spec.stack, id); err != nil {
		return err
	}
	joining.Lock()
	defer joining.Unlock()
	return c.Call(ctx, "start container "+spec.name, func(ctx context.Context) error {
		if err := c.RenameContainer(ctx, id, spec.name); err != nil {
			return err
		}
		return c.StartContainer(ctx, id)
	})
}

func (c *Cloud) createProxy(ctx context.Context, ref string, spec proxySpec) (id string, err error) {
	stacks := slices.Sorted(maps.Keys(spec.addresses))
	attachment := func(stack string) *network.EndpointSettings {
		return &network.EndpointSettings{IPAMConfig: &network.EndpointIPAMConfig{IPv4Address: spec.addresses[stack]}}
	}
	config := &container.Config{
		Image: ref, Entrypoint: spec.entrypoint, Cmd: spec.args, ExposedPorts: network.PortSet{}, StopSignal: "SIGKILL",
		Labels: map[string]string{labelRole: spec.role, labelRoutes: string(spec.config), labelVersion: version.Version},
	}
	if spec.stack != "" {
		config.Labels[labelStack] = spec.stack
	}
	first := NetworkName(stacks[0])
	host := &container.HostConfig{
		NetworkMode:   container.NetworkMode(first),
		PortBindings:  network.PortMap{},
		CapDrop:       []string{"ALL"},
		SecurityOpt:   []string{"no-new-privileges"},
		RestartPolicy: container.RestartPolicy{Name: restartPolicy},
		LogConfig:     container.LogConfig{Type: "json-file", Config: map[string]string{"max-size": "1m"}},
	}
	for _, p := range spec.ports {
		port, _ := network.PortFrom(p.Local, network.IPProtocol(p.Protocol.Transport())) // a transport is never empty
		config.ExposedPorts[port] = struct{}{}
		host.PortBindings[port] = []network.PortBinding{{HostIP: gateway.Loopback, HostPort: port.Port()}}
	}
	networks := &network.NetworkingConfig{EndpointsConfig: map[string]*network.EndpointSettings{first: attachment(stacks[0])}}
	created, err := c.API.ContainerCreate(ctx, client.ContainerCreateOptions{
		Config:           config,
		HostConfig:       host,
		NetworkingConfig: networks,
		Name:             spec.name + "-" + strings.ToLower(rand.Text()[:8]),
	})
	if err != nil {
		return "", err
	}
	for _, stack := range stacks[1:] { // Docker before 25 creates a container with only one network
		options := client.NetworkConnectOptions{Container: created.ID, EndpointConfig: attachment(stack)}
		if _, err := c.API.NetworkConnect(ctx, NetworkName(stack), options); err != nil {
			return "", err
		}
	}
	for _, file := range spec.files {
		if err := c.put(ctx, created.ID, file.Name, file.Mode, file.Data); err != nil {
			return "", err
		}
	}
	return created.ID, nil
}

// removeProxies removes the containers of a proxy, except the one with the ID keep.
func (c *Cloud) removeProxies(ctx context.Context, role, stack, keep string) error {
	found, err := c.Containers(ctx, "list containers", docker.Labelled(labelRole+"="+role))
	for _, f := range found {
		if f.ID != keep && f.Labels[labelStack] == stack {
			err = errors.Join(err, c.removeContainer(ctx, f.ID))
		}
	}
	return err
}

// proxyImage returns the newest image of the nodes' proxy. It builds one if all were pruned. load may be nil.
func (c *Cloud) proxyImage(ctx context.Context, load func() (*images.Set, error)) (string, error) {
	if id, err := c.newestImage(ctx, images.Proxy); err != nil || id != "" {
		return id, err
	}
	if load == nil {
		return "", fmt.Errorf("the image %s was removed; run `devctl up`", images.Proxy)
	}
	set, err := load()
	if err != nil {
		return "", err
	}
	wanted := slices.DeleteFunc(slices.Clone(set.Services), func(i images.Image) bool { return i.Name != images.Proxy })
	return set.Ref(images.Proxy), c.BuildImages(ctx, set.Base, wanted, func(string) {})
}

// newestImage returns the latest version of one of devctl's images, or "".
func (c *Cloud) newestImage(ctx context.Context, name string) (ref string, err error) {
	found, err := c.ListImages(ctx, "localhost/devctl/"+name)
	if len(found) > 0 && len(found[0].RepoTags) > 0 {
		ref = found[0].RepoTags[0]
	}
	return ref, err
}
