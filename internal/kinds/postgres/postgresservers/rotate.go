package postgresservers

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// rotating is the Archive of a database until its user has the new password. Its services only change after that.
const rotating = "rotating"

// rotate gives the user of a database a new password. The answer comes before the server has it.
func (k keeper) rotate(w http.ResponseWriter, r *http.Request) error {
	name := r.URL.Query().Get("name")
	server, database := api.SplitPostgres(name)
	hint := fmt.Sprintf("`devctl postgres show %s` shows its state and its databases.", server)
	err := change(r.Context(), k.Controller, func(_ kind.State, all *List) error {
		s, err := all.Find(server)
		if err != nil {
			return err
		}
		at := slices.IndexFunc(s.Databases, func(db api.PostgresDatabase) bool { return db.Name == database })
		if at < 0 {
			return kind.Refuse(http.StatusNotFound, hint, "PostgreSQL server %s has no database %.80q", server, database)
		}
		if _, leads := s.Primary(); !leads {
			return refuseWithoutPrimary(*s, "")
		}
		s.Databases[at].PasswordID = strings.ToLower(rand.Text()[:8])
		s.Databases[at].Archive = rotating
		s.Conditions = nil // the next inspection finds those that remain
		return nil
	})
	if err != nil {
		return err
	}
	k.Record(r, "password of PostgreSQL database %s replaced", name)
	return k.describe(w, r, name)
}
