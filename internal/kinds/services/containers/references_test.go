package containers

import (
	"slices"
	"testing"

	"devctl/api"
)

func TestReferencesCompleteNoPlaceholder(t *testing.T) {
	t.Parallel()
	for value, refused := range map[string]bool{
		"${DATABASE_URL}${secret:app-web-DB-1}": false,
		"$${PGHOST} {a}":                        false,
		"${${PGUSER}:redis-app}":                true,
		"${sec${PGDATABASE}:redis-app}":         true,
	} {
		variables := map[string]string{"DB": value}
		for _, s := range []api.Service{{Environment: variables}, {Process: api.Process{Texts: variables}}} {
			s.Expanded = []string{"DB"}
			if got := slices.Contains(unsafe(s), "reference"); got != refused {
				t.Errorf("%s: refused is %v", value, got)
			}
		}
	}
}
