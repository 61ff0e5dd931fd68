package postgresservers

import (
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// detail is one server in the status of the stack.
type detail api.PostgresServer

func (s detail) AddTo(st *api.Status) { st.Postgres = append(st.Postgres, api.PostgresServer(s)) }

// status describes each server. No change of machines waits for its problems, as with the stack's own services.
func status(v kind.View) (st kind.Status) {
	for _, s := range Key.In(v.Values).All {
		st.Details = append(st.Details, detail(s.PostgresServer))
		if s.Deleted {
			continue
		}
		subject := "PostgreSQL server " + s.Name
		st.Add(s.conditions(s.isStarting(v))...)

		primary, leads := s.Primary()
		if !leads || slices.ContainsFunc(s.Copies, lags) {
			st.Lagging = append(st.Lagging, s.Service())
		}
		if leads && !s.Yielded {
			st.Pinned = append(st.Pinned, primaryUnit(s.PostgresServer))
		}
		line := kind.Line{About: "postgres/" + s.ID, Level: kind.Warning, Message: subject + " has no primary"}
		if leads {
			line.Event = api.Event{Level: kind.Info, Node: primary.Node, Message: subject + " has its primary on " + primary.Node}
		}
		st.Lines = append(st.Lines, line, s.membersLine())
	}
	return st
}

// membersLine reports when a server with a primary lacks a member. That is no news while a new one gets its first.
func (s Server) membersLine() kind.Line {
	line := kind.Line{About: "postgres/" + s.ID + "/members"}
	members := s.PostgresServer
	members.Databases = nil // a new one is not a fault

	switch _, leads := s.Primary(); {
	case !leads: // the line of its primary says that
	case members.Problem() != "":
		line.Event = api.Event{Level: kind.Warning, Message: s.incomplete(members.Problem()).String()}
	case s.Replicas > 0:
		line.Event = api.Event{Level: kind.Info, Message: "PostgreSQL server " + s.Name + " has all its members in sync"}
	}
	return line
}

func (s Server) incomplete(problem string) api.Condition {
	return condition(api.CodePostgresIncomplete, s.Name, "%s", problem).WithNext("see why: devctl logs %s", s.Service())
}

// firstStart is how long a new server may take until all its members are in sync.
const firstStart = 5 * time.Minute

// isStarting reports whether a new server only lacks what its first start still brings.
func (s Server) isStarting(v kind.View) bool {
	isNew := slices.ContainsFunc(s.Copies, func(c api.PostgresCopy) bool {
		node, live := v.Node(c.Node)
		return live && node.LastHeartbeat.Sub(s.Created) < firstStart
	})
	hasServed := slices.ContainsFunc(s.Databases, func(db api.PostgresDatabase) bool { return s.HasDatabase(db.Name) })
	hasLoss := slices.ContainsFunc(s.Copies, func(c api.PostgresCopy) bool { return c.State == api.CopyDown })
	return isNew && !(hasServed && hasLoss)
}

// conditions returns what a server lacks, and what its last inspection has found.
func (s Server) conditions(starting bool) (out api.Conditions) {
	switch problem := s.Problem(); {
	case s.Down():
		way := postgres.WayToPrimary(s.PostgresServer, postgres.Devctl)
		out = append(out, condition(api.CodePostgresDown, s.Name, "%s", problem).WithNext("%s", way))
	case problem != "" && starting:
		c := condition(api.CodePostgresIncomplete, s.Name, "%s", problem)
		c.Severity = api.SeverityProgress
		out = append(out, c)
	case problem != "":
		out = append(out, s.incomplete(problem))
	}

	out = append(out, s.Conditions...)
	if s.LockedOut {
		const text = "a password that its members need was changed in SQL; devctl sets it again"
		out = append(out, condition(api.CodePostgresAltered, s.Name, text))
	}
	return out
}

// memoryKills names the servers of which the kernel has killed a process. Each kill breaks all their connections.
func memoryKills(s kind.State) (out api.Conditions) {
	killed := s.Killed()
	for _, server := range Key.In(s.Values).All {
		if server.Deleted {
			continue
		}
		for _, kills := range killed[server.Service()] {
			advice := "use smaller pools, or run: devctl postgres update " + server.Name + " --memory SIZE"
			out = append(out, kills.Condition(api.CodePostgresOutOfMemory, server.Name, advice, s.Time))
		}
	}
	return out
}

// condition returns one of a server, whose name starts the message.
func condition(code api.Code, server, format string, args ...any) api.Condition {
	return code.Of(server, "PostgreSQL server %s: %s", server, fmt.Sprintf(format, args...))
}

func lags(c api.PostgresCopy) bool { return !c.InSync() }
