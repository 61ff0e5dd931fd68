package postgres

import (
	"slices"
	"strconv"

	"devctl/api"
)

// pending is a parameter's change that waits for a restart.
type pending struct {
	Old string `json:"old_value"`
	New string `json:"new_value"`
}

// boundToPrimary are the parameters that cannot be lower on a replica than on its primary.
var boundToPrimary = []string{"max_connections", "max_locks_per_transaction", "max_worker_processes"}

func (p pending) lowers() bool {
	from, _ := strconv.Atoi(p.Old) // those of boundToPrimary are integers
	to, _ := strconv.Atoi(p.New)
	return to < from
}

func lowersBound(name string, change pending) bool {
	return slices.Contains(boundToPrimary, name) && change.lowers()
}

// RestartsPrimaryFirst reports whether the replicas can only get their new settings after the primary.
func (c Cluster) RestartsPrimaryFirst() bool {
	for name, change := range c.members[c.leader].Pending {
		if lowersBound(name, change) {
			return true
		}
	}
	return false
}

// NextRestart returns the copy that should restart next for its settings. Replicas go first, unless they have to wait
// for a lower value on the primary.
func (c Cluster) NextRestart(s api.PostgresServer) (_ api.PostgresCopy, due bool) {
	onPrimary := c.members[c.leader].Pending
	for _, one := range s.Copies {
		for name, change := range c.members[member(one.Number)].Pending {
			waits := lowersBound(name, change) && onPrimary[name].lowers()
			if one.State == api.CopyReplica && !waits {
				return one, true
			}
		}
	}
	primary, leads := s.Primary()
	return primary, leads && len(onPrimary) > 0
}
