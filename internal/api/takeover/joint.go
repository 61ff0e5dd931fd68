package takeover

import (
	"maps"
	"slices"
	"sync"

	"devctl/api"
)

// Joint has the claims of the roles that one command changes at the same time. The controllers store only one claim, so each
// request must name the machines of all roles. It is safe for concurrent use, and the zero value has no claim.
type Joint struct {
	mu     sync.Mutex
	byRole map[api.Role]Claim
}

// Send replaces the claim of one role, and calls send with that of all.
func (j *Joint) Send(role api.Role, c Claim, send func(Claim) error) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.byRole == nil {
		j.byRole = map[api.Role]Claim{}
	}
	j.byRole[role] = c

	var all Claim
	for _, role := range slices.Sorted(maps.Keys(j.byRole)) {
		one := j.byRole[role]
		all.Machines = append(all.Machines, one.Machines...)
		if one.Until.After(all.Until) {
			all.Until = one.Until
		}
	}
	return send(all)
}
