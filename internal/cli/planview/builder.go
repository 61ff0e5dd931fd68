package planview

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"devctl/api"
	"devctl/api/facts"
	"devctl/ignition/diff"
	"devctl/internal/base/lists"
	"devctl/internal/base/redact"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/resources"
)

const (
	// secret and unknown are the engine's placeholders for secrets and for values that are only known during the
	// update.
	secret  = redact.Replacement
	unknown = "[unknown]"
)

// builder creates a plan from events.
type builder struct {
	in Input
	// before and after are the contents of the objects that machines can download, by key.
	before, after map[string]string
	// delegated is set if the controllers create machines from templates.
	delegated bool
	// kept are the main and data droplets that are not replaced, by role.
	kept map[api.Role][]string
	// mains are the existing main nodes.
	mains map[string]bool
	disks bool // data nodes have disks for volumes
	// The changes of each group, by its name.
	fates   map[string][]Machines
	configs map[string][]Config
	secrets map[string][]string
	opens   map[string]bool
}

func newBuilder(in Input) *builder {
	b := &builder{
		in: in, before: map[string]string{}, after: map[string]string{}, kept: map[api.Role][]string{}, mains: map[string]bool{},
		fates: map[string][]Machines{}, configs: map[string][]Config{}, secrets: map[string][]string{}, opens: map[string]bool{},
	}

	for _, e := range in.Events {
		if e.Kind != engine.KindPlanned {
			continue
		}

		if resources.TypeOf(e.Type).One == "object" {
			remember(b.before, e.Old)
			remember(b.after, e.New)
		}
		if resources.TypeOf(e.Type).Part == driver.PartMachine && (e.Op == engine.OpSame || e.Op == engine.OpUpdate) {
			role, node := resources.Owner(e)
			b.kept[role] = append(b.kept[role], node)
		}

		if role, node := resources.Owner(e); role == api.RoleMain && node != "" && e.Op != engine.OpCreate {
			b.mains[node] = true
		}
		if resources.TypeOf(e.Type).Part == driver.PartLocalNodes && e.Name == string(api.RoleMain) {
			for _, node := range resources.Nodes(e.Old["nodes"]) {
				b.mains[node] = true
			}
		}

		b.disks = b.disks || resources.TypeOf(e.Type).Part == driver.PartDisk && e.Op != engine.OpCreate
		b.delegated = b.delegated || e.Name == facts.FleetObject && e.Op != engine.OpDelete
	}
	return b
}

// remember saves an object with a known content.
func remember(objects map[string]string, inputs map[string]any) {
	key, _ := inputs["key"].(string)
	if content, ok := inputs["content"].(string); ok && key != "" && content != secret && content != unknown {
		objects[key] = content
	}
}

// holdsConfig reports whether an object is a machine's configuration. The name of such an object depends on its
// content.
func holdsConfig(e engine.Event) bool {
	content, _ := e.New["content"].(string)
	_, err := diff.Parse(content, nil)
	return err == nil
}

// fetch returns a function that finds an object by its download URL.
func fetch(objects map[string]string) func(string) (string, bool) {
	return func(source string) (string, bool) {
		u, err := url.Parse(source)
		if err != nil {
			return "", false
		}
		content, found := objects[strings.TrimPrefix(u.Path, "/")]
		return content, found
	}
}

