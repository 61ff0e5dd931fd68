package postgresservers

import (
	"maps"

	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// ResetRoles removes from a snapshot of etcd which copies lead, because that may have changed since.
func ResetRoles(snapshot kind.Snapshot) error {
	text, err := snapshot.Value(Key.String())
	if err != nil {
		return err
	}
	values := kind.Values{}
	if err := Key.Decode(values, text); err != nil {
		return err
	}
	roles := map[string]string{}
	for _, s := range Key.In(values).All {
		maps.Copy(roles, postgres.RestoredRoles(s.PostgresServer))
	}
	return snapshot.Replace("^("+postgres.Roles+")$", roles)
}
