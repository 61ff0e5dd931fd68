// Package ignition renders the configuration of machines as Butane, and converts it to Ignition. A machine applies it
// once, at its first boot.
//
// A machine's config has three layers:
//   - Role is public and the same for all machines of a role. You can read it, compare it and use it in a launch
//     template.
//   - Secrets contains the role's key files.
//   - Machine merges these two and adds the machine's identity. CloudMachine does this for machines that download their
//     secrets, and UserData makes the result small enough for a cloud.
//
// Role also merges a team's own Butane snippets. Services are not included, because they are deployed.
//
// The package is pure: the same arguments always give the same bytes.
package ignition

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/units"
)

// RoleConfig is the input for a role's config. Only the order of Snippets matters.
type RoleConfig struct {
	Stack     string
	Role      api.Role
	Platform  api.Platform // empty for local stacks
	Mains     []api.Peer   // all main nodes; without addresses on DigitalOcean, where they are only known later
	EtcdImage string       // container image reference; main nodes only
	SSHKeys   []string     // authorized_keys lines of user core
	Works     bool         // see api.Identity
	Snippets  []Snippet    // are merged into the config, the last one on top

	// The other fields are only for clouds.

	// Machine describes the machine apart from its config, one item per line: its type, image and disk. It is part of
	// the config, so that a change there also changes the config's hash.
	Machine   string
	Images    string     // URL of the folder with image archives, see api.ImageArchive
	Downloads []Download // files that the machine downloads; must include api.Daemon
	// Copies are the URLs of unpacked copies of what snippets download, by Remote.Hash. A machine may reach nothing else.
	Copies map[string]string
	// Registry is the URL of the folder where machines find what a config cannot contain, without a slash at the end.
	// See the names in package api. It starts with s3:// on AWS and https:// on DigitalOcean.
	Registry string
}

// Rendered is a config in both formats.
type Rendered struct {
	Butane   []byte // YAML, easy to read; without snippets
	Ignition []byte // JSON, for machines
	Hash     string // Hash(Ignition)
}

// directories are the folders that the units need, on all roles.
var directories = []directory{
	{"/etc/devctl", 0o755},
	{api.PKIDir, 0o700},
	{api.ServicesDir, 0o755},
	{"/var/lib/devctl", 0o755},
	{api.NodePKIDir, 0o700},
	{api.DataDir, 0o755},
}

const (
	// It is informational, and changes the config's hash: see RoleConfig.Machine.
	machineFile = "/etc/devctl/machine"

	// By default, journald uses up to a tenth of the disk (man journald.conf). Redis needs that space.
	journalFile  = "/etc/systemd/journald.conf.d/50-devctl.conf"
	journalLimit = "[Journal]\nSystemMaxUse=256M\nRuntimeMaxUse=32M\n"

	// Redis forks to rewrite its append-only file. Without overcommit, the kernel refuses the fork when Redis uses half
	// of the memory (redis.io, "Redis administration").
	sysctlFile = "/etc/sysctl.d/50-devctl.conf"
	overcommit = "vm.overcommit_memory = 1\n"
)

// Role renders the public config of a role.
func Role(c RoleConfig) (Rendered, error) {
	if !slices.Contains(api.Roles(), c.Role) {
		return Rendered{}, fmt.Errorf("render role %q: must be one of %v", c.Role, api.Roles())
	}
	own, err := ownConfig(c)
	if err != nil {
		return Rendered{}, fmt.Errorf("render role %s: %w", c.Role, err)
	}

	var out Rendered
	title := fmt.Sprintf("Every %s node of stack %s.", c.Role, c.Stack)
	if len(c.Snippets) == 0 {
		out, err = render(title, own)
	} else {
		out, err = renderWithSnippets(title, own, c)
	}
	if err != nil {
		return Rendered{}, fmt.Errorf("render role %s: %w", c.Role, err)
	}
	return out, nil
}

