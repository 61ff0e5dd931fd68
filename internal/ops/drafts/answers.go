package drafts

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/internal/base/arch"
	"devctl/internal/base/yamledit"
	"devctl/internal/kinds/observability/alarms"
	"devctl/stacks"
)

// Answers are what only the user knows about a new stack. Each can be empty.
type Answers struct {
	Region, Domain string
	Web            string   // SERVICE:PORT that gets the domain, in an app without hosts
	Managed        []string // services that managed databases replace
	Servers        []stacks.Server
	Architecture   string // of the machines
	CIDR           string // of the network; empty means a free one
	HostedZone     string
	SSHKeys        []string
	AdminCIDRs     []string
	Backups        string   // a bucket; for servers, its URL
	State          string   // a bucket, or the URL of a backend
	Alarms         []string // some of URLReceivers
}

// apply writes the answers into a spec.
func (a Answers) apply(config *yaml.Node, model *stacks.Spec) error {
	if !model.Facts().Rented && a.Region+a.HostedZone != "" {
		return errors.New("a " + model.Provider + " stack has no region and no hosted zone")
	}

	region, _ := model.Bucket()
	if a.Region != "" && a.Region != region {
		region = a.Region
		yamledit.RemoveKey(config, "devctl:network.zones")
		yamledit.RemoveKey(config, "devctl:backups") // its bucket is in the old region
	}
	yamledit.SetKey(config, "devctl:"+model.Provider+".region", a.Region)
	yamledit.SetKey(config, "devctl:"+model.Provider+".hostedZone", a.HostedZone)

	setArchitecture(config, model, a.Architecture)
	yamledit.SetKey(config, "devctl:sshKeys", a.SSHKeys)
	yamledit.SetKey(config, "devctl:adminCidrs", a.AdminCIDRs)
	if slices.Contains(model.Endpoint.ClientCIDRs, stacks.ExampleClients) {
		// An admin without a fixed address does not want to open the databases too.
		fixed := slices.DeleteFunc(slices.Clone(a.AdminCIDRs), func(cidr string) bool { return cidr == "0.0.0.0/0" })
		yamledit.Set(yamledit.Entry(config, "devctl:endpoint", "clientCidrs"), fixed)
	}

	if err := setBackups(config, model, a.Backups); err != nil {
		return err
	}
	yamledit.SetKey(config, "devctl:state.backend", stacks.BackendURL(model.Provider, region, a.State))
	return setReceivers(config, a.Alarms)
}

// setArchitecture writes the processors of a new stack's machines, if they are known. On AWS, machine types of the
// default family follow.
func setArchitecture(config *yaml.Node, model *stacks.Spec, architecture string) {
	if architecture == "" {
		return
	}
	yamledit.SetKey(config, stacks.ArchitectureKey, architecture)
	if architecture == arch.AMD64 {
		yamledit.RemoveKey(config, stacks.ArchitectureKey)
	}

	for _, role := range api.Roles() {
		path := "devctl:nodes." + string(role) + ".machineType"
		if !model.Has(path) {
			continue
		}
		machineType := yamledit.Entry(config, strings.Split(path, ".")...)
		if size, isDefault := strings.CutPrefix(machineType.Value, stacks.AWSFamily(model.Architecture)+"."); isDefault {
			machineType.Value = stacks.AWSFamily(architecture) + "." + size
		}
	}
}

// setReceivers writes Answers.Alarms to a spec, and turns on the monitoring that they need.
func setReceivers(config *yaml.Node, names []string) error {
	for _, name := range names {
		if !slices.Contains(stacks.URLReceivers(), name) {
			return fmt.Errorf("unknown receiver of alarms %.80q: use %s", name, strings.Join(stacks.URLReceivers(), ", "))
		}

		if n := yamledit.Entry(config, alarms.Setting, name); n.Kind != yaml.MappingNode { // a copied spec keeps its settings
			*n = yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
		}
	}
	return nil
}
