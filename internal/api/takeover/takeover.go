// Package takeover is how an update tells the controllers which machines it takes down itself.
package takeover

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Secret has the claim: the IDs of these machines, with spaces between them. Their successors have other IDs.
// It is a secret because that changes no revision, and older controllers accept it.
const Secret = "machines-taken-over"

// untilPrefix starts the word with a claim's end. Older controllers take it for the ID of an unknown machine.
const untilPrefix = "until="

// Claim names the machines that an update takes down.
type Claim struct {
	Machines []string
	Until    time.Time // zero if the claim only ends with the machines
}

// String returns the value of Secret.
func (c Claim) String() string {
	words := slices.Clone(c.Machines)
	if !c.Until.IsZero() {
		words = append(words, untilPrefix+c.Until.UTC().Format(time.RFC3339))
	}
	return cmp.Or(strings.Join(words, " "), "none")
}

// Machines returns the IDs in a value of Secret, unless the claim has ended.
func Machines(secret string, now time.Time) []string {
	ids, end, _ := strings.Cut(secret, untilPrefix)
	if until, err := time.Parse(time.RFC3339, end); err == nil && now.After(until) {
		return nil
	}
	return strings.Fields(ids)
}