// change returns the change in one resource's event.
func (b *builder) change(e engine.Event) Change {
	role, node := resources.Owner(e)
	c := Change{Op: e.Op, Type: e.Type, Name: e.Name, URN: e.URN, Role: role, Node: node, Diff: []engine.PropertyChange{}}
	c.Group = groupOf(e.Type, e.Name, role)

	known := resources.TypeOf(e.Type)
	for _, p := range e.Diff {
		// The machines already show which nodes are added or removed.
		slots := resources.TypeOf(e.Type).Part == driver.PartLocalNodes && p.Path == "nodes" && len(movedNodes(e)) == 0
		c.follow = append(c.follow, slots || followsOnly(known, p.Path) || p.Path == "key" && known.One == "object" && holdsConfig(e))

		config, isConfig := b.config(e, c, p)
		switch {
		case isConfig:
			p.Old, p.New = "", ""
			if len(config.Parts) > 0 || config.Unknown {
				b.configs[c.Group] = append(b.configs[c.Group], config)
			}
		case resources.TypeOf(e.Type).Part == driver.PartLocalNodes && p.Path == "machines":
			p.Old, p.New = "", "" // hashes of their inputs
		case known.Part == driver.PartLocalNodes && p.Path == "network" && json.Valid([]byte(p.New)):
			p.Old, p.New = firewallText(p.Old), firewallText(p.New)
		case known.One == "object" && p.Path == "source":
			p.Old, p.New = asset(p.Old, p.New), asset(p.New, p.Old)
		default:
			p.Old, p.New = readable(p.Old), readable(p.New)
		}

		if hidesSecret(p) && e.Op != engine.OpCreate && e.Op != engine.OpDelete {
			b.secrets[c.Group] = append(b.secrets[c.Group], p.Path+" of "+resources.Noun(e.Type, e.Name))
		}
		c.Diff = append(c.Diff, p)
	}

	switch e.Op {
	case engine.OpCreate:
		c.extent = extent(e.New)
	case engine.OpDelete:
		c.extent = extent(e.Old)
	}

	b.fates[c.Group] = append(b.fates[c.Group], b.machines(e, c)...)
	b.opens[c.Group] = b.opens[c.Group] || known.Opens
	return c
}

func hidesSecret(p engine.PropertyChange) bool {
	return strings.Contains(p.Old, secret) || strings.Contains(p.New, secret)
}

// config compares the machine configurations in a property. It returns false if the property has none.
func (b *builder) config(e engine.Event, c Change, p engine.PropertyChange) (Config, bool) {
	nodes := nodesOr(c)
	if resources.TypeOf(e.Type).Part == driver.PartLocalNodes {
		nodes = []string{all(api.Role(e.Name))}
	}
	before, errBefore := diff.Parse(p.Old, fetch(b.before))
	after, errAfter := diff.Parse(p.New, fetch(b.after))
	switch {
	case errBefore != nil && errAfter != nil:
		return Config{}, false
	case e.Op == engine.OpCreate || e.Op == engine.OpDelete:
		return Config{}, true // the whole configuration is added or removed
	case p.New == unknown:
		return Config{Nodes: nodes, Unknown: true}, true
	}
	return newConfig(nodes, diff.Compare(before, after), true), true
}

