// Package planner decides which node runs which unit. It compares the desired deployment with the current assignments and
// returns ordered operations with reasons. It is pure: the same input always gives the same operations.
//
// Only instances without volumes leave a node that does not respond. All other units stay, because its machine may
// return, or another one may replace it under the same name. Next decides which operations may run now.
package planner

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// Kind is what an operation does to an assignment.
type Kind string

// The two kinds of operation.
const (
	Put    Kind = "put"
	Delete Kind = "delete"
)

// Operation is one change of the assignments.
type Operation struct {
	Kind       Kind
	Assignment api.Assignment // for Delete: the assignment to delete
	// Replaces is the hash of the assignment that a Put changes, or "" if the unit is new on its node.
	Replaces string
	// Reason says why, without repeating the node and the unit.
	Reason string
}

// Creates reports whether the operation adds a unit to a node.
func (o Operation) Creates() bool { return o.Kind == Put && o.Replaces == "" }

// Notes reports whether the operation only updates what the controllers know about a unit. Its node notices nothing.
func (o Operation) Notes() bool { return o.Kind == Put && o.Replaces == o.Assignment.Hash }

// String describes the operation in one line.
func (o Operation) String() string {
	return fmt.Sprintf("%s %s on %s: %s", o.Kind, o.Assignment.Unit, o.Assignment.Node, o.Reason)
}

// Assignments returns the operations that lead from the current assignments to the deployment. They come in the order of
// kinds.All, and deletions last. If nodes must download an image, that comes before its service. If nothing has to
// change, it returns no operations.
func Assignments(deployment api.Target, current []api.Assignment) []Operation {
	deployment, current = Sorted(deployment, current)
	have := make(map[ref]api.Assignment, len(current))
	for _, a := range current {
		have[refOf(a)] = a
	}

	var ops []Operation
	wanted := map[ref]bool{}
	for _, unit := range desired(deployment, current, have) {
		a := unit.Assignment
		wanted[refOf(a)] = true

		old, exists := have[refOf(a)]
		if !exists {
			ops = append(ops, Operation{Kind: Put, Assignment: a, Reason: unit.Reason})
		} else if reason := updateReason(old, a); reason != "" {
			ops = append(ops, Operation{Kind: Put, Assignment: a, Replaces: old.Hash, Reason: reason})
		}
	}

	inStack := map[string]bool{}
	for _, node := range deployment.Nodes {
		inStack[node.Name] = true
	}
	retiring := stillRetiring(deployment, have, ops, wanted)
	for _, a := range current {
		if !wanted[refOf(a)] && !retiring[refOf(a)] {
			ops = append(ops, Operation{Kind: Delete, Assignment: a, Reason: deletionReason(deployment, inStack, a)})
		}
	}
	return ops
}

// updateReason returns why an assignment must be written again, or "" if it need not.
func updateReason(old, wanted api.Assignment) string {
	switch {
	case old.Hash != wanted.Hash:
		return difference(old, wanted)
	case old.Instance == nil || wanted.Instance == nil:
		return ""
	case old.Retires():
		return "its version is deployed again"
	case !slices.Equal(wanted.Instance.Listens, old.Instance.Listens):
		return "its published ports changed"
	case !slices.Equal(wanted.Instance.SitePorts, old.Instance.SitePorts):
		return "its hosts changed"
	}
	return ""
}

// deletionReason returns why the deployment no longer has an assignment.
func deletionReason(deployment api.Target, inStack map[string]bool, a api.Assignment) string {
	switch {
	case !inStack[a.Node]:
		return "the node is no longer part of the stack"
	case a.Instance != nil && slices.Contains(deployment.Drained, a.Node):
		return "the node is drained"
	case stateless(a) && slices.Contains(deployment.Silent, a.Node):
		return "the node does not respond, so another one takes over"
	}
	return "the deployment no longer places it there"
}

