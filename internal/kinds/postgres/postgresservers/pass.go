package postgresservers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/postgres"
)

// pass brings the list up to date, and stores what the copies need before they start.
func (k keeper) pass(ctx context.Context, l kind.Leader, now kind.State) ([]api.Event, error) {
	if len(Key.In(now.Values).All) == 0 && !postgreshost.On(*now.Deployment) {
		return nil, nil
	}

	d, _ := now.Sorted()
	owns := func(volume string) bool { // a copy whose disk is lost starts empty on the new one
		return slices.ContainsFunc(d.Postgres, func(s api.PostgresServer) bool { return s.Owns(volume) })
	}
	errs := []error{
		l.ForgetGoneVolumes(ctx, now, d.Deployment, owns),
		keepCertificates(ctx, l, postgreshost.Hosts(d.Deployment)),
	}

	var stored List
	clusters := map[string]postgres.Cluster{} // by ID
	err := Key.Update(ctx, l.Store, func(all *List) error {
		var kept []Server
		for _, s := range all.All {
			if gone(now, s) {
				if err := errors.Join(l.Forget(ctx, postgres.Prefix(s.PostgresServer)), l.Forget(ctx, secretKeys(s))); err != nil {
					return err
				}
				continue
			}

			cluster, err := Observe(ctx, l.Controller, now, &s)
			if err != nil {
				return err
			}
			if _, leads := s.Primary(); leads && cluster.Initialized {
				s.Founder = 0
			}
			s.Yielded = s.Yielded && k.mover.moves(s) && hasOldUnit(now, s.PostgresServer) // a hold ends with its leader
			s.Restored = s.Restored && len(s.Copies) > 1 && !replicated(s)
			kept = append(kept, s)
			clusters[s.ID] = cluster
		}

		all.All = kept
		all.arrange(d, now.Time)
		stored = *all
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("update the PostgreSQL servers: %w", err)
	}
	Key.Set(now.Values, stored)

	if len(stored.All) > 0 && now.Secrets[usedSecret] == "" {
		errs = append(errs, l.CreateSecret(ctx, usedSecret))
	}
	for _, s := range stored.All {
		if s.Deleted {
			continue
		}
		errs = append(errs, storePasswords(ctx, l, s), steer(ctx, l, now, s, clusters[s.ID]))
		if _, due := dueMove(now, s, clusters[s.ID].Leader()); due {
			k.moving.Send()
		}
		k.present.Send()
		if s.Problem() != "" {
			k.lacking.Send()
		}
		k.hurryOpening(l, now, s)
	}
	return nil, errors.Join(errs...)
}

// hurryOpening shortens the waits for a server whose new or restored data has had no clients yet. Patroni's keys do
// not wake the leader.
func (k keeper) hurryOpening(l kind.Leader, now kind.State, s Server) {
	if slices.ContainsFunc(s.Databases, func(db api.PostgresDatabase) bool { return s.HasDatabase(db.Name) }) {
		return
	}

	starts := slices.ContainsFunc(s.Copies, func(c api.PostgresCopy) bool {
		return now.Units[c.Node][postgres.UnitName(s.PostgresServer, c.Number)].Serves()
	})
	if _, leads := s.Primary(); leads && !slices.ContainsFunc(s.Copies, lags) {
		k.opening.Send()
	} else if starts && !leads {
		l.Hurry()
	}
}

// gone reports whether nothing is left of a deleted server on the nodes.
func gone(now kind.State, s Server) bool {
	runs := func(a api.Assignment) bool { return a.Service == s.Service() }
	return s.Deleted && len(postgreshost.Surplus(s.PostgresServer, now.Volumes)) == 0 && !slices.ContainsFunc(now.Assignments, runs)
}

func secretKeys(s Server) string { return api.SecretsPrefix + postgres.Secrets(s.PostgresServer) }

// storePasswords gives each password of a server its own key, so that a node can get only those that it needs.
func storePasswords(ctx context.Context, l kind.Leader, s Server) error {
	stored, err := l.List(ctx, secretKeys(s))
	for _, user := range postgres.Users(s.PostgresServer) {
		name, password := postgres.PasswordName(s.PostgresServer, user), s.admin().Password(user)
		if err == nil && string(stored[name]) != password {
			err = l.Store.Put(ctx, secretKeys(s)+name, []byte(password))
		}
	}
	if err != nil {
		return fmt.Errorf("store the passwords of PostgreSQL server %s: %w", s.Name, err)
	}
	return nil
}

// steer gives the Patronis of a server their settings. They keep the old ones while the primary is a copy that should go.
func steer(ctx context.Context, l kind.Leader, now kind.State, s Server, cluster postgres.Cluster) error {
	wanted := postgres.SettingsOf(s.PostgresServer, cluster, replicaCanCome(now, s))
	_, stays := s.Copy(cluster.Leader())
	if cluster.Leader() > 0 && !stays || reflect.DeepEqual(wanted, cluster.Settings) {
		return nil
	}
	text, _ := json.Marshal(wanted) // it is plain data
	if err := l.Store.Put(ctx, postgres.Keys(s.PostgresServer)+postgres.SettingsKey, text); err != nil {
		return fmt.Errorf("configure PostgreSQL server %s: %w", s.Name, err)
	}
	return nil
}
