package drafts

import (
	"fmt"
	"strconv"

	"go.yaml.in/yaml/v3"

	"devctl/internal/base/yamledit"
	"devctl/stacks"
)

// Preset chooses the number of machines of a new stack.
type Preset string

// The presets.
const (
	PresetSmall Preset = "small" // one machine of each role
	PresetHA    Preset = "ha"    // only plain volumes stop with a machine
)

// haNodes is how many main or data nodes keep a majority without one.
const haNodes = 3

// preset returns the preset to apply, or "" for an example or a copy that stays as it is.
func (r Request) preset(model *stacks.Spec) Preset {
	switch {
	case r.Preset != "" || r.From != model.Provider || len(r.App.Parts) == 0 || !model.Facts().Rented:
		return r.Preset
	case r.App.Redis:
		return PresetHA
	}
	return PresetSmall
}

// apply sets the nodes and the zones in a spec. A Redis Cluster keeps the data nodes and zones that it needs.
func (p Preset) apply(config *yaml.Node, model *stacks.Spec) error {
	nodes := yamledit.Entry(config, "devctl:nodes")
	count := func(role, key string, n int) {
		*yamledit.Entry(nodes, role, key) = yaml.Node{Kind: yaml.ScalarNode, Value: strconv.Itoa(n)}
	}
	cluster := model.Redis.Shards > 0
	disks := !cluster && model.Nodes.Data.Count > 0

	switch p {
	case PresetSmall:
		count("main", "count", 1)
		count("worker", "min", 1)
		if disks {
			count("data", "count", 1)
		}
		if model.Provider == stacks.ProviderAWS && !cluster { // AWS charges for each zone of a VPC endpoint, and between zones
			yamledit.SetKey(config, "devctl:network.zones", []string{yamledit.Entry(config, "devctl:aws", "region").Value + "a"})
		}
	case PresetHA:
		count("main", "count", max(haNodes, model.Nodes.Main.Count))
		count("worker", "min", max(stacks.Balancers, model.Nodes.Worker.Min))
		if model.Nodes.Worker.Max < stacks.Balancers {
			yamledit.RemoveKey(nodes, "worker.max")
		}
		if disks {
			count("data", "count", max(haNodes, model.Nodes.Data.Count))
		}
		if len(model.Network.Zones) < haNodes {
			yamledit.RemoveKey(config, "devctl:network.zones")
		}
	default:
		return fmt.Errorf("unknown size %.80q: use %s or %s", p, PresetSmall, PresetHA)
	}
	return nil
}

// unusualZones are for the regions of AWS in which new accounts lack one of the zones a, b and c. North California's
// two letters vary, so there a preview may ask for others.
var unusualZones = map[string][]string{
	"ap-northeast-1": {"ap-northeast-1a", "ap-northeast-1c", "ap-northeast-1d"},
	"ca-central-1":   {"ca-central-1a", "ca-central-1b", "ca-central-1d"},
	"us-west-1":      {"us-west-1a", "us-west-1c"},
}

// nameUnusualZones writes them into a new spec without zones. Another default would move the nodes of existing stacks.
func nameUnusualZones(config *yaml.Node) {
	zones, unusual := unusualZones[yamledit.Entry(config, "devctl:aws", "region").Value]
	if unusual && yamledit.Index(yamledit.Entry(config, "devctl:network"), "zones") < 0 {
		yamledit.SetKey(config, "devctl:network.zones", zones)
	}
}
