// Package planview shows what an update would change, grouped by network, role, endpoint and deployment.
//
// It compares each machine's configuration by unit and file. For every change it shows which machines are replaced, in
// which order, and how this affects users. A plan names the secrets that change, but never contains any part of their
// values.
//
// A Plan is data. `devctl preview -o json` prints it as JSON, and there are also text and Markdown formats. The package
// is pure.
package planview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds"
	"devctl/internal/clouds/price"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/guard"
	"devctl/internal/ops/resources"
)

// Format is the version of a plan's JSON. It increases if a field is removed or changes its meaning, but not for new
// fields.
const Format = 1

// Plan contains everything that an update would do.
type Plan struct {
	Format   int    `json:"format"` // see Format
	Stack    string `json:"stack"`
	Provider string `json:"provider"` // local | aws | digitalocean
	// Against is the folder of another spec, if the plan compares with that spec instead of the existing stack.
	Against string `json:"against,omitempty"`
	// Unknowns are the things that this preview cannot know, one sentence each.
	Unknowns []string `json:"unknowns"`
	// Uncompared names what the preview could not compare, such as a secret that this machine lacks.
	Uncompared []string `json:"uncompared,omitempty"`
	// Refusals say why the controllers would refuse the deployment, or why the cloud account cannot take the update.
	Refusals []string `json:"refusals,omitempty"`
	// Risks are the changes that cost data or protection, the worst first.
	Risks []Risk `json:"risks,omitempty"`
	// Services are the stack's own services that change, sorted by name.
	Services []ServiceChange `json:"services,omitempty"`
	// Spec are the keys of the spec that change. Without Against, it only has those that are part of a deployment.
	Spec []KeyChange `json:"spec,omitempty"`
	// Buckets are the changes to the buckets that outlive the stack, one sentence each.
	Buckets []string `json:"buckets,omitempty"`
	// ForeignRules are firewall rules that are not in the state, one sentence each.
	ForeignRules []string `json:"foreignRules,omitempty"`
	// Price is what a stack on a cloud costs in a month.
	Price *price.Estimate `json:"price,omitempty"`
	// Summary is the number of resources by operation, including unchanged ones ("same").
	Summary map[engine.Op]int `json:"summary"`
	// Notice is the worst effect on users.
	Notice Notice `json:"notice"`
	// Groups are the groups with changes, in this order: network, main, worker, data, endpoint, deployment, secrets,
	// artifacts, other.
	Groups []Group `json:"groups"`
	// Packages are the Debian packages in the images that get another version.
	Packages []images.Package `json:"packages,omitempty"`
	// Losses are what the plan deletes or replaces although it holds data. `up` only does this if you allow each by
	// name.
	Losses []guard.Loss `json:"losses,omitempty"`
	// Changes are all resources that change, in the order of the groups.
	Changes []Change `json:"changes"`

	folded bool // see Folded
}

// Group contains the changes in one part of a stack.
type Group struct {
	Name string `json:"name"`
	// Resources is the number of changed resources by operation.
	Resources map[engine.Op]int `json:"resources"`
	// Machines says what happens to machines, in that order.
	Machines []Machines `json:"machines,omitempty"`
	// Notice is the effect on users, and Why explains it.
	Notice Notice `json:"notice"`
	Why    string `json:"why,omitempty"`
	// Configs are the differences in configurations. Each is listed once, with all nodes that have it.
	Configs []Config `json:"configs,omitempty"`
	// Steps are the operations of a deployment with their reasons, in the planned order.
	Steps []string `json:"steps,omitempty"`
	// Secrets are the names of changed secrets.
	Secrets []string `json:"secrets,omitempty"`
}

// Change is a change of one resource.
type Change struct {
	Group string    `json:"group"`
	Op    engine.Op `json:"op"`   // create | update | replace | delete
	Type  string    `json:"type"` // for example aws:ec2/launchTemplate:LaunchTemplate
	Name  string    `json:"name"`
	URN   string    `json:"urn,omitempty"`
	Role  api.Role  `json:"role,omitempty"` // set if it belongs to one role
	Node  string    `json:"node,omitempty"` // set if it belongs to one node
	// Diff is sorted by path. It leaves out the values of machine configurations, see Group.Configs.
	Diff []engine.PropertyChange `json:"diff"`

	extent string // the nodes or addresses that are added or removed with it
	follow []bool // for each item of Diff: it only follows from another change
}

// Input is the data for a plan.
type Input struct {
	Stack    string
	Provider string
	Against  string
	Unknowns []string
	Events   []engine.Event // from a preview
	// Replicas is the number of Redis replicas per primary.
	Replicas int
	// NoShards is set if the stack has no Redis Cluster.
	NoShards bool
	// MainsWork is set if the main nodes also run the services.
	MainsWork bool
	// Secrets are all secret values of the stack, old and new. The plan contains none of them.
	Secrets []string
	// Outdated are the nodes that run an older machine configuration than the last update's.
	Outdated  []string
	Displaced []string         // nodes that stay in a zone that the spec no longer lists
	Packages  []images.Package // that change in the images
	Price     *price.Estimate  // nil for a local stack
	Refusals  []string         // of the cloud account
	Buckets   []string         // see Plan

	ForeignRules []string    // see Plan
	Deployment   *Deployment // nil: not checked
}

