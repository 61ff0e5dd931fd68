// Package takeover is how an update tells the controllers which machines it replaces itself.
package takeover

// Secret has the IDs of these machines, with spaces between them. Their successors have other IDs, so nobody has to remove it.
// It is a secret because that changes no revision, and older controllers accept it.
const Secret = "machines-taken-over"
