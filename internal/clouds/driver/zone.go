package driver

import (
	"context"

	"devctl/stacks"
)

// ZoneReader is an Account with DNS zones.
type ZoneReader interface {
	// Zone reads the zone of a spec that has one. saved are the resources in the stack's state. A zone that does not exist has no name.
	Zone(ctx context.Context, spec *stacks.Spec, saved []Resource) (Zone, error)
}

// Zone is a DNS zone. All its names are complete, in lower case, and have no dot at their end.
type Zone struct {
	Name    string
	Records []Record
}

// Record is a DNS record.
type Record struct {
	Name, Kind string // for example wiki.example.com and CNAME
	Value      string // for messages
	// Leads is set for an A record that has the address of the stack's endpoint, and no other.
	Leads bool
	// Type and ID are as in a state. Import is the ID that adds it to one.
	Type, ID, Import string
}
