package kind

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"regexp"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Setting is a key of the spec. One without a Default is a mapping, which turns on the keys below it.
type Setting struct {
	Key  string // for example devctl:page.port
	Doc  string
	Want string // completes the sentence "must be …"
	// Default also sets the type: bool, int, string, []string, Bytes, time.Duration, or a slice of structs with Items.
	Default  any
	Min, Max int    // of a number or a time; Min also limits a size and the length of a list
	Pattern  string // of a string, or of each item of a list
	Example  string // of a value or a list's item, if Default is empty
	Required bool   // in its mapping
	// Optional keeps the key out of deployments unless the spec has it, because older controllers would refuse it.
	Optional bool
	// Check finds what Pattern cannot. It returns "", or a text that starts with "must".
	Check func(value string) string
	// Items are the keys in a list of up to Max mappings: one for each field of the struct, in their order.
	Items []Setting
}

// Bytes is a size, which users write as 5MiB.
type Bytes int64

// PortSetting returns the key for a port of the endpoint.
func PortSetting(key, of string, port int) Setting {
	return Setting{Key: key, Default: port, Min: 1024, Max: 65535, Want: "a port from 1024 to 65535", Doc: fmt.Sprintf("Port of %s at the endpoint. Default: %d.", of, port)}
}

// Value returns a setting of a deployment, or the zero value if the spec does not have its mapping. A mapping is a bool.
func Value[T any](d api.Deployment, key string) (value T) {
	_ = json.Unmarshal(d.Settings[key], &value) // the controllers have checked its type
	return value
}

// Image is an image that the nodes of a role may run.
type Image struct {
	Name string
	Role api.Role
	// Sources has a folder of this name with a Containerfile. It is nil for the images that package images builds for all stacks.
	Sources fs.FS
}

// Port is a range of ports on the nodes of a role. Firewalls block all others.
type Port struct {
	Name        string // of its rules
	Role        api.Role
	First, Last int
	Protocol    string // "" means TCP
	From        []api.Role
	// User is set if services must not publish these ports. It says who has them.
	User string
	// Public opens a port for Clients to all addresses, unless the spec has ranges for this very port.
	Public bool
}

// Clients, Admins and Balancers stand for the ranges of addresses in the spec, among the roles of Port.From.
const (
	Clients   api.Role = "clients"
	Admins    api.Role = "admins"
	Balancers api.Role = "balancers"
)

// Open returns a range of TCP ports.
func Open(name string, role api.Role, first, last int, from ...api.Role) Port {
	return Port{Name: name, Role: role, First: first, Last: last, From: from}
}

// Of returns the port with its User.
func (p Port) Of(user string) Port {
	p.User = user
	return p
}

// Hosts returns the roles that run the stack's own services.
func Hosts(d api.Deployment) []api.Role {
	if d.HasDataDisks() {
		return []api.Role{api.RoleWorker, api.RoleData}
	}
	return []api.Role{api.RoleWorker}
}

// Right lets a node read a key in etcd, or all keys with this prefix. A node that may write below a prefix can fill etcd.
type Right struct {
	Key           string
	Prefix, Write bool
}

// ReadSecrets returns the rights to read these secrets.
func ReadSecrets(names ...string) []Right {
	return lists.Map(names, func(name string) Right { return Right{Key: api.SecretsPrefix + name} })
}

// SecretsIn returns the secrets in the files of a unit. The first group of the pattern matches a name.
func SecretsIn(a api.Assignment, pattern *regexp.Regexp) (names []string) {
	for _, f := range a.Files {
		for _, found := range pattern.FindAllStringSubmatch(f.Content, -1) {
			names = append(names, found[1])
		}
	}
	return names
}

// Archive is a file in each backup. The controllers compress it, and check it before a restore.
type Archive struct {
	Name string
	// Save writes nothing if there is no data.
	Save func(ctx context.Context, c Controller, w io.Writer) error
	// Restore must read all of r before it changes anything. It returns ErrNotEmpty instead of replacing data.
	Restore func(ctx context.Context, c Controller, r io.Reader) error
}

// ErrNotEmpty means that a restore has found data.
var ErrNotEmpty = &api.Error{Status: http.StatusPreconditionFailed, Message: "it is not empty, and a restore never replaces data"}
