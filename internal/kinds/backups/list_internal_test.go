package backups

import (
	"reflect"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

func TestListed(t *testing.T) {
	t.Parallel()
	s := state{State: kind.State{Deployment: &api.Deployment{Backups: api.BackupSpec{Keep: 3}}}}
	all := s.listed(nil)
	for _, name := range []string{"a", "b", "c", "c", "d"} { // after a failed backup, the last one is the same
		s.backups.Last = &api.Backup{Name: name}
		all = s.listed(all)
	}
	if want := []api.Backup{{Name: "d"}, {Name: "c"}, {Name: "b"}}; !reflect.DeepEqual(all, want) {
		t.Errorf("got %v, want %v", all, want)
	}
}