// Apply returns the assignments after the operations. New and changed ones are last.
func Apply(current []api.Assignment, ops []Operation) []api.Assignment {
	changed := make(map[ref]bool, len(ops))
	for _, op := range ops {
		changed[refOf(op.Assignment)] = true
	}

	out := slices.DeleteFunc(slices.Clone(current), func(a api.Assignment) bool { return changed[refOf(a)] })
	for _, op := range ops {
		if op.Kind == Put {
			out = append(out, op.Assignment)
		}
	}
	return out
}

// ref identifies an assignment.
type ref struct{ node, unit string }

func refOf(a api.Assignment) ref { return ref{a.Node, a.Unit} }

// desired returns all assignments that should exist, in the best order of execution. Its arguments are sorted.
func desired(deployment api.Target, current []api.Assignment, have map[ref]api.Assignment) []kind.Unit {
	deployment.Listeners = kinds.Listeners(deployment.Deployment)
	services := make(map[string]api.Service, len(deployment.Services))
	for _, service := range deployment.Services {
		services[service.Name] = service
	}

	out := make([]kind.Unit, 0, len(current))
	added := map[ref]bool{}
	add := func(unit kind.Unit) {
		out = append(out, unit)
		added[refOf(unit.Assignment)] = true
	}

	for _, k := range kinds.All {
		if k.Units == nil {
			continue
		}
		for _, unit := range k.Units(deployment, current) {
			if unit.Hash == "" && unit.Image != "" && deployment.Images.Source != "" {
				for _, image := range imagesOf(unit, services[unit.Service], deployment.Images.Source) {
					if !added[refOf(image)] {
						add(kind.Unit{Assignment: image, Reason: "a service there needs it"})
					}
					unit.Needs = image.Unit
				}
			}

			if running := have[refOf(unit.Assignment)].Text; hasEssentials(running, unit) {
				unit.Text = running
			}
			if unit.Hash == "" {
				unit.Assignment = sealed(unit.Assignment)
			}
			add(unit)
		}
	}
	return out
}

// hasEssentials reports whether u can keep an earlier text.
func hasEssentials(text string, u kind.Unit) bool {
	lacks := func(part string) bool { return !strings.Contains(text, part) }
	return text != "" && len(u.Essentials) > 0 && !slices.ContainsFunc(u.Essentials, lacks)
}

// imagesOf returns the units that download the images of u. Each waits for the one before it.
func imagesOf(u kind.Unit, s api.Service, source string) []api.Assignment {
	name, version, _ := strings.Cut(u.Image, ":")
	name = path.Base(name)
	if u.Instance != nil { // two versions of a service may run on a node, so each version of its image has a unit
		name = u.Service + "-" + version
		source = strings.TrimSuffix(source, api.BucketImages) + api.BucketServices
	}
	out := []api.Assignment{download(u, name, source, s.Archive)}

	if u.Instance != nil && s.Copies.Image != "" {
		u.Image = s.Copies.Image
		u.Needs = out[0].Unit
		_, version, _ = strings.Cut(u.Image, ":")
		out = append(out, download(u, name+"-files-"+version, source, s.Copies.Archive))
	}
	return out
}

// download returns the unit that downloads the image of u from a signed archive, or else from the folder source.
func download(u kind.Unit, name, source, archive string) api.Assignment {
	if archive != "" {
		source = ""
	}
	unit := units.Image(name, u.Image, source)
	a := api.Assignment{Node: u.Node, Unit: unit.Name, Text: unit.Text, Needs: u.Needs, Auxiliary: u.Instance != nil}
	if archive != "" {
		folder := path.Join(api.ServicesDir, unit.Name)
		a.Dirs = []api.File{{Path: folder, Mode: 0o700}}
		a.Files = []api.File{{
			Path:    path.Join(folder, units.EnvironmentFile),
			Mode:    0o400,
			Content: units.KeyArchive + "=" + archive + "\n",
		}}
	}
	return sealed(a)
}

