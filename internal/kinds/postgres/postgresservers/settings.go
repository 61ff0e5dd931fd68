package postgresservers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// configure changes the server's settings.
func (s *Server) configure(change api.PostgresSettings) {
	next := map[string]string{}
	maps.Copy(next, s.Settings)
	for _, name := range change.Reset {
		delete(next, name)
	}
	maps.Copy(next, change.Set)
	s.Changing = s.Changing || !maps.Equal(next, s.Settings)
	s.Settings = next
}

// checkSettings asks a server's primary about new values. A reset needs no primary, because it may be the repair.
func (k keeper) checkSettings(ctx context.Context, name string, change api.PostgresSettings) error {
	now, s, _, err := k.look(ctx, name)
	if err != nil {
		return err
	}
	if _, leads := s.Primary(); !leads && len(change.Set) > 0 {
		return refuseWithoutPrimary(s, " that could check the settings")
	}
	var refused map[string]error
	err = withPrimary(ctx, now, s, func(ctx context.Context, session postgres.Session) (err error) {
		if _, err := adopt(ctx, k.Controller, session); err != nil { // otherwise an earlier ALTER SYSTEM would win
			return err
		}
		refused, err = session.CheckSettings(ctx, change.Set)
		return err
	})
	if err != nil && len(change.Set) > 0 {
		return kind.Refuse(http.StatusConflict, fmt.Sprintf("`devctl postgres show %s` shows its state.", name),
			"PostgreSQL server %s cannot check the settings: %v", name, err)
	}
	var lines []string
	for _, setting := range slices.Sorted(maps.Keys(refused)) {
		lines = append(lines, fmt.Sprintf("cannot set %.80q: %v", setting, refused[setting]))
	}
	if len(lines) > 0 {
		return kind.Refuse(http.StatusBadRequest, "Nothing was changed.", "%s", strings.Join(lines, "\n"))
	}
	return nil
}

func withPrimary(ctx context.Context, now kind.State, s Server, use func(context.Context, postgres.Session) error) error {
	primary, leads := s.Primary()
	if !leads {
		return errors.New(s.Problem())
	}
	node, _ := now.Node(primary.Node)
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	session, err := s.admin().Connect(ctx, node.Address)
	if err != nil {
		return err
	}
	defer session.Close(ctx)
	return use(ctx, session)
}

// adopt moves what ALTER SYSTEM has set on one copy into the settings of its server. It leaves those that it refuses.
func adopt(ctx context.Context, c kind.Controller, session postgres.Session) (refused map[string]error, err error) {
	altered, err := session.Altered(ctx)
	if len(altered) == 0 {
		return nil, err
	}
	if refused, err = session.CheckSettings(ctx, altered); err != nil {
		return nil, err
	}
	err = updateServer(ctx, c.Store, session.Server, func(stored *Server) {
		for _, name := range slices.Sorted(maps.Keys(altered)) {
			if refused[name] != nil {
				continue
			}
			next := *stored
			next.configure(api.PostgresSettings{Set: map[string]string{name: altered[name]}})
			if why := postgres.CheckSize(next.PostgresServer); why != nil {
				refused[name] = why
			} else {
				*stored = next
			}
		}
	})
	for name := range altered {
		if err == nil && refused[name] == nil {
			err = session.ResetAltered(ctx, name)
		}
	}
	return refused, err
}
