package nodeauth

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/controller/periodic"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
)

// RootUser is the common name of the controllers' certificates. In etcd this user may do everything.
const RootUser = "root"

// authTimeout is the time limit for one change of etcd's users and roles, which takes several calls.
const authTimeout = 10 * time.Second

// Bootstrap turns on authentication in etcd, and creates the users of the main nodes. Until then every certificate
// of the stack may do everything, so the first leader does this first. Only the elected leader does it: two controllers
// at once could lock each other out halfway.
func (reg *Registry) Bootstrap(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, authTimeout)
	defer cancel()
	// Create them at the same time. Each one takes a dozen writes, and all nodes wait for them.
	users, each := errgroup.WithContext(ctx)
	users.Go(func() error { return reg.ensureUser(each, RootUser, RootUser, nil) })
	for _, m := range reg.Mains {
		users.Go(func() error { return reg.ensureMainUser(each, m.Name) })
	}
	if err := users.Wait(); err != nil {
		return err
	}
	status, err := reg.Etcd.AuthStatus(ctx)
	if err != nil {
		return fmt.Errorf("ask etcd whether authentication is on: %w", err)
	}
	if status.Enabled {
		return nil
	}
	// The stack is new, so all of its machines have yet to join. See boots.
	if _, err := reg.Etcd.Put(ctx, discovery.BootsKey, `{"joined":[]}`); err != nil {
		return fmt.Errorf("store that no machine has joined: %w", err)
	}
	if _, err := reg.Etcd.AuthEnable(ctx); err != nil {
		return fmt.Errorf("enable etcd's authentication: %w", err)
	}
	reg.Log.Info("etcd's authentication is on")
	return nil
}

const (
	usersLook = time.Minute // between two checks of etcd's users
	// Grace is how many checks in a row must not find a user's node anywhere before the user is removed: an hour.
	// Only checks that etcd's quorum answered count.
	Grace = 60
)

// Enroll ensures that etcd knows this main node. The first leader does this for all main nodes in its configuration. A
// main node that was added later is not in it.
func (reg *Registry) Enroll(ctx context.Context) error {
	retry := backoff.Backoff{Min: 200 * time.Millisecond, Max: 3 * time.Second}
	for {
		err := reg.enrollOnce(ctx)
		if err == nil {
			return nil
		}
		reg.Log.Debug("etcd has no user for this node yet, retrying", "error", err)
		if err := retry.Wait(ctx); err != nil {
			return err
		}
	}
}

func (reg *Registry) enrollOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, authTimeout)
	defer cancel()
	status, err := reg.Etcd.AuthStatus(ctx)
	if err != nil {
		return fmt.Errorf("ask etcd whether authentication is on: %w", err)
	}
	if !status.Enabled {
		return errors.New("etcd's authentication is not on yet") // the leader creates the users of all main nodes before it turns this on
	}
	return reg.ensureMainUser(ctx, reg.Self.Name)
}

// ensureMainUser ensures that etcd knows a main node. One that works keeps the rights that its units have got.
func (reg *Registry) ensureMainUser(ctx context.Context, name string) error {
	if !reg.Self.Works {
		return reg.ensureNodeUser(ctx, name, api.RoleMain)
	}
	user, err := reg.Etcd.UserGet(ctx, name)
	switch {
	case errors.Is(err, rpctypes.ErrUserNotFound):
	case err != nil:
		return fmt.Errorf("ask for etcd user %q: %w", name, err)
	case slices.Contains(user.Roles, roleOf(name)):
		return nil
	}
	return reg.ensureNodeUser(ctx, name, api.RoleWorker)
}

// KeepUsers removes the users of deleted nodes. Elastic workers always get new names. Without KeepUsers,
// etcd would keep all their users, and their certificates would stay valid.
//
// It also updates what the other users may do. A node may have joined at a controller of another version.
//
// A node that was only silent gets its user back, because an agent that etcd rejects joins again.
func (reg *Registry) KeepUsers() periodic.Job {
	absences := map[string]int{}
	check := func(ctx context.Context) error { return reg.Tidy(ctx, absences) }
	return periodic.Job{Goal: "update the etcd users of nodes", Interval: usersLook, Check: check}
}

// Tidy checks once. absences counts in how many earlier checks each user's node was gone.
func (reg *Registry) Tidy(ctx context.Context, absences map[string]int) error {
	ctx, cancel := context.WithTimeout(ctx, usersLook) // each node takes two requests
	defer cancel()

	users, err := reg.Etcd.UserList(ctx)
	if err != nil {
		return fmt.Errorf("list etcd's users: %w", err)
	}
	stop := reg.promised.collect()
	defer stop()
	cluster, err := reg.Read(ctx)
	if err != nil {
		return err
	}

	revoked := withAliases(cluster.Revoked, cluster.Joined)
	if err := reg.endRevoked(ctx, revoked, users.Users); err != nil {
		return err
	}
	users.Users = slices.DeleteFunc(users.Users, func(user string) bool { return ends(revoked, user) })

	absent := absent(cluster, users.Users)
	for _, name := range periodic.LongGone(absent, absences, func(string) int { return Grace }) {
		if err := reg.removeNodeUser(ctx, name); err != nil {
			return err
		}
		reg.Log.Info("removed the etcd user of a deleted node", "user", name)
	}

	assigned := byNode(cluster.Assignments)
	for _, name := range users.Users {
		role, found := reg.workOf(name)
		if !found || slices.Contains(absent, name) {
			continue
		}
		node := state.NodeOf(name)
		if err := reg.updateRights(ctx, name, role, assigned[node]); err != nil {
			return err
		}
	}
	return nil
}

// NodeUser matches the users of nodes that have joined. The controller must not remove any other user.
var NodeUser = regexp.MustCompile(`^(` + string(api.RoleWorker) + `|` + string(api.RoleData) + `)-[0-9a-f]+(\.[0-9]+)?$`)

// absent returns the users whose nodes neither live, nor are in the deployment, nor are still expected.
func absent(s state.State, users []string) []string {
	if s.Deployment == nil {
		return nil // before the first deployment, every node that joins is expected
	}
	live, expects := s.Records(), s.Expected()
	return slices.DeleteFunc(slices.Clone(users), func(user string) bool {
		return live[state.NodeOf(user)] != nil || expects(state.NodeOf(user)) || !NodeUser.MatchString(user)
	})
}

// removeNodeUser removes what ensureNodeUser has created. It removes the user last, so that the next check finds it if
// a step fails.
func (reg *Registry) removeNodeUser(ctx context.Context, name string) error {
	if _, err := reg.Etcd.RoleDelete(ctx, roleOf(state.NodeOf(name))); err != nil && !errors.Is(err, rpctypes.ErrRoleNotFound) {
		return fmt.Errorf("remove the etcd role of %s: %w", name, err)
	}
	if err := reg.noteAddress(ctx, state.NodeOf(name), ""); err != nil {
		return fmt.Errorf("forget the address of %s: %w", name, err)
	}
	if _, err := reg.Etcd.UserDelete(ctx, name); err != nil && !errors.Is(err, rpctypes.ErrUserNotFound) {
		return fmt.Errorf("remove etcd user %q: %w", name, err)
	}
	return nil
}
