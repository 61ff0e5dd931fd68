package disruption

import (
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/redis/redisservers"
)

// Copies asks for the copies that are not in sync, of which the status says nothing.
var Copies = redisservers.Problems

// backups describes the backups and restores that a disruption would interrupt. A stack is healthy while it is filled.
func (s Stack) backups() (out []string) {
	partial := slices.ContainsFunc(s.Target.Servers, func(one api.RedisServer) bool { return one.Restoring != "" })
	if partial || s.Target.Backups.Recovering != "" || s.Status.Backups.Restore.Running() {
		out = append(out, "a restore is not complete")
	}
	if s.Status.Backups.Backup.Running() {
		out = append(out, "a backup is in progress")
	}
	return out
}

// incomplete describes the data that is still being copied or moved.
func incomplete(st api.Status) (out []string) {
	if r := st.Redis.Resharding; r != nil {
		out = append(out, "Redis is "+r.String())
	}
	for _, n := range st.Nodes {
		if n.Unsaved {
			out = append(out, n.Name+" has a copy that is not on its disk yet")
		}
	}
	for _, s := range st.Postgres {
		if problem := s.Problem(); problem != "" && !s.Deleted {
			out = append(out, fmt.Sprintf("PostgreSQL server %s: %s", s.Name, problem))
		}
	}
	for _, f := range st.Folders {
		if slices.ContainsFunc(f.Copies, func(c api.CopyStatus) bool { return !c.Responds || !c.Complete }) {
			out = append(out, fmt.Sprintf("a copy of folder %s is not complete", f.Name))
		}
	}
	return out
}
