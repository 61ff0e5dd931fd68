package containers

import (
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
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

func TestReferencesWithOlderNodes(t *testing.T) {
	t.Parallel()
	after := api.Deployment{Services: []api.Service{{Name: "web", Expanded: []string{"DB"}}}}
	for role, refused := range map[api.Role]bool{api.RoleMain: true, api.RoleWorker: false} {
		nodes := kind.Nodes{{Identity: api.Identity{Name: "node", Role: role}, Version: "0.5.0"}}
		if err := Kind.Admission.Supports(api.Deployment{}, after, nodes); (err != nil) != refused {
			t.Errorf("an old node of the role %s: %v", role, err)
		}
	}
}
