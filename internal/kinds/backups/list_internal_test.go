package backups

import (
	"reflect"
	"testing"
	"time"

	"devctl/api"
)

func TestListed(t *testing.T) {
	t.Parallel()
	s := state{Deployment: &api.Deployment{Backups: api.BackupSpec{Keep: 3}}}
	all := s.listed(nil)
	for _, name := range []string{"a", "b", "c", "c", "d"} { // after a failed backup, the last one is the same
		s.backups.Last = &api.Backup{Name: name}
		all = s.listed(all)
	}
	if want := []api.Backup{{Name: "d"}, {Name: "c"}, {Name: "b"}}; !reflect.DeepEqual(all, want) {
		t.Errorf("got %v, want %v", all, want)
	}
}

func TestListedInABucket(t *testing.T) {
	t.Parallel()
	s := state{Deployment: &api.Deployment{Backups: api.BackupSpec{Folder: "s3://kept/prod"}}}
	now := time.Date(2027, 1, 3, 3, 0, 0, 0, time.UTC)
	recent, expired := api.Backup{Name: "b", Time: now.AddDate(0, 0, -27)}, api.Backup{Name: "a", Time: now.AddDate(0, 0, -29)}
	s.backups.Last = &api.Backup{Name: "c", Time: now}
	if got, want := s.listed([]api.Backup{recent, expired}), []api.Backup{*s.backups.Last, recent}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
