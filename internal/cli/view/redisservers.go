package view

import (
	"context"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
)

// Status is what `devctl status` shows.
type Status struct {
	api.Status
	// RedisServers leaves out those of the page's visitors. A stack may have thousands, so the controllers' status has none.
	RedisServers []api.RedisServerStatus `json:"redisServers,omitempty"`
	// Incomplete says why they are unknown.
	Incomplete error `json:"-"`
}

// WithDatabases adds the databases that the controllers' status lacks.
func WithDatabases(ctx context.Context, c session.Cluster, st api.Status) Status {
	servers, err := ops.Ask(ctx, c.ListRedis)
	return Status{Status: st, RedisServers: slices.DeleteFunc(servers, api.RedisServerStatus.FromPage), Incomplete: err}
}

func (st Status) otherDatabases() []database { return lists.Map(st.RedisServers, st.redisDatabase) }

func (st Status) redisDatabase(server api.RedisServerStatus) database {
	db := database{
		name: server.Name, kind: api.DropRedis, service: server.Service(), engine: server.Engine.Title(),
		state: databaseRunning, port: server.Port,
	}
	if server.Node != "" {
		db.copies = append(db.copies, "primary on "+server.Node)
	}
	for _, node := range server.ReplicaNodes {
		db.copies = append(db.copies, "replica on "+node)
	}

	isAbout := func(c api.Condition) bool { return c.Subject == server.Name }
	switch {
	case server.Deleted:
		db.state = databaseDeleting
	case slices.ContainsFunc(st.Conditions.With(api.CodeRedisDown), isAbout):
		db.state = databaseDown
	case server.State == api.ServerStarting:
		db.state = databaseStarting
	case server.Problem != "":
		db.state = databaseDegraded
	}
	return db
}
