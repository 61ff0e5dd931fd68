package postgresservers

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// The leader only reports a line's warning after the line has had another text.
func TestMembersLine(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		states      []string
		level, text string
	}{
		"it starts":            {states: []string{api.CopyDown, api.CopyDown}},
		"a replica lacks data": {states: []string{api.CopyPrimary, api.CopySyncing}, level: kind.Warning, text: "its member on b is syncing"},
		"it is complete":       {states: []string{api.CopyPrimary, api.CopyReplica}, level: kind.Info, text: "all its members in sync"},
	} {
		var s Server
		s.Name = "shop"
		s.Replicas = 1
		s.Archive = "first"
		s.Databases = []api.PostgresDatabase{{Name: "new"}}
		s.Copies = []api.PostgresCopy{{Node: "a", State: tc.states[0]}, {Node: "b", State: tc.states[1]}}

		if line := s.membersLine(); line.Level != tc.level || !strings.Contains(line.Message, tc.text) {
			t.Errorf("%s: the line is %+v", name, line)
		}
	}
}
