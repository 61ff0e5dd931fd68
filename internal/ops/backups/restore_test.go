package backups

import (
	"context"
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/ops"
)

// hosts are controllers that only know their servers.
type hosts struct {
	ops.Controllers
	servers []api.RedisServer
}

func (h hosts) Assignments(context.Context) (api.Assigned, error) {
	return api.Assigned{Servers: h.servers}, nil
}

// TestRestoreOrder checks that a server without its old port does not take that of the next one.
func TestRestoreOrder(t *testing.T) {
	t.Parallel()
	var saved []backup.Server
	for i, name := range []string{"a", "b", "c"} {
		saved = append(saved, backup.Server{SavedServer: api.SavedServer{Name: name, Port: 30000 + i}})
	}
	s := ops.Stack{API: hosts{servers: []api.RedisServer{{Name: "new", Port: 30000}, {Name: "b", Port: 30001}}}}
	r := restoring{stack: s}
	r.From.Servers = saved
	var got []string
	for _, one := range r.serverOrder(t.Context(), []string{"a", "b", "c"}) {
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
