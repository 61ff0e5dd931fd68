package postgresservers

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// TestYieldEndsWithItsHold lets a planner restart the primary soon, or never, as it does while a replica lags.
func TestYieldEndsWithItsHold(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		restartAfter, wantWait time.Duration
		wantYielded            bool
	}{
		"the planner restarts it": {restartAfter: time.Second, wantWait: time.Second, wantYielded: true},
		"a replica lags":          {restartAfter: time.Hour, wantWait: 5 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			begun := time.Now()
			s := Server{PostgresServer: api.PostgresServer{Name: "shop", Copies: []api.PostgresCopy{{Number: 1, State: api.CopyPrimary}}}}
			pending := func() []api.Assignment {
				if time.Since(begun) >= tt.restartAfter {
					return nil
				}
				return []api.Assignment{{Unit: postgres.UnitName(s.PostgresServer, 1)}}
			}

			var stored []byte
			m := moving{server: s}
			m.Look = func(context.Context) (kind.State, error) { return kind.State{Pending: pending}, nil }
			m.Store = func(_ context.Context, _ string, change func([]byte) ([]byte, error)) (err error) {
				stored, err = change(stored)
				return err
			}
			update := func(change func(*List)) {
				if err := Key.Update(t.Context(), m.Store, func(all *List) error { change(all); return nil }); err != nil {
					t.Fatal(err)
				}
			}
			update(func(all *List) { all.All = []Server{s} })

			err := m.yield(t.Context())

			update(func(all *List) { s = all.All[0] })
			if waited := time.Since(begun); waited != tt.wantWait || s.Yielded != tt.wantYielded || (err == nil) != tt.wantYielded {
				t.Errorf("%s: clients wait for %s, it may restart: %t, error: %v", name, waited, s.Yielded, err)
			}
		})
	}
}
