package daemon

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/pki"
	"devctl/units"
)

// These are the keys of the node's environment.
const (
	keyStack    = "DEVCTL_STACK"
	keyNode     = "DEVCTL_NODE"
	keyRole     = "DEVCTL_ROLE"
	keyWorks    = "DEVCTL_WORKS"
	keyZone     = "DEVCTL_ZONE"
	keyAddress  = "DEVCTL_ADDRESS"
	keyConfig   = "DEVCTL_CONFIG"
	keyEtcd     = "DEVCTL_ETCD"
	keyMains    = "DEVCTL_MAINS"
	keyInstance = "DEVCTL_INSTANCE_ID"
	keyCgroups  = "PODMAN_CGROUPS"
	// keyLifetime is the lifetime of new certificates, for example 5m. Only tests set it, on main nodes.
	keyLifetime = "DEVCTL_CERTIFICATE_LIFETIME"

	// These are set only on clouds.
	keyPlatform  = "DEVCTL_PLATFORM"
	keyRegistry  = "DEVCTL_REGISTRY"
	keyMainNames = "DEVCTL_MAIN_NAMES"
)

// node is what the environment says about this machine.
type node struct {
	Identity  api.Identity
	Platform  api.Platform // empty for local
	ID        string       // container ID or instance ID; empty before setup
	Ignition  string       // hash of the Ignition config
	Mains     []api.Peer
	FoundEtcd bool          // this main node may form the stack's etcd cluster
	Lifetime  time.Duration // of new certificates; zero means the usual one
}

// environment reads the environment. It looks up missing keys in the files that units load, so that you can run a
// subcommand by hand.
func environment() (getter, error) {
	values := map[string]string{}
	for _, file := range []string{api.NodeEnvFile, api.ClusterEnvFile, api.PlatformEnvFile} {
		text, err := os.ReadFile(file)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("read the node's environment: %w", err)
		}
		maps.Copy(values, units.ParseEnv(string(text)))
	}
	return func(key string) string {
		if value, ok := os.LookupEnv(key); ok {
			return value
		}
		return values[key]
	}, nil
}

// parseNode checks all values and reports all problems at once.
func parseNode(get getter) (node, error) {
	var problems []error
	need := func(key string) string {
		value := get(key)
		if value == "" {
			problems = append(problems, fmt.Errorf("%s is missing", key))
		}
		return value
	}
	n := node{
		Identity: api.Identity{
			Stack: need(keyStack), Name: need(keyNode), Role: api.Role(need(keyRole)),
			Zone: need(keyZone), Address: need(keyAddress), Works: get(keyWorks) == "true",
		},
		Platform: api.Platform(get(keyPlatform)),
		ID:       get(keyInstance),
		Ignition: get(keyConfig),
	}
	mains, err := parseMains(need(keyMains))
	if err != nil {
		problems = append(problems, err)
	}
	n.Mains = mains
	if text := get(keyLifetime); text != "" {
		if n.Lifetime, err = time.ParseDuration(text); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", keyLifetime, err))
		}
	}
	switch n.Identity.Role {
	case api.RoleWorker, api.RoleData, "":
	case api.RoleMain:
		switch etcd := get(keyEtcd); etcd {
		case "new":
			n.FoundEtcd = true
		case "join":
		default:
			problems = append(problems, fmt.Errorf("%s is %q, want new or join", keyEtcd, etcd))
		}
	default:
		problems = append(problems, fmt.Errorf("%s is %q, want one of %v", keyRole, n.Identity.Role, api.Roles()))
	}
	if len(problems) > 0 {
		return node{}, fmt.Errorf("the node's environment, from %s and %s: %w",
			api.NodeEnvFile, api.ClusterEnvFile, errors.Join(problems...))
	}
	return n, nil
}

// parseMains reads main-1=198.18.0.11,main-2=….
func parseMains(text string) ([]api.Peer, error) {
	if text == "" {
		return nil, nil
	}
	var mains []api.Peer
	for part := range strings.SplitSeq(text, ",") {
		name, address, ok := strings.Cut(part, "=")
		if !ok || name == "" || address == "" {
			return nil, fmt.Errorf("%s has %q, want NAME=ADDRESS", keyMains, part)
		}
		mains = append(mains, api.Peer{Name: name, Address: address})
	}
	return mains, nil
}

// clientTLS returns the TLS configuration for calls to the stack's etcd and controllers, with a certificate of this
// node. It stays valid when the agent renews the certificate.
func clientTLS(dir, name string) (*tls.Config, error) {
	ca, err := os.ReadFile(api.PKIDir + "/ca.crt")
	if err != nil {
		return nil, fmt.Errorf("read the stack's authority: %w", err)
	}
	return pki.StoredClientTLS(string(ca), dir, name)
}
