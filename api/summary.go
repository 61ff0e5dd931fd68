package api

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"devctl/internal/base/lists"
)

// A node may only write a few KB per second to etcd, however many instances it runs.
const (
	maxListed    = 8    // instances in a record without a Summary
	maxExplained = 3    // instances with a message in a record with one
	maxLeaving   = 8    // instances in such a record that are no longer assigned
	maxMessage   = 1500 // bytes of the message of an instance
)

// Summary stands for the instances and auxiliary units that a node's record does not list. Each one that was assigned to the node at
// Revision runs as assigned, unless it is an exception.
type Summary struct {
	Revision int64 `json:"revision"` // of etcd
	Count    int   `json:"count"`    // of all instances on the node, also those that are no longer assigned
	// Exceptions contains four bytes of a checksum for each unit, by its state: "activating start".
	Exceptions map[string][]byte `json:"exceptions,omitempty"`
}

// OutdatedHash takes the place of the hash of an earlier assignment.
const OutdatedHash = "outdated"

// IsInstance reports whether a unit is an instance or a run of a service.
func IsInstance(unit string) bool { return strings.HasPrefix(unit, InstancePrefix) }

func (u UnitStatus) instance() bool { return IsInstance(u.Name) }

// Summarize returns what a record contains about the units. assigned are the node's assignments by unit, as of the revision. While
// they are unknown, it leaves out many instances.
func Summarize(units []UnitStatus, assigned map[string]Assignment, revision int64) (listed []UnitStatus, rest *Summary) {
	covered := func(u UnitStatus) bool { return u.instance() || assigned[u.Name].Auxiliary }
	listed = slices.DeleteFunc(slices.Clone(units), covered)
	others, understood := len(listed), assigned == nil
	for a := range maps.Values(assigned) {
		understood = understood || a.Summaries
	}
	units = slices.Clone(units)
	for i, u := range units {
		if covered(u) {
			units[i].Message = Tail(u.Message, maxMessage)
		}
	}
	if len(units)-others <= maxListed || !understood {
		return units, nil
	}
	rest = &Summary{Revision: revision, Count: lists.Count(units, UnitStatus.instance), Exceptions: map[string][]byte{}}
	var leaving []UnitStatus // by name, so that only their owners wait for them
	for _, u := range failedFirst(units) {
		a, wanted := assigned[u.Name]
		asAssigned := u.Hash == a.Hash && u.Sub != SubClosed && u.Sub != SubError
		switch {
		case u.instance() && !wanted && assigned != nil && len(leaving) < maxLeaving:
			u.Message = ""
			leaving = append(leaving, u)
		case u.Setup != SetupStatus{} && wanted:
			listed = append(listed, u)
		case !covered(u), u.Ready() && (!wanted || asAssigned):
		case u.Message != "" && len(listed)-others < maxExplained:
			listed = append(listed, u)
		default:
			state := u.Active + " " + u.Sub
			if u.Hash != a.Hash {
				state += " " + OutdatedHash
			}
			rest.Exceptions[state] = append(rest.Exceptions[state], checksum(u.Name)...)
		}
	}
	return append(listed, leaving...), rest
}

// Tail returns the end of a message, in at most n bytes.
func Tail(text string, n int) string { return strings.ToValidUTF8(text[max(0, len(text)-n):], "") }

func failedFirst(units []UnitStatus) []UnitStatus {
	return slices.Concat(slices.DeleteFunc(slices.Clone(units), func(u UnitStatus) bool { return !u.Failed() }),
		slices.DeleteFunc(slices.Clone(units), UnitStatus.Failed))
}

func checksum(unit string) []byte {
	return binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte(unit)))
}

// Unit returns the state of a unit that is assigned to the node, and that its record does not list. created and changed are etcd's
// revisions of the assignment.
func (s *Summary) Unit(a Assignment, created, changed int64) (u UnitStatus, known bool) {
	u = UnitStatus{Name: a.Unit, Active: "active", Sub: "running", Hash: a.Hash}
	if s == nil || !u.instance() && !a.Auxiliary || created > s.Revision {
		return UnitStatus{}, false
	}
	if changed > s.Revision {
		u.Hash = OutdatedHash
	}
	own := checksum(a.Unit)
	for state, sums := range s.Exceptions {
		for sum := range slices.Chunk(sums, len(own)) {
			if slices.Equal(sum, own) {
				words := append(strings.Split(state, " "), "", "")
				u.Active, u.Sub, u.Hash = words[0], words[1], cmp.Or(words[2], u.Hash)
			}
		}
	}
	return u, true
}

// Lingers reports whether the node has more instances than those among the units. The others are no longer assigned to it.
func (s *Summary) Lingers(units map[string]UnitStatus) bool {
	known := 0
	for _, u := range units {
		if u.instance() {
			known++
		}
	}
	return s != nil && s.Count > known
}

// Settles reports whether only a few instances still start or stop. While many do, frequent reports would only slow them down.
func (s *Summary) Settles() bool {
	if s == nil {
		return false
	}
	moving := 0
	for state, sums := range s.Exceptions {
		if !strings.HasPrefix(state, "failed ") && state != "active "+SubClosed && state != "active "+SubError {
			moving += len(sums) / crc32.Size
		}
	}
	return moving > 0 && moving <= 2*maxListed
}