// ownConfig returns what devctl puts on the machines of a role.
func ownConfig(c RoleConfig) (config, error) {
	if c.Role == api.RoleMain && c.EtcdImage == "" {
		return config{}, errors.New("no etcd image")
	}
	var out config
	if err := addSettings(&out, c); err != nil {
		return config{}, err
	}

	args := units.NodeArgs{Platform: c.Platform, EtcdImage: c.EtcdImage, Images: c.Images, Works: c.Works}
	out.enable(units.Node(c.Role, args)...)
	if args.RunsServices(c.Role) {
		addNetwork(&out, args)
	}

	var err error
	switch platform := c.Platform.Facts(); {
	case platform.CoreOS:
		err = addCloud(&out, c)
	case platform.Installed:
		err = addServer(&out, c)
	}
	return out, err
}

// addSettings adds the directories, files and users that a role has on all platforms.
func addSettings(out *config, c RoleConfig) error {
	cluster, err := clusterEnv(c)
	if err != nil {
		return err
	}
	out.addDirectories(directories...)
	out.addFiles(newFile(api.ClusterEnvFile, 0o644, cluster), newFile(journalFile, 0o644, journalLimit))

	if c.Role == api.RoleMain {
		out.addDirectories(directory{api.EtcdDataDir, 0o700})
	}
	if c.Role == api.RoleData || c.Works {
		out.addFiles(newFile(sysctlFile, 0o644, overcommit))
	}
	if c.Works {
		out.addFiles(newFile(units.SystemSliceFile, 0o644, units.SystemSlice))
	}
	if c.Machine != "" {
		out.addFiles(newFile(machineFile, 0o644, c.Machine))
	}

	if len(c.SSHKeys) > 0 {
		keys := slices.Sorted(slices.Values(c.SSHKeys))
		out.Passwd = &passwd{Users: []user{{Name: "core", SSHAuthorizedKeys: slices.Compact(keys)}}}
	}
	return nil
}

// SecretFiles are the key files of a role, in PEM format.
type SecretFiles struct {
	CACert                      string
	BootstrapCert, BootstrapKey string
	CAKey                       string // only for main nodes, which sign certificates
}

// Secrets renders the secret config of a role. It must never be in user data, logs or previews.
func Secrets(role api.Role, s SecretFiles) (Rendered, error) {
	if (role == api.RoleMain) != (s.CAKey != "") {
		const rule = "main nodes need the CA's key, and other nodes must not have it"
		return Rendered{}, fmt.Errorf("render secrets of role %s: %s", role, rule)
	}

	files := []file{
		newFile(api.PKIDir+"/ca.crt", 0o644, s.CACert),
		newFile(api.PKIDir+"/bootstrap.crt", 0o600, s.BootstrapCert),
		newFile(api.PKIDir+"/bootstrap.key", 0o600, s.BootstrapKey),
	}
	if role == api.RoleMain {
		files = append(files, newFile(api.PKIDir+"/ca.key", 0o600, s.CAKey))
	}
	for _, f := range files {
		if f.Contents.Inline == "" {
			return Rendered{}, fmt.Errorf("render secrets of role %s: %s is empty", role, f.Path)
		}
	}

	out, err := render(fmt.Sprintf("Secret: the keys of every %s node.", role), config{Storage: storage{Files: files}})
	if err != nil {
		return Rendered{}, fmt.Errorf("render secrets of role %s: %w", role, err)
	}
	return out, nil
}

// Values of DEVCTL_ETCD: how etcd starts on a main node without data.
const (
	EtcdNew  = "new"  // as a new cluster with the other main nodes
	EtcdJoin = "join" // as a new member of the existing cluster
)

