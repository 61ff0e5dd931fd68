package backups

import (
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
)

// TestRestoreOrder checks that a server without its old port does not take that of the next one.
func TestRestoreOrder(t *testing.T) {
	t.Parallel()
	var saved []backup.Server
	for i, name := range []string{"a", "b", "c"} {
		saved = append(saved, backup.Server{Name: name, Port: 30000 + i})
	}
	existing := []api.RedisServer{{Name: "new", Port: 30000}, {Name: "b", Port: 30001}}
	var r restoring
	r.From.Servers = saved
	var got []string
	for _, one := range r.serverOrder(existing, []string{"a", "b", "c"}) {
		got = append(got, one.Name)
	}
	if !slices.Equal(got, []string{"b", "c", "a"}) {
		t.Errorf("got %q", got)
	}
}

func TestLatestIsNotFromTheFuture(t *testing.T) {
	t.Parallel()
	for ahead, refused := range map[time.Duration]bool{-time.Hour: false, time.Minute: false, 24 * time.Hour: true} {
		if err := CheckDate("backup x", time.Now().Add(ahead), "backup"); (err != nil) != refused {
			t.Errorf("%s ahead: %v", ahead, err)
		}
	}
}