// group returns one group of the plan. It returns false if nothing in the group changes or waits.
func (b *builder) group(name string, changes []Change) (Group, bool) {
	g := Group{Name: name, Resources: counts(), Notice: NoticeNothing}
	found := len(b.fates[name]) > 0
	for _, c := range changes {
		if c.Group == name {
			g.Resources[c.Op]++
			found = true
		}
	}

	g.Machines = sum(b.fates[name])
	g.Configs = once(b.configs[name])
	g.Secrets = lists.Union(b.secrets[name])
	g.Notice, g.Why = b.notice(api.Role(name), g.Machines)

	changed := g.Resources[engine.OpCreate] + g.Resources[engine.OpUpdate] + g.Resources[engine.OpReplace] + g.Resources[engine.OpDelete]
	var replaced []string
	for _, m := range g.Machines {
		if m.Action == ActionReplace {
			replaced = append(replaced, m.Nodes...)
		}
	}
	pinned := b.in.Deployment.pinned(api.Role(name), replaced)

	switch {
	case name == driver.GroupNetwork && slices.ContainsFunc(changes, replacedNetwork):
		g.Notice, g.Why = NoticeOutage, "everything in the network is deleted and created again"
	case name == driver.GroupNetwork && b.opens[name] && changed > g.Resources[engine.OpCreate]:
		g.Notice, g.Why = NoticeAccess, "access rules change"
	case name == string(api.RoleData) && g.Notice != NoticeDataLoss && slices.ContainsFunc(changes, lostDisk):
		g.Notice, g.Why = NoticeDataLoss, "a disk is deleted with everything on it"
	case len(pinned) > 0 && NoticeOutage.worse(g.Notice):
		g.Notice, g.Why = NoticeOutage, strings.TrimSuffix(firstFew(pinned)+" cannot run until the node with the data is back; "+g.Why, "; ")
	case name == string(api.RoleData) && b.disks && len(replaced) > 0 && !b.in.Deployment.knowsServices():
		g.Why = strings.TrimPrefix(g.Why+"; services with volumes stop until their node is back", "; ")
		if NoticeOutage.worse(g.Notice) {
			g.Notice = NoticeOutage
		}
	case name == driver.GroupSecrets && changed > g.Resources[engine.OpCreate]:
		g.Notice, g.Why = passwordNotice(changes)
	case name == driver.GroupEndpoint && g.Resources[engine.OpReplace]+g.Resources[engine.OpDelete] > 0:
		g.Notice, g.Why = NoticeOutage, "clients need the endpoint's new address"
	}

	if servers := b.in.Deployment.switching(api.Role(name), replaced); len(servers) > 0 && g.Notice != NoticeDataLoss {
		why := "on " + firstFew(servers) + ", commits pause for some seconds while another member takes over"
		g.Why = strings.TrimPrefix(g.Why+"; "+why, "; ")
		if NoticeFailover.worse(g.Notice) {
			g.Notice = NoticeFailover
		}
	}

	if name == string(api.RoleData) && slices.ContainsFunc(changes, newDataAddress) {
		g.Why = strings.TrimPrefix(g.Why+"; for devctl:egress, each data node gets a public address, which costs money and counts against your account's quota", "; ")
	}
	return g, found
}

// firstFew lists the first names, and counts the others.
func firstFew(names []string) string {
	const few = 5
	if len(names) <= few {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:few], ", "), len(names)-few)
}

// lostDisk reports whether the change deletes or replaces a disk for volumes.
func lostDisk(c Change) bool {
	return resources.TypeOf(c.Type).Part == driver.PartDisk && (c.Op == engine.OpDelete || c.Op == engine.OpReplace)
}

// newDataAddress reports whether the change gives a data node a public address.
func newDataAddress(c Change) bool {
	return c.Op == engine.OpCreate && c.Role == api.RoleData && resources.TypeOf(c.Type).One == "address"
}

// replacedNetwork reports whether the change replaces the network of the machines.
func replacedNetwork(c Change) bool {
	return c.Op == engine.OpReplace && slices.Contains([]string{"Network", "Vpc", "Subnet"}, resources.Kind(c.Type))
}

// asset describes a local file that becomes an object. It only shows the hash if the other asset has a different one.
// The file's local path and build are not part of the change.
func asset(value, other string) string {
	var one, another struct {
		Path string `json:"path"`
		Hash string `json:"hash"`
	}
	if json.Unmarshal([]byte(value), &one) != nil {
		if value == "" {
			return ""
		}
		return "file " + path.Base(value)
	}
	_ = json.Unmarshal([]byte(other), &another) // if other is not an asset, it has no hash
	name := "file " + path.Base(one.Path)
	if another.Hash != "" && another.Hash != one.Hash {
		name += ", sha256 " + one.Hash[:min(12, len(one.Hash))]
	}
	return name
}

// readable makes a value easier to read. JSON becomes YAML. Base64 is decoded, or replaced by a word if it does not
// contain text.
func readable(value string) string {
	const longWord = 120
	if len(value) < longWord || strings.ContainsAny(value, " \n{[") {
		return text(value)
	}
	data, err := base64.StdEncoding.DecodeString(value)
	if err != nil {
		return value
	}
	if utf8.Valid(data) && !strings.ContainsRune(string(data), 0) {
		return text(string(data))
	}
	sum := sha256.Sum256(data)
	return fmt.Sprintf("%d bytes, sha256 %x", len(data), sum[:6])
}
