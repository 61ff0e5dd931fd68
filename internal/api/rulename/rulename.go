// Package rulename names the rules of a firewall in which each rule is a resource.
//
// A name says what its rule allows. A change thus adds and removes rules, and the engine removes them last. It would
// replace a rule that keeps its name, which closes the port for a moment.
package rulename

import (
	"fmt"
	"strings"
)

// Rule has one source or destination.
type Rule struct {
	Purpose     string // starts with the role, as in worker-ssh-from-admins
	Egress      bool
	Protocol    string
	First, Last int    // ports; 0 if the protocol has none
	CIDR        string // empty if the rule names a role or a service
}

// Name returns the name of the rule's resource, for example worker-tcp-22-from-192.0.2.0/24.
func (r Rule) Name() string {
	ports := fmt.Sprint(r.First)
	if r.Last != r.First {
		ports = fmt.Sprint(r.First, "-", r.Last)
	}
	role, _, _ := strings.Cut(r.Purpose, "-")
	switch {
	case r.Last == 0:
		return r.Purpose
	case r.CIDR == "":
		return r.Purpose + "-" + ports
	case r.Egress:
		return fmt.Sprintf("%s-%s-%s-to-%s", role, r.Protocol, ports, r.CIDR)
	}
	return fmt.Sprintf("%s-%s-%s-from-%s", role, r.Protocol, ports, r.CIDR)
}
