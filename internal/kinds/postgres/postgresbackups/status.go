package postgresbackups

import (
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/postgres/postgresservers"
)

// key ends with the leader's election. The next leader reads the state from the place for backups.
const key kind.Key[states] = api.KeyRoot + "postgres-backups"

type states []api.PostgresBackups

// AddTo implements kind.Part.
func (all states) AddTo(st *api.Status) { st.PostgresBackups = all }

// running returns the servers that should run.
func running(s kind.State) []postgresservers.Server {
	if s.Deployment == nil || !postgreshost.On(*s.Deployment) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(postgresservers.Key.In(s.Values).All), func(one postgresservers.Server) bool { return one.Deleted })
}

// find returns one of them.
func find(s kind.State, name string) (_ postgresservers.Server, found bool) {
	return lists.Find(running(s), func(one postgresservers.Server) bool { return one.Name == name })
}

func stateOf(s kind.State, server string) api.PostgresBackups {
	return api.Status{PostgresBackups: key.In(s.Values)}.BackupsOfPostgres(server)
}

// lateAfter is the age from which the end of an archive is late. An idle server adds to it after markAfter.
const lateAfter = 2 * markAfter

func conditions(s kind.State) (out api.Conditions) {
	for _, one := range running(s) {
		b := stateOf(s, one.Name)
		r, started := b.Latest()
		switch age := s.Time.Sub(r.Until); {
		case one.Archive == api.NoArchive:
			c := api.CodePostgresRestoring.Of(one.Name, "PostgreSQL server %s waits for its data", one.Name)
			out = append(out, c.WithNext("if the restore was interrupted, run it again, or `devctl postgres delete %s`", one.Name))
		case b.Problem != "":
			out = append(out, api.CodePostgresBackupsBehind.Of(one.Name, "the backups of PostgreSQL server %s fail: %s", one.Name, b.Problem))
		case started && age > lateAfter:
			c := api.CodePostgresBackupsBehind.Of(one.Name, "the backups of PostgreSQL server %s end %s ago", one.Name, age.Round(time.Minute))
			out = append(out, c.WithNext("`devctl logs %s` may show why", one.Service()))
		}
	}
	return out
}
