package ignition

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"

	butane "github.com/coreos/butane/config"
	"github.com/coreos/butane/config/common"
	"go.yaml.in/yaml/v3"

	"devctl/units"
)

// config is the part of Butane's schema that devctl uses (variant fcos, version 1.4.0). The fields are in the order of
// the file.
type config struct {
	Variant  string         `yaml:"variant"`
	Version  string         `yaml:"version"`
	Ignition *ignitionBlock `yaml:"ignition,omitempty"`
	Passwd   *passwd        `yaml:"passwd,omitempty"`
	Storage  storage        `yaml:"storage,omitempty"`
	Systemd  systemd        `yaml:"systemd,omitempty"`
}

func (c *config) addFiles(files ...file) {
	c.Storage.Files = append(c.Storage.Files, files...)
}

func (c *config) addDirectories(dirs ...directory) {
	c.Storage.Directories = append(c.Storage.Directories, dirs...)
}

// enable adds units that start at boot.
func (c *config) enable(all ...units.Unit) {
	for _, u := range all {
		c.Systemd.Units = append(c.Systemd.Units, unitFile{Name: u.Name, Enabled: true, Contents: u.Text})
	}
}

type ignitionBlock struct {
	Config struct {
		Merge []resource `yaml:"merge"`
	} `yaml:"config"`
}

// resource is text, or a URL that the machine downloads.
type resource struct {
	Inline       string        `yaml:"inline,omitempty"`
	Source       string        `yaml:"source,omitempty"`
	Verification *verification `yaml:"verification,omitempty"`
}

type verification struct {
	Hash string `yaml:"hash"`
}

type passwd struct {
	Users []user `yaml:"users"`
}

type user struct {
	Name              string   `yaml:"name"`
	SSHAuthorizedKeys []string `yaml:"ssh_authorized_keys"`
}

type storage struct {
	Directories []directory `yaml:"directories,omitempty"`
	Files       []file      `yaml:"files,omitempty"`
}

type directory struct {
	Path string `yaml:"path"`
	Mode mode   `yaml:"mode"`
}

type file struct {
	Path string `yaml:"path"`
	Mode mode   `yaml:"mode"`
	// Overwrite allows an interrupted first boot to start again, because Ignition otherwise refuses to write existing
	// files.
	Overwrite bool     `yaml:"overwrite"`
	Contents  resource `yaml:"contents"`
}

// newFile returns a file that the config owns.
func newFile(path string, m mode, content string) file {
	return file{Path: path, Mode: m, Overwrite: true, Contents: resource{Inline: content}}
}

type systemd struct {
	Units []unitFile `yaml:"units,omitempty"`
}

type unitFile struct {
	Name     string `yaml:"name"`
	Enabled  bool   `yaml:"enabled,omitempty"`
	Mask     bool   `yaml:"mask,omitempty"`
	Contents string `yaml:"contents,omitempty"`
}

// mode contains permission bits. YAML shows them in octal, because Butane treats a decimal 644 as a mistake.
type mode uint32

func (m mode) MarshalYAML() (any, error) {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!int", Value: "0" + strconv.FormatUint(uint64(m), 8)}, nil
}

// render writes the config as Butane with a comment at the top, and converts it to Ignition. Every message from Butane
// is an error, because it only warns about unknown fields.
//
// Compression is off, because the result would depend on the gzip of the Go version that built devctl. Every changed
// byte replaces machines.
func render(comment string, c config) (Rendered, error) {
	// Butane 1.4.0 creates Ignition 3.3.0 (docs/specs.md of Butane). This is the newest version that Ignition 2.14 of
	// Debian 12 supports. Current versions of Fedora CoreOS support it too.
	c.Variant = "fcos"
	c.Version = "1.4.0"

	var text bytes.Buffer
	fmt.Fprintf(&text, "# %s\n", comment)
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	if err := encoder.Encode(c); err != nil {
		return Rendered{}, fmt.Errorf("write Butane: %w", err)
	}
	if err := encoder.Close(); err != nil {
		return Rendered{}, fmt.Errorf("write Butane: %w", err)
	}

	ignition, report, err := butane.TranslateBytes(text.Bytes(), common.TranslateBytesOptions{
		TranslateOptions: common.TranslateOptions{NoResourceAutoCompression: true},
	})
	if err != nil {
		return Rendered{}, fmt.Errorf("translate Butane to Ignition: %w\n%s", err, report.String())
	}
	if len(report.Entries) > 0 {
		return Rendered{}, fmt.Errorf("translate Butane to Ignition: %s", report.String())
	}
	return Rendered{Butane: text.Bytes(), Ignition: ignition, Hash: Hash(ignition)}, nil
}

// hashLength is the number of hex digits in a config's hash.
const hashLength = 12

// Hash returns the hash that identifies an Ignition config: 12 hex digits of its SHA-256.
func Hash(ignition []byte) string {
	sum := sha256.Sum256(ignition)
	return hex.EncodeToString(sum[:])[:hashLength]
}
