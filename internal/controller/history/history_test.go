package history

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

func TestChangesBetween(t *testing.T) {
	t.Parallel()
	origin := &api.Origin{Image: &api.Pin{Name: "postgres:17"}}
	before := []api.Service{{Name: "db", Image: "a", Origin: origin, Instances: 1}, {Name: "old"}, {Name: "same"}}
	after := []api.Service{
		{Name: "db", Image: "b", Origin: origin, Instances: 2, Environment: map[string]string{"EMPTY": ""}},
		{Name: "new", Image: "new:1"}, {Name: "same", Control: api.Control{Restarted: "1"}},
	}
	want := []api.ServiceChange{
		{
			Service: "db", Action: "changes", Variables: []string{"EMPTY"},
			Details: []string{"environment: EMPTY", "image: another version of postgres:17", "instances: 1 → 2"},
		},
		{Service: "new", Action: "adds", Details: []string{"image: new:1"}},
		{Service: "old", Action: "removes"},
	}
	if diff := cmp.Diff(want, changesBetween(before, after)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
