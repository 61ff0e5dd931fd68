package backups

import (
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
)

func TestPruneTime(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	ago := func(hours time.Duration) time.Time { return now.Add(-hours * time.Hour) }
	three := []api.Backup{{Name: backup.Name(ago(1))}, {Name: backup.Name(ago(2))}, {Name: backup.Name(ago(3))}}
	for name, c := range map[string]struct {
		change  func(*state)
		sound   []api.Backup
		keep    int
		want    time.Time
		refusal string
	}{
		"two stay":       {sound: three, keep: 2, want: ago(2)},
		"more than all":  {sound: three, keep: 9, want: ago(3)},
		"none stays":     {sound: three, refusal: "always stays"},
		"there are none": {keep: 1, refusal: "no backup"},
		"a wrong clock":  {sound: []api.Backup{{Name: backup.Name(ago(-9))}}, keep: 1, refusal: "in the future"},
		"damage":         {sound: three, keep: 1, refusal: "damaged", change: func(s *state) { s.backups.Damage = "a file is lost" }},
		"a recovery":     {sound: three, keep: 1, refusal: "a restore", change: func(s *state) { s.Deployment.Backups.Recovering = "x" }},
		"a bucket":       {sound: three, keep: 1, refusal: "not on its servers", change: func(s *state) { s.Deployment.Backups.Folder = "s3://b/f" }},
		"a local stack":  {sound: three, keep: 1, refusal: "not on its servers", change: func(s *state) { s.Deployment.Endpoint.Platform = "" }},
	} {
		var s state
		s.Time = now
		s.Deployment = &api.Deployment{}
		s.Deployment.Endpoint.Platform = api.PlatformServers
		if c.change != nil {
			c.change(&s)
		}

		got, err := s.pruneTime(c.sound, c.keep)
		if !got.Equal(c.want) || (err != nil) != (c.refusal != "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: got %s and %v, want %s and %q", name, got, err, c.want, c.refusal)
		}
	}
}