// New creates the plan of a preview.
func New(in Input) Plan {
	p := Plan{
		Format: Format, Stack: in.Stack, Provider: in.Provider, Against: in.Against, Unknowns: append([]string{}, in.Unknowns...),
		Changes: []Change{}, Groups: []Group{}, Summary: counts(), Notice: NoticeNothing,
		Packages: in.Packages, Price: in.Price, Buckets: in.Buckets, Refusals: slices.Clone(in.Refusals),
		ForeignRules: in.ForeignRules,
	}
	p.Summary[engine.OpSame] = 0
	b := newBuilder(in)
	for _, e := range in.Events {
		if e.Kind != engine.KindPlanned {
			continue
		}
		if _, counted := p.Summary[e.Op]; counted {
			p.Summary[e.Op]++
		}
		if slices.Contains(resources.Changing, e.Op) {
			p.Changes = append(p.Changes, b.change(e))
		}
	}
	slices.SortStableFunc(p.Changes, func(a, b Change) int {
		return cmp.Or(
			cmp.Compare(slices.Index(groups, a.Group), slices.Index(groups, b.Group)),
			cmp.Compare(a.Type, b.Type), resources.ByNumber(a.Name, b.Name),
		)
	})
	b.wait(in.Outdated)
	p.Losses, p.Risks, p.Uncompared = guard.Losses(in.Events), risksOf(in), in.Deployment.uncompared()
	p.Services, p.Spec = in.Deployment.serviceChanges(), specChanges(in.Deployment.values())
	for _, name := range groups {
		g, changes := b.group(name, p.Changes)
		if name == groupDeployment {
			g, changes = in.Deployment.group(in.Replicas)
			changes = changes || len(p.Services) > 0
		}
		for _, r := range p.Risks {
			if r.group == name && r.Notice.worse(g.Notice) {
				g.Notice, g.Why, changes = r.Notice, strings.TrimSuffix("see above; "+g.Why, "; "), true
			}
		}
		if !changes {
			continue
		}
		p.Groups = append(p.Groups, g)
		if g.Notice.worse(p.Notice) {
			p.Notice = g.Notice
		}
	}
	if d := in.Deployment; d != nil && d.Unknown != "" {
		what := "What the deployment changes on the nodes"
		if !clouds.Driver(in.Provider).Rolls { // up replaces outdated local nodes
			what += ", and which nodes are outdated"
		}
		p.Unknowns = append(p.Unknowns, what+": "+d.Unknown+".")
	}
	if in.Deployment != nil {
		p.Refusals = append(p.Refusals, in.Deployment.Obstacles...)
		p.Unknowns = append(p.Unknowns, in.Deployment.Unknowns...)
	}
	relate(p.Groups)

	p.mask(maskOf(in))
	return p
}

// Outline returns the top of a plan: only the risks, the services and the keys of the spec.
func Outline(in Input) Plan {
	p := Plan{Risks: risksOf(in), Services: in.Deployment.serviceChanges(), Spec: specChanges(in.Deployment.values())}
	p.mask(maskOf(in))
	return p
}

func counts() map[engine.Op]int {
	m := map[engine.Op]int{}
	for _, op := range resources.Changing {
		m[op] = 0
	}
	return m
}

// Empty reports whether up would change nothing. Machines may still wait for their replacement.
func (p Plan) Empty() bool {
	return len(p.Changes)+len(p.Buckets) == 0 && !slices.ContainsFunc(p.Groups, func(g Group) bool { return g.Name == groupDeployment })
}

// waiting returns the number of machines that up keeps although they are outdated.
func (p Plan) waiting() int {
	n := 0
	for _, g := range p.Groups {
		for _, m := range g.Machines {
			if m.later() {
				n += len(m.Nodes)
			}
		}
	}
	return n
}

// Line summarizes the plan in one line.
func (p Plan) Line() string {
	parts := counted(p.Summary)
	same := p.Summary[engine.OpSame]
	switch {
	case p.Empty() && len(p.Spec) > 0:
		return fmt.Sprintf("Stack %s: only settings change.", p.Stack)
	case p.Empty() && len(p.Uncompared) > 0 && p.waiting() == 0:
		return fmt.Sprintf("Stack %s: nothing changes in what could be compared.", p.Stack)
	case p.Empty() && same == 0: // only a deployment
		return fmt.Sprintf("No changes: the deployment of stack %s matches the spec.", p.Stack)
	case len(parts) == 0 && same == 0:
		return fmt.Sprintf("Stack %s: the deployment changes.", p.Stack)
	case p.Empty() && p.waiting() > 0:
		return fmt.Sprintf("Stack %s: up changes nothing, and %s for a replacement.", p.Stack, ops.Count(p.waiting(), "node waits", "nodes wait"))
	case p.Empty():
		return fmt.Sprintf("No changes: all %s of stack %s match the spec.", ops.Count(same, "resource", "resources"), p.Stack)
	case len(parts) == 0:
		return fmt.Sprintf("Stack %s: only the deployment changes, %s unchanged.", p.Stack, ops.Count(same, "resource", "resources"))
	}
	if same > 0 {
		parts = append(parts, fmt.Sprintf("%d unchanged", same))
	}
	return fmt.Sprintf("Stack %s: %s.", p.Stack, strings.Join(parts, ", "))
}

// caveat returns the sentence that must follow Line, or "".
func (p Plan) caveat() string {
	if len(p.Uncompared) == 0 {
		return ""
	}
	return "Not compared: " + firstFew(p.Uncompared) + "."
}

func counted(byOp map[engine.Op]int) []string {
	var parts []string
	for _, op := range resources.Changing {
		if n := byOp[op]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d to %s", n, op))
		}
	}
	return parts
}
