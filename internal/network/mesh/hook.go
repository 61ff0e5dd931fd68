package mesh

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/failures"
	"devctl/units"
)

// attachTimeout is long, because all containers of a node may start at once.
const attachTimeout = 2 * time.Minute

// response is the answer to a request.
type response struct {
	Folder string // with the container's files
	Error  string
}

// Attach is podman's hook. It takes the OCI config of a new container and the arguments of podman. If the container belongs to a
// service, it lets the Node at the socket connect it, and returns the config with the container's own hosts and resolv.conf.
func Attach(ctx context.Context, socket string, config []byte, podman []string) ([]byte, error) {
	var all map[string]json.RawMessage
	var spec struct {
		Hostname string
		Mounts   []map[string]any
		Linux    struct{ Namespaces []struct{ Type, Path string } }
	}
	if err := errors.Join(json.Unmarshal(config, &all), json.Unmarshal(config, &spec)); err != nil {
		return nil, fmt.Errorf("read the container's config: %w", err)
	}
	r := request{Name: nameOf(podman), Hostname: spec.Hostname, DefaultDNS: !slices.ContainsFunc(podman, limitsDNS)}
	for _, namespace := range spec.Linux.Namespaces {
		if namespace.Type == "network" {
			r.Namespace = namespace.Path
		}
	}
	if _, ofService := UnitOf(podman); r.Namespace == "" || !ofService {
		return config, nil
	}
	replaced := map[string]map[string]any{} // mounts by file; those of the service itself stay
	for _, mount := range spec.Mounts {
		switch source, _ := mount["source"].(string); {
		case source == units.Config(units.ServicesProxyName, units.HostsFile):
			replaced[hostsFile] = mount
		case strings.HasSuffix(source, "/userdata/"+resolvFile):
			replaced[resolvFile], r.ResolvConf = mount, source
		}
	}
	folder, err := r.send(ctx, socket)
	if err != nil {
		return nil, fmt.Errorf("connect container %s: %w", r.Name, err)
	}
	for file, mount := range replaced {
		mount["source"] = filepath.Join(folder, file)
	}
	all["mounts"], _ = json.Marshal(spec.Mounts) // it was JSON before
	return json.Marshal(all)
}

// nameOf returns the name of a container from podman's arguments. Its config does not have it.
func nameOf(podman []string) string {
	for _, arg := range podman {
		if name, found := strings.CutPrefix(arg, "--name="); found {
			return name
		}
	}
	return ""
}

// UnitOf returns the unit of the container that podman creates with these arguments, and whether that belongs to a
// service from a Compose file.
func UnitOf(podman []string) (unit string, ofService bool) {
	unit, _, _ = units.OfContainer(nameOf(podman))
	return unit, units.IsFromCompose(unit) || units.IsRun(unit)
}

// limitsDNS reports whether an argument of podman decides which name servers a container asks. Only containers with
// their own egress get a hardware address, see units.Firewall.
func limitsDNS(arg string) bool {
	option, _, _ := strings.Cut(arg, "=")
	return option == "--dns" || option == "--mac-address"
}

func (r request) send(ctx context.Context, socket string) (folder string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, attachTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return "", err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	var out response
	if err = errors.Join(json.NewEncoder(conn).Encode(r), json.NewDecoder(conn).Decode(&out)); err == nil && out.Error != "" {
		err = errors.New(out.Error)
	}
	return out.Folder, err
}

// accept returns the connections of a listener, until ctx ends.
func accept(ctx context.Context, l net.Listener, fail func(error)) <-chan net.Conn {
	out := make(chan net.Conn)
	context.AfterFunc(ctx, func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				fail(err)
				return
			}
			select {
			case out <- conn:
			case <-ctx.Done():
				_ = conn.Close()
			}
		}
	}()
	return out
}

// answer serves one call of the hook.
func (n *Node) answer(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	var r request
	err := errors.Join(conn.SetReadDeadline(time.Now().Add(10*time.Second)), json.NewDecoder(conn).Decode(&r))
	if err == nil {
		err = n.attach(ctx, r)
	}
	out := response{Folder: r.folder(n.Dir)}
	if err != nil { // podman does not show what a hook prints
		n.Log.Error("cannot connect a container", "name", r.Name, "error", err, failures.OfRequest)
		out.Error = err.Error()
	}
	_ = json.NewEncoder(conn).Encode(out) // without it, the container does not start
}
