package postgresservers

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// detail is one server in the status of the stack.
type detail api.PostgresServer

func (s detail) AddTo(st *api.Status) { st.Postgres = append(st.Postgres, api.PostgresServer(s)) }

// status has a row for each server. No change of machines waits for its problems, as with the stack's own services.
func status(v kind.View) (st kind.Status) {
	for _, s := range Key.In(v.Values).All {
		st.Details = append(st.Details, detail(s.PostgresServer))
		if s.Deleted {
			continue
		}
		subject := "PostgreSQL server " + s.Name
		copies := lists.Map(s.Copies, func(c api.PostgresCopy) string { return c.State + " on " + c.Node })
		st.Rows = append(st.Rows, api.KindStatus{Name: "postgres", Text: fmt.Sprintf("%s at port %d: %s", s.Name, s.Port, strings.Join(copies, ", "))})
		if problem := s.Problem(); s.Down() {
			outage := fmt.Sprintf("%s: %s; %s", subject, problem, postgres.WayToPrimary(s.PostgresServer, postgres.Devctl))
			st.Warnings, st.Outages = append(st.Warnings, outage), append(st.Outages, outage)
		} else if problem != "" {
			st.Warnings = append(st.Warnings, fmt.Sprintf("%s: %s; see why: devctl logs %s", subject, problem, s.Service()))
		}
		for _, warning := range s.Warnings {
			st.Warnings = append(st.Warnings, subject+": "+warning)
		}
		if s.LockedOut {
			st.Warnings = append(st.Warnings, subject+": a password that its members need was changed in SQL; devctl sets it again")
		}
		primary, leads := s.Primary()
		if !leads || slices.ContainsFunc(s.Copies, lags) {
			st.Lagging = append(st.Lagging, s.Service())
		}
		if leads && !s.Yielded {
			st.Pinned = append(st.Pinned, primaryUnit(s.PostgresServer))
		}
		line := kind.Line{About: "postgres/" + s.ID, Event: api.Event{Level: kind.Warning, Message: subject + " has no primary"}}
		if leads {
			line.Event = api.Event{Level: kind.Info, Node: primary.Node, Message: subject + " has its primary on " + primary.Node}
		}
		st.Lines = append(st.Lines, line)
	}
	return st
}

func lags(c api.PostgresCopy) bool { return !c.InSync() }

// needs keeps a node while its copy is in sync and another one is not. Replacing a node whose own copy lags may be the repair.
func needs(st api.Status, node api.Identity) (bool, error) {
	return slices.ContainsFunc(st.Postgres, func(s api.PostgresServer) bool {
		own, _ := s.CopyOn(node.Name)
		return !s.Deleted && own.InSync() && slices.ContainsFunc(s.Copies, lags)
	}), nil
}
