package ignition

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/clarketm/json"
	v33 "github.com/coreos/ignition/v2/config/v3_3"
	"github.com/coreos/ignition/v2/config/v3_3/types"

	"devctl/api"
	"devctl/units"
)

// Source is a resource that a machine downloads at its first boot.
type Source struct {
	URL    string // s3:// with the machine's IAM role, or https://
	SHA256 string // of the content, in hex; empty if the content may change later
}

// Download is a file that a machine downloads.
type Download struct {
	Path   string
	Mode   uint32 // permission bits
	Source Source // must have a SHA256
}

// resource checks the source. It does not support compression, because Ignition refuses it for s3://, but only at boot.
func (s Source) resource() (resource, error) {
	if !strings.HasPrefix(s.URL, "s3://") && !strings.HasPrefix(s.URL, "https://") {
		return resource{}, fmt.Errorf("source %q is neither s3:// nor https://", s.URL)
	}

	out := resource{Source: s.URL}
	if s.SHA256 == "" {
		return out, nil
	}

	if sum, err := hex.DecodeString(s.SHA256); err != nil || len(sum) != 32 || strings.ToLower(s.SHA256) != s.SHA256 {
		return resource{}, fmt.Errorf("source %q: %q is not a SHA-256 in lower-case hex", s.URL, s.SHA256)
	}
	out.Verification = &verification{Hash: "sha256-" + s.SHA256}
	return out, nil
}

// Fedora CoreOS updates itself and reboots at any time. Turn that off, because an unplanned reboot could break etcd's
// quorum or remove the last copy of a shard. Instead, the stack's spec contains the release. A new release comes with
// new machines, one at a time and after health checks, and you can return to the old one.
const (
	zincatiFile = "/etc/zincati/config.d/90-devctl.toml"
	zincatiOff  = "[updates]\nenabled = false\n"
)

// From release 45 on, Fedora CoreOS may swap to compressed memory, which would stall etcd and Redis. A file without a
// section turns that off.
const (
	zramFile = "/etc/systemd/zram-generator.conf"
	zramOff  = "# No swap.\n"
)

// podmanFile gives the containers of the stack's own services the same settings as on local nodes, see
// images/node/containers.conf.
const (
	podmanFile     = "/etc/containers/containers.conf.d/50-devctl.conf"
	podmanDefaults = "[containers]\ndefault_sysctls = [\"net.ipv4.ping_group_range=0 0\", \"net.ipv4.ip_unprivileged_port_start=0\"]\n" +
		"pids_limit = 0\n[engine]\nevents_logger = \"none\"\n"
	// All data nodes have it, so that adding disks replaces no machine.
	podmanVolumes = "volume_path = \"" + api.VolumesDir + "\"\n"
)

// resolvedFile frees the ports 53 and 5355 for services. The machine then asks the cloud's name server directly.
const (
	resolvedFile  = "/etc/systemd/resolved.conf.d/devctl.conf"
	resolvedQuiet = "[Resolve]\nDNSStubListener=no\nLLMNR=no\n"
)

// swapFile keeps instances within their memory limit on a machine with swap.
const (
	swapFile = "/etc/systemd/system/" + api.InstancePrefix + ".service.d/swap.conf"
	swapOff  = "[Service]\nMemorySwapMax=0\n"
)

// addCloud adds the additional config of Fedora CoreOS machines to a role's config.
func addCloud(out *config, c RoleConfig) error {
	out.addFiles(newFile(zincatiFile, 0o644, zincatiOff), newFile(zramFile, 0o644, zramOff))
	switch c.Role {
	case api.RoleWorker:
		out.addFiles(newFile(podmanFile, 0o644, podmanDefaults))
	case api.RoleData:
		out.addFiles(newFile(podmanFile, 0o644, podmanDefaults+podmanVolumes))
	}
	if c.Role != api.RoleMain {
		out.addFiles(
			newFile(units.RedirectionsFile, 0o644, units.Redirections),
			newFile(resolvedFile, 0o644, resolvedQuiet),
			newFile(swapFile, 0o644, swapOff),
		)
	}

	if err := addDownloads(out, c.Downloads); err != nil {
		return err
	}
	if c.Role == api.RoleMain && c.Images == "" {
		return errors.New("no folder for image archives")
	}

	for _, name := range units.MaskedOnCoreOS {
		out.Systemd.Units = append(out.Systemd.Units, unitFile{Name: name, Mask: true})
	}
	return nil
}

// addDownloads adds the files that a machine downloads, sorted by path.
func addDownloads(out *config, downloads []Download) error {
	byPath := func(a, b Download) int { return cmp.Compare(a.Path, b.Path) }
	for _, d := range slices.SortedFunc(slices.Values(downloads), byPath) {
		contents, err := d.Source.resource()
		if err != nil {
			return fmt.Errorf("download %s: %w", d.Path, err)
		}
		if contents.Verification == nil {
			return fmt.Errorf("download %s: no SHA-256", d.Path)
		}
		out.addFiles(file{Path: d.Path, Mode: mode(d.Mode), Overwrite: true, Contents: contents})
	}

	_, err := daemonIn(downloads)
	return err
}