// Machine renders the Ignition config of one machine from those of its role. Without secrets, it returns the machine's
// config without its keys, which is only for output. etcd is EtcdNew or EtcdJoin on a main node, and "" on others.
//
// The machine's Ignition merges the layers from data: URLs, so it needs no network.
func Machine(role, secrets []byte, id api.Identity, etcd string) ([]byte, error) {
	modes := []string{""}
	if id.Role == api.RoleMain {
		modes = []string{EtcdNew, EtcdJoin}
	}
	if !slices.Contains(modes, etcd) {
		return nil, fmt.Errorf("render node %s: etcd mode %q is not valid for role %s", id.Name, etcd, id.Role)
	}

	node, err := env(
		"DEVCTL_STACK", id.Stack,
		"DEVCTL_NODE", id.Name,
		"DEVCTL_ROLE", string(id.Role),
		"DEVCTL_ZONE", id.Zone,
		"DEVCTL_ADDRESS", id.Address,
		"DEVCTL_CONFIG", Hash(role),
	)
	if err != nil {
		return nil, fmt.Errorf("render node %s: %w", id.Name, err)
	}
	if etcd != "" {
		node += "DEVCTL_ETCD=" + etcd + "\n"
	}

	layers := &ignitionBlock{}
	layers.Config.Merge = []resource{{Inline: string(role)}}
	if len(secrets) > 0 {
		layers.Config.Merge = append(layers.Config.Merge, resource{Inline: string(secrets)})
	}
	out, err := render("Node "+id.Name, config{
		Ignition: layers,
		Storage:  storage{Files: []file{newFile(api.NodeEnvFile, 0o644, node)}},
	})
	if err != nil {
		return nil, fmt.Errorf("render node %s: %w", id.Name, err)
	}
	return out.Ignition, nil
}

// clusterEnv returns the content of api.ClusterEnvFile.
func clusterEnv(c RoleConfig) (string, error) {
	if len(c.Mains) == 0 {
		return "", errors.New("no main node")
	}

	sorted := slices.SortedFunc(slices.Values(c.Mains), func(a, b api.Peer) int { return cmp.Compare(a.Name, b.Name) })
	var names, peers []string
	for _, m := range known(c.Role, sorted) {
		names = append(names, m.Name)
		peers = append(peers, m.Name+"="+m.Address)
	}
	mains := []string{"DEVCTL_MAINS", strings.Join(peers, ",")}
	if c.Works {
		mains = append(mains, "DEVCTL_WORKS", "true")
	}

	switch {
	case c.Platform == "" || c.Platform == api.PlatformLocal:
		return env(mains...)
	case !c.Platform.Facts().Remote:
		clouds := strings.Join(facts.Names(), " or ")
		return "", fmt.Errorf("unknown platform %q: must be %s, %s", c.Platform, api.PlatformLocal, clouds)
	case !c.Platform.Facts().OwnBucket:
		return env(append(mains, "DEVCTL_PLATFORM", string(c.Platform))...)
	case !facts.Of(c.Platform).FixedMains:
		mains = []string{"DEVCTL_MAIN_NAMES", strings.Join(names, ",")}
	}
	return env(append(mains, "DEVCTL_PLATFORM", string(c.Platform), "DEVCTL_REGISTRY", c.Registry)...)
}

// known returns the main nodes that a role's machines must know at boot. Main nodes must know all of them. Other nodes
// only need to find the cluster. Every quorum includes one of the first three of three or five, four of seven, or five
// of nine. If these nodes knew all, adding a main node would replace them.
func known(role api.Role, mains []api.Peer) []api.Peer {
	if role != api.RoleWorker && role != api.RoleData {
		return mains
	}
	quorum := len(mains)/2 + 1
	return mains[:min(len(mains), max(3, len(mains)-quorum+1))]
}

// env returns an environment file with these pairs of key and value. It only accepts values that mean the same to
// systemd, podman and shells, because they parse such files differently.
func env(pairs ...string) (string, error) {
	var b strings.Builder
	for i := 0; i < len(pairs); i += 2 {
		key := pairs[i]
		value := pairs[i+1]
		if value == "" {
			return "", fmt.Errorf("%s is empty", key)
		}
		if strings.ContainsFunc(value, func(r rune) bool { return !plain(r) }) {
			return "", fmt.Errorf("%s=%q: must only contain letters, digits and .,:=_/-", key, value)
		}
		fmt.Fprintf(&b, "%s=%s\n", key, value)
	}
	return b.String(), nil
}

// plain reports whether a character has no special meaning in environment files.
func plain(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune(".,:=_/-", r)
}
