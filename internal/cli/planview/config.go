package planview

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/ignition/diff"
	"devctl/internal/base/lists"
	"devctl/internal/ops/resources"
)

// Config is a difference in the configuration of some nodes. It is the same on all of them.
type Config struct {
	Nodes []string `json:"nodes"`
	// Parts are the files, units and other parts that differ.
	Parts []Part `json:"parts"`
	// Unknown is set if the new configuration is only known during the update.
	Unknown bool `json:"unknown,omitempty"`
	// SameAs names nodes of an earlier group whose configuration changes in the same way.
	SameAs string `json:"sameAs,omitempty"`
}

// Part is the difference in one file, unit, drop-in or directory.
type Part struct {
	diff.Change
	// Diff is a unified diff of the contents: hunks with their "@@" lines. It is empty if only attributes differ.
	Diff []string `json:"diff,omitempty"`
	// SameAs names nodes of an earlier group on which the part changes in the same way.
	SameAs string `json:"sameAs,omitempty"`
}

// newConfig returns a difference of configurations. For machines it leaves out the hash, which changes with everything
// else.
func newConfig(nodes []string, changes []diff.Change, machine bool) Config {
	c := Config{Nodes: nodes, Parts: []Part{}}
	for _, change := range changes {
		if machine && change.Name == api.NodeEnvFile {
			change.Before, change.After = withoutHash(change.Before), withoutHash(change.After)
			if change.Before == change.After && len(change.Attributes) == 0 {
				continue
			}
		}
		c.Parts = append(c.Parts, Part{Change: change, Diff: unified(change.Before, change.After)})
	}
	return c
}

// withoutHash removes the hash of the configuration from a node's environment file.
func withoutHash(env string) string {
	return hashLine.ReplaceAllString(env, "")
}

var hashLine = regexp.MustCompile(`(?m)^DEVCTL_CONFIG=.*\n`)

// signature returns a text that is equal for equal differences. It ignores the unchanged lines around them.
func (p Part) signature() string {
	var b strings.Builder
	b.WriteString("\x00" + string(p.Op) + string(p.Kind) + p.Name)
	for _, a := range p.Attributes {
		b.WriteString("\x01" + a.Name + "\x01" + a.Old + "\x01" + a.New)
	}
	for _, line := range p.Diff {
		if line[0] == '+' || line[0] == '-' {
			b.WriteString("\x02" + line)
		}
	}
	return b.String()
}

func (c Config) signature() string {
	return strings.Join(lists.Map(c.Parts, Part.signature), "")
}

// once lists every difference once, with all nodes that have it. Differences of most nodes come first.
func once(configs []Config) []Config {
	var unknown []string
	having := map[string][]string{} // nodes by the part's signature
	parts := map[string]Part{}
	var order []string
	for _, c := range configs {
		if c.Unknown {
			unknown = append(unknown, c.Nodes...)
		}
		for _, p := range c.Parts {
			key := p.signature()
			if having[key] == nil {
				order = append(order, key)
				parts[key] = p
			}
			having[key] = append(having[key], c.Nodes...)
		}
	}

	var out []Config
	at := map[string]int{} // by nodes
	for _, key := range order {
		nodes := sorted(having[key])
		i, seen := at[strings.Join(nodes, " ")]
		if !seen {
			i = len(out)
			at[strings.Join(nodes, " ")] = i
			out = append(out, Config{Nodes: nodes})
		}
		out[i].Parts = append(out[i].Parts, parts[key])
	}

	slices.SortStableFunc(out, func(a, b Config) int {
		return cmp.Or(cmp.Compare(len(b.Nodes), len(a.Nodes)), resources.ByNumber(a.Nodes[0], b.Nodes[0]))
	})
	if len(unknown) > 0 {
		out = append(out, Config{Nodes: sorted(unknown), Parts: []Part{}, Unknown: true})
	}
	return out
}

// sorted returns the unique names, sorted by number.
func sorted(names []string) []string {
	names = slices.Clone(names)
	slices.SortFunc(names, resources.ByNumber)
	return slices.Compact(names)
}

// relate marks configurations and parts that change in the same way as in an earlier group.
func relate(groups []Group) {
	configs, parts := map[string]string{}, map[string]string{}
	for _, g := range groups {
		for i, c := range g.Configs {
			nodes, seen := configs[c.signature()]
			if seen && !c.Unknown {
				g.Configs[i].SameAs = nodes
				continue
			}
			configs[c.signature()] = strings.Join(c.Nodes, ", ")
			for j, p := range c.Parts {
				if nodes, seen := parts[p.signature()]; seen {
					c.Parts[j].SameAs = nodes
				} else {
					parts[p.signature()] = strings.Join(c.Nodes, ", ")
				}
			}
		}
	}
}
