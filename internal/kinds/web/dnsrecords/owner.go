package dnsrecords

import (
	"fmt"
	"strings"
)

// owner is the stack that keeps the records of a host. A TXT record below the host names it.
type owner struct {
	stack string
	since int64 // Unix time; a recovered stack has the name of the lost one, and a later time
}

const (
	ownerFormat   = "devctl/%d/%s"
	hostLabel     = "_devctl."
	wildcardLabel = "_devctl-wildcard."
)

func (o owner) String() string { return fmt.Sprintf(ownerFormat, o.since, o.stack) }

func parseOwner(text string) (o owner, valid bool) {
	_, err := fmt.Sscanf(strings.Trim(text, `"`), ownerFormat, &o.since, &o.stack)
	return o, err == nil
}

// succeeds reports whether o is the other stack, or has replaced it.
func (o owner) succeeds(other owner) bool { return o.stack == other.stack && o.since >= other.since }

// markOf returns the name of a host's TXT record.
func markOf(host string) string {
	if parent, wildcard := strings.CutPrefix(host, "*."); wildcard {
		return wildcardLabel + parent
	}
	return hostLabel + host
}

// markedBy is the reverse of markOf.
func markedBy(name string) (host string, isMark bool) {
	if parent, wildcard := strings.CutPrefix(name, wildcardLabel); wildcard {
		return "*." + parent, true
	}
	return strings.CutPrefix(name, hostLabel)
}