// Obstacles returns the reasons why d cannot be deployed without losing data, one sentence each. It returns none if d
// may be deployed.
func Obstacles(d api.Target, current []api.Assignment) []string {
	d, current = Sorted(d, current)
	var out []string
	for _, k := range kinds.All {
		if k.Admission.Obstacles != nil {
			out = append(out, k.Admission.Obstacles(d, current)...)
		}
	}
	return out
}

// sealed returns the assignment with its hash: a SHA-256 in hex. Agents restart a unit whose hash changes. So the hash
// leaves out what only the controllers need, and a new devctl gives the same assignment the same hash.
func sealed(a api.Assignment) api.Assignment {
	applied := api.Contents{}.Take(a) // the hashes of shared files stand for them
	applied.Hash = ""
	applied.Service = ""
	applied.After = nil
	applied.Instance = nil
	applied.Reloads = false
	applied.Auxiliary = false
	applied.Summaries = false

	text, err := json.Marshal(applied)
	if err != nil {
		panic("plan: an assignment is plain data: " + err.Error())
	}
	a.Hash = api.HashOf(string(text))
	return a
}

// difference describes how two versions of an assignment differ.
func difference(old, changed api.Assignment) string {
	var parts []string
	if old.Text != changed.Text {
		parts = append(parts, "its unit file")
	}

	before := map[string]api.File{}
	for _, f := range slices.Concat(old.Files, old.Dirs) {
		before[f.Path] = f
	}
	for _, f := range slices.Concat(changed.Files, changed.Dirs) {
		if before[f.Path] != f {
			parts = append(parts, f.Path)
		}
		delete(before, f.Path)
	}
	for _, f := range slices.Concat(old.Files, old.Dirs) {
		if _, gone := before[f.Path]; gone {
			parts = append(parts, f.Path)
		}
	}

	if len(parts) == 0 {
		parts = []string{"its definition"}
	}
	return strings.Join(parts, ", ") + " changed"
}

// Sorted returns a deployment with sorted nodes, and sorted assignments, as the kinds of services need them.
func Sorted(deployment api.Target, current []api.Assignment) (api.Target, []api.Assignment) {
	byName := func(a, b api.Identity) int { return CompareNames(a.Name, b.Name) }
	deployment.Nodes = slices.SortedFunc(slices.Values(deployment.Nodes), byName)

	// There are many more assignments than nodes, and they are large. So it sorts the names of the nodes, and small keys.
	ranks := map[string]int{}
	for _, a := range current {
		ranks[a.Node] = 0
	}
	for rank, name := range slices.SortedFunc(maps.Keys(ranks), CompareNames) {
		ranks[name] = rank
	}

	type key struct{ part, node, at int }
	keys := make([]key, len(current))
	for at, a := range current {
		keys[at] = key{kinds.PartOf(a), ranks[a.Node], at}
	}
	slices.SortFunc(keys, func(a, b key) int {
		return cmp.Or(a.part-b.part, a.node-b.node, strings.Compare(current[a.at].Unit, current[b.at].Unit))
	})

	sorted := make([]api.Assignment, len(current))
	for i, k := range keys {
		sorted[i] = current[k.at]
	}
	return deployment, sorted
}

// CompareNodes orders nodes by role, then by name.
func CompareNodes(a, b api.NodeStatus) int {
	rank := func(r api.Role) int { return slices.Index(api.Roles(), r) }
	return cmp.Or(cmp.Compare(rank(a.Role), rank(b.Role)), CompareNames(a.Name, b.Name))
}

// CompareNames sorts node names by number: data-2 before data-10.
func CompareNames(a, b string) int {
	prefix := func(s string) string { return strings.TrimRight(s, "0123456789") }
	prefixA := prefix(a)
	prefixB := prefix(b)
	if prefixA != prefixB {
		return cmp.Compare(prefixA, prefixB)
	}

	numberA := strings.TrimLeft(a[len(prefixA):], "0")
	numberB := strings.TrimLeft(b[len(prefixB):], "0")
	return cmp.Or(cmp.Compare(len(numberA), len(numberB)), cmp.Compare(numberA, numberB), cmp.Compare(a, b))
}