// daemonIn returns the download of devctld.
func daemonIn(downloads []Download) (Download, error) {
	i := slices.IndexFunc(downloads, func(d Download) bool { return d.Path == api.Daemon })
	if i < 0 {
		return Download{}, fmt.Errorf("%s is not in the downloads", api.Daemon)
	}
	return downloads[i], nil
}

// CloudMachine renders the Ignition config for the machine of a slot, or for all machines of an elastic group. The
// machine downloads its secrets at boot, so they are not in user data. Fields that are empty in id are set by `devctld
// setup`, which asks the cloud. In an elastic group, these are name, zone and address.
//
// It is one flat config. Nested ones would be encoded twice, and user data is limited.
func CloudMachine(role []byte, secrets Source, id api.Identity) ([]byte, error) {
	own, err := cloudOwn(Hash(role), id, secrets)
	if err != nil {
		return nil, err
	}

	below, err := parse(role)
	if err != nil {
		return nil, fmt.Errorf("render role %s: %w", id.Role, err)
	}
	above, err := parse(own)
	if err != nil {
		return nil, fmt.Errorf("render role %s: %w", id.Role, err)
	}
	return encode(v33.Merge(below, above))
}

// CloudPointer is CloudMachine for machines that also download their role's config. Use it if user data must be secret
// because of the secrets' URL, so that the config can still be read separately. role needs the config's SHA-256.
func CloudPointer(role, secrets Source, id api.Identity) ([]byte, error) {
	if role.SHA256 == "" {
		return nil, fmt.Errorf("render role %s: its config at %s has no SHA-256", id.Role, role.URL)
	}
	return cloudOwn(role.SHA256[:min(hashLength, len(role.SHA256))], id, role, secrets)
}

// cloudOwn renders the part of a config that the role does not share: the identity and the layers to download.
func cloudOwn(hash string, id api.Identity, layers ...Source) ([]byte, error) {
	fail := func(err error) ([]byte, error) {
		return nil, fmt.Errorf("render %s of role %s: %w", cmp.Or(id.Name, "any node"), id.Role, err)
	}

	pairs := []string{"DEVCTL_STACK", id.Stack, "DEVCTL_ROLE", string(id.Role), "DEVCTL_CONFIG", hash}
	if id.Name != "" || id.Role != api.RoleWorker {
		pairs = append(pairs, "DEVCTL_NODE", id.Name)
	}
	if id.Zone != "" {
		pairs = append(pairs, "DEVCTL_ZONE", id.Zone)
	}
	if id.Address != "" {
		pairs = append(pairs, "DEVCTL_ADDRESS", id.Address)
	}
	node, err := env(pairs...)
	if err != nil {
		return fail(err)
	}

	block := &ignitionBlock{}
	for _, layer := range layers {
		fetched, err := layer.resource()
		if err != nil {
			return fail(err)
		}
		block.Config.Merge = append(block.Config.Merge, fetched)
	}

	identity := newFile(api.NodeEnvFile, 0o644, node)
	own, err := render("", config{Ignition: block, Storage: storage{Files: []file{identity}}})
	if err != nil {
		return fail(err)
	}
	return own.Ignition, nil
}

// parse reads an Ignition config. Warnings are errors.
func parse(config []byte) (types.Config, error) {
	parsed, report, err := v33.Parse(config)
	if err != nil {
		return types.Config{}, fmt.Errorf("parse Ignition: %w\n%s", err, report.String())
	}
	if len(report.Entries) > 0 {
		return types.Config{}, fmt.Errorf("parse Ignition: %s", report.String())
	}
	return parsed, nil
}

// encode writes an Ignition config with the library that Butane uses. The standard library writes empty structs.
func encode(c types.Config) ([]byte, error) {
	text, err := json.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("write Ignition: %w", err)
	}
	return text, nil
}

// MainsEnv returns the content of the object api.RegistryMains.
func MainsEnv(mains []api.Peer) (string, error) { return clusterEnv(RoleConfig{Mains: mains}) }

// FoundersEnv returns the content of the object api.RegistryFounders: the machine IDs, names and
// addresses of the first main nodes. A machine only founds a cluster with exactly these nodes.
func FoundersEnv(mains []api.Peer, ids []string) (string, error) {
	founders, err := env("DEVCTL_FOUNDERS", strings.Join(slices.Sorted(slices.Values(ids)), ","))
	if err != nil {
		return "", fmt.Errorf("list the founders: %w", err)
	}
	text, err := MainsEnv(mains)
	if err != nil {
		return "", fmt.Errorf("list the founders: %w", err)
	}
	return text + founders, nil
}
