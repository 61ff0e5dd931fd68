// Package diff compares what two Ignition configs put on a machine: files, units, drop-ins, directories and users. It
// ignores how a config is packed: base64 in user data, gzip in a data: URL, merged layers, and the order and defaults
// of entries.
//
// It supports all versions of Ignition's spec 3, and is pure.
package diff

import (
	"cmp"
	"slices"
)

// Kind is the kind of a part.
type Kind string

// Kinds, in the order of the output.
const (
	Unit       Kind = "unit"
	DropIn     Kind = "drop-in"
	File       Kind = "file"
	Directory  Kind = "directory"
	Link       Kind = "link"
	User       Kind = "user"
	Group      Kind = "group"
	Kernel     Kind = "kernel arguments"
	Disk       Kind = "disk" // with its partitions, file systems and encryption
	Layer      Kind = "layer"
	Setting    Kind = "setting"
	secretText      = "[secret]"
)

var kinds = []Kind{Unit, DropIn, File, Directory, Link, User, Group, Kernel, Disk, Layer, Setting}

// Part is one thing that a config puts on a machine.
type Part struct {
	Kind Kind
	// Name is unique among parts of the same kind. It is the name of a unit, "unit/drop-in" for drop-ins, and the path
	// of files, directories and links. For a layer that the machine downloads, it is the source.
	Name string
	// Attributes are all properties except the content, sorted by name.
	Attributes []Attribute
	// Text is the content of units and files. For users, it contains the SSH keys, one per line.
	Text string
}

// Attribute is a property of a part, for example the mode of a file.
type Attribute struct {
	Name, Value string
	// Secret is set if the value may be compared, but not shown.
	Secret bool
}

// Op is an operation on a part.
type Op string

// Operations.
const (
	Added   Op = "added"
	Removed Op = "removed"
	Changed Op = "changed"
)

// Change is the difference in one part.
type Change struct {
	Op   Op     `json:"op"`
	Kind Kind   `json:"kind"`
	Name string `json:"name"`
	// Attributes are the changed attributes, sorted by name. For an added or removed part, they are all of its
	// attributes.
	Attributes []AttributeChange `json:"attributes,omitempty"`
	// Before and After are the contents. They are equal if only attributes differ.
	Before string `json:"-"`
	After  string `json:"-"`
}

// AttributeChange is the difference in one attribute. A missing value is empty, and a secret is "[secret]".
type AttributeChange struct {
	Name string `json:"name"`
	Old  string `json:"old,omitempty"`
	New  string `json:"new,omitempty"`
}

// Compare lists the differences, sorted by kind and then by name.
func Compare(before, after Config) []Change {
	old := map[string]Part{}
	for _, p := range before.Parts {
		old[p.key()] = p
	}

	var changes []Change
	for _, p := range after.Parts {
		was, existed := old[p.key()]
		delete(old, p.key())
		c := Change{Op: Changed, Kind: p.Kind, Name: p.Name, Before: was.Text, After: p.Text}
		c.Attributes = compareAttributes(was, p)
		if !existed {
			c.Op = Added
		} else if c.Before == c.After && len(c.Attributes) == 0 {
			continue
		}
		changes = append(changes, c)
	}

	for _, p := range before.Parts {
		if _, gone := old[p.key()]; gone {
			attributes := compareAttributes(p, Part{})
			changes = append(changes, Change{Op: Removed, Kind: p.Kind, Name: p.Name, Before: p.Text, Attributes: attributes})
		}
	}

	slices.SortFunc(changes, func(a, b Change) int {
		return cmp.Or(cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind)), cmp.Compare(a.Name, b.Name))
	})
	return changes
}

func (p Part) key() string { return string(p.Kind) + " " + p.Name }

func compareAttributes(before, after Part) []AttributeChange {
	var changes []AttributeChange
	for _, a := range before.Attributes {
		i := slices.IndexFunc(after.Attributes, func(b Attribute) bool { return b.Name == a.Name })
		switch {
		case i < 0:
			changes = append(changes, AttributeChange{Name: a.Name, Old: a.shown()})
		case after.Attributes[i].Value != a.Value:
			changes = append(changes, AttributeChange{Name: a.Name, Old: a.shown(), New: after.Attributes[i].shown()})
		}
	}

	for _, b := range after.Attributes {
		if !slices.ContainsFunc(before.Attributes, func(a Attribute) bool { return a.Name == b.Name }) {
			changes = append(changes, AttributeChange{Name: b.Name, New: b.shown()})
		}
	}

	slices.SortFunc(changes, func(a, b AttributeChange) int { return cmp.Compare(a.Name, b.Name) })
	return changes
}

func (a Attribute) shown() string {
	if a.Secret {
		return secretText
	}
	return a.Value
}
