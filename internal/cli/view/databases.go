package view

import (
	"fmt"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/output"
)

// database is a server of any engine.
type database struct {
	name    string
	kind    api.DropKind
	service string // its name for `devctl logs`
	engine  string
	state   string
	port    int
	copies  []string // such as "primary on worker-1"
}

// States of a database.
const (
	databaseRunning  = "running"
	databaseStarting = "starting"
	databaseDegraded = "degraded"
	databaseDown     = "down"
	databaseDeleting = "deleting"
	databaseClosed   = "closed"
)

func (st Status) databases() []database {
	var facts api.StackFacts
	st.Backups.AddTo(&facts)

	all := append(lists.Map(st.Postgres, postgresDatabase), st.otherDatabases()...)
	for i, db := range all {
		if db.state == databaseRunning && facts.IsClosed(db.kind.Named(db.name)) {
			all[i].state = databaseClosed
		}
	}
	return all
}

func postgresDatabase(server api.PostgresServer) database {
	db := database{
		name:    server.Name,
		kind:    api.DropPostgres,
		service: server.Service(),
		engine:  fmt.Sprint("PostgreSQL ", server.Version),
		state:   databaseRunning,
		port:    server.Port,
		copies:  lists.Map(server.Copies, func(c api.PostgresCopy) string { return c.State + " on " + c.Node }),
	}

	_, leads := server.Primary()
	switch {
	case server.Deleted:
		db.state = databaseDeleting
	case server.Down():
		db.state = databaseDown
	case !leads:
		db.state = databaseStarting
	case server.Problem() != "":
		db.state = databaseDegraded
	}
	return db
}

// DatabaseServices returns the names under which the database servers have logs.
func (st Status) DatabaseServices() []string {
	return lists.Map(st.databases(), func(db database) string { return db.service })
}

// DatabaseGrid lists the database servers.
func DatabaseGrid(st Status, s output.Style) *output.Grid {
	g := output.NewGrid("DATABASE", "ENGINE", "STATE", "PORT", "MEMBERS")
	for _, db := range st.databases() {
		state := db.state
		switch state {
		case databaseDown:
			state = s.Bad(state)
		case databaseDegraded, databaseClosed:
			state = s.Warn(state)
		}
		g.Row(db.name, db.engine, state, fmt.Sprint(db.port), strings.Join(db.copies, ", "))
	}
	return g
}

// Archives says to which times each PostgreSQL server can be restored. Without all, it only names those that have no archive.
func Archives(st api.Status, all bool, now time.Time) (texts []string) {
	for _, b := range st.PostgresBackups {
		if all || b.Off {
			texts = append(texts, b.Server+": "+b.Summary(now))
		}
	}
	return texts
}
