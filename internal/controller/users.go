package controller

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"devctl/api"
	"devctl/internal/base/backoff"
)

const (
	usersLook = time.Minute // between two checks of etcd's users
	// usersGrace is how many checks in a row must not find a user's node anywhere before the user is removed: an hour.
	// Only checks that etcd's quorum answered count.
	usersGrace = 60
)

// enroll ensures that etcd knows this main node. The first leader does this for all main nodes in its configuration. A
// main node that was added later is not in it.
func (c *controller) enroll(ctx context.Context) error {
	retry := backoff.Backoff{Min: 200 * time.Millisecond, Max: 3 * time.Second}
	for {
		err := c.enrollOnce(ctx)
		if err == nil {
			return nil
		}
		c.log.Debug("etcd has no user for this node yet, retrying", "error", err)
		if err := retry.Wait(ctx); err != nil {
			return err
		}
	}
}

func (c *controller) enrollOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, authTimeout)
	defer cancel()
	status, err := c.etcd.AuthStatus(ctx)
	if err != nil {
		return fmt.Errorf("ask etcd whether authentication is on: %w", err)
	}
	if !status.Enabled {
		return errors.New("etcd's authentication is not on yet") // the leader creates the users of all main nodes before it turns this on
	}
	return c.ensureNodeUser(ctx, c.self.Name, api.RoleMain, laterRelease)
}

// keepUsers removes the users of deleted nodes until ctx ends. Elastic workers always get new names. Without keepUsers,
// etcd would keep all their users, and their certificates would stay valid.
//
// It also updates what the other users may do. A node may have joined at a controller of another version.
//
// A node that was only silent gets its user back, because an agent that etcd rejects joins again.
func (l *leader) keepUsers(ctx context.Context) error {
	absences := map[string]int{}
	for range backoff.Ticks(ctx, usersLook) {
		if err := l.keepUsersOnce(ctx, absences); err != nil && ctx.Err() == nil {
			l.log.Warn("cannot update the etcd users of nodes, retrying", "error", err)
		}
	}
	return context.Cause(ctx)
}

// keepUsersOnce checks once. absences counts in how many earlier checks each user's node was gone.
func (l *leader) keepUsersOnce(ctx context.Context, absences map[string]int) error {
	ctx, cancel := context.WithTimeout(ctx, usersLook) // each node takes two requests
	defer cancel()
	users, err := l.etcd.UserList(ctx)
	if err != nil {
		return fmt.Errorf("list etcd's users: %w", err)
	}
	s, err := l.read(ctx)
	if err != nil {
		return err
	}
	revoked := s.revoked.withAliases(s.joined)
	if err := l.endRevoked(ctx, revoked, users.Users); err != nil {
		return err
	}
	users.Users = slices.DeleteFunc(users.Users, revoked.ends)
	absent := s.absent(users.Users)
	for _, name := range longGone(absent, absences, func(string) int { return usersGrace }) {
		if err := l.removeNodeUser(ctx, name); err != nil {
			return err
		}
		l.log.Info("removed the etcd user of a deleted node", "user", name)
	}
	assigned := byNode(s.assignments)
	for _, name := range users.Users {
		role := joined.FindStringSubmatch(name)
		if role == nil || slices.Contains(absent, name) {
			continue
		}
		if err := l.ensureNodeUser(ctx, name, api.Role(role[1]), s.ageOf(nodeOf(name)), assigned[nodeOf(name)]...); err != nil {
			return err
		}
	}
	return nil
}

// joined matches the users of nodes that have joined. The controller must not remove any other user.
var joined = regexp.MustCompile(`^(` + string(api.RoleWorker) + `|` + string(api.RoleData) + `)-[0-9a-f]+(\.[0-9]+)?$`)

// absent returns the users whose nodes neither live, nor are in the deployment, nor are still expected.
func (s state) absent(users []string) []string {
	if s.deployment == nil {
		return nil // before the first deployment, every node that joins is expected
	}
	known := map[string]bool{}
	for _, n := range s.nodes {
		known[n.Name] = true
	}
	for _, n := range s.target().Nodes {
		known[n.Name] = true
	}
	return slices.DeleteFunc(slices.Clone(users), func(name string) bool { return known[nodeOf(name)] || !joined.MatchString(name) })
}

// longGone records one check. It returns what was absent in at least as many checks in a row as its grace says.
func longGone[T comparable](absent []T, absences map[T]int, grace func(T) int) []T {
	for known := range absences {
		if !slices.Contains(absent, known) {
			delete(absences, known)
		}
	}
	var gone []T
	for _, a := range absent {
		if absences[a]++; absences[a] >= grace(a) {
			gone = append(gone, a)
		}
	}
	return gone
}

// removeNodeUser removes what ensureNodeUser has created. It removes the user last, so that the next check finds it if
// a step fails.
func (c *controller) removeNodeUser(ctx context.Context, name string) error {
	if _, err := c.etcd.RoleDelete(ctx, roleOf(nodeOf(name))); err != nil && !errors.Is(err, rpctypes.ErrRoleNotFound) {
		return fmt.Errorf("remove the etcd role of %s: %w", name, err)
	}
	if err := c.noteAddress(ctx, nodeOf(name), ""); err != nil {
		return fmt.Errorf("forget the address of %s: %w", name, err)
	}
	if _, err := c.etcd.UserDelete(ctx, name); err != nil && !errors.Is(err, rpctypes.ErrUserNotFound) {
		return fmt.Errorf("remove etcd user %q: %w", name, err)
	}
	return nil
}
