package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/plan"
)

// rootUser is the common name of the controllers' certificates. In etcd this user may do everything.
const rootUser = "root"

// authTimeout is the time limit for one change of etcd's users and roles, which takes several calls.
const authTimeout = 10 * time.Second

// bootstrapAuth turns on authentication in etcd, and creates the users of the main nodes. Until then every certificate
// of the stack may do everything, so the first leader does this first. Only the elected leader does it: two controllers
// at once could lock each other out halfway.
func (l *leader) bootstrapAuth(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, authTimeout)
	defer cancel()
	// Create them at the same time. Each one takes a dozen writes, and all nodes wait for them.
	users, each := errgroup.WithContext(ctx)
	users.Go(func() error { return l.ensureUser(each, rootUser, rootUser, nil) })
	for _, m := range l.mains {
		users.Go(func() error { return l.ensureNodeUser(each, m.Name, api.RoleMain, laterRelease) })
	}
	if err := users.Wait(); err != nil {
		return err
	}
	status, err := l.etcd.AuthStatus(ctx)
	if err != nil {
		return fmt.Errorf("ask etcd whether authentication is on: %w", err)
	}
	if status.Enabled {
		return nil
	}
	// The stack is new, so all of its machines have yet to join. See boots.
	if _, err := l.etcd.Put(ctx, discovery.BootsKey, `{"joined":[]}`); err != nil {
		return fmt.Errorf("store that no machine has joined: %w", err)
	}
	if _, err := l.etcd.AuthEnable(ctx); err != nil {
		return fmt.Errorf("enable etcd's authentication: %w", err)
	}
	l.log.Info("etcd's authentication is on")
	return nil
}

// ensureNodeUser ensures that etcd knows the user of a node and allows it exactly what the node's role and its
// assignments need. Main nodes have no assignments, so the age of their agents does not matter.
func (c *controller) ensureNodeUser(ctx context.Context, user string, role api.Role, agent age, assignments ...api.Assignment) error {
	node := nodeOf(user)
	want, err := c.grantsByAge(ctx, node, role, agent, assignments)
	if err != nil {
		return err
	}
	return c.ensureUser(ctx, user, roleOf(node), want)
}

// roleOf returns the name of the etcd role of a node's user.
func roleOf(node string) string { return "node-" + node }

// grant is a permission on one key, or on all keys from key up to end.
type grant struct {
	key, end string
	write    bool
}

func prefix(p string) grant { return grant{key: p, end: clientv3.GetPrefixRangeEnd(p)} }

// grants returns what a node may do in etcd. In a prefix, the node's name ends in a slash, because data-1 must not
// match data-10.
func grants(name string, role api.Role, assignments []api.Assignment) []grant {
	out := []grant{
		{key: discovery.NodeKey(name), write: true},
		prefix(discovery.AssignmentsOf(name)),
		prefix(discovery.SSHKeysKey),
	}
	if role != api.RoleMain {
		out = append(out, prefix(discovery.SharedPrefix))
	}
	for _, r := range kinds.Rights(name, role, assignments) {
		g := grant{key: r.Key, write: r.Write}
		if r.Prefix {
			g.end = prefix(r.Key).end
		}
		if !slices.Contains(out, g) {
			out = append(out, g)
		}
	}
	return out
}

// grantSecrets gives workers and data nodes the rights for the units that they are about to get. It also lets agents of the first
// release report such units. keepUsers revokes old grants.
func (l *leader) grantSecrets(ctx context.Context, s *state, due []plan.Operation) error {
	ctx, cancel := context.WithTimeout(ctx, authTimeout)
	defer cancel()
	coming := byNode(plan.Apply(nil, due))
	for _, node := range slices.Sorted(maps.Keys(coming)) {
		name := joined.FindStringSubmatch(node) // a record may have a false role
		if name == nil {
			continue
		}
		role := api.Role(name[1])
		if s.ageOf(node) != firstRelease && slices.Equal(grants(node, role, coming[node]), grants(node, role, nil)) {
			continue
		}
		want, err := l.grantsByAge(ctx, node, role, s.ageOf(node), slices.Concat(s.assignments, coming[node]))
		if err != nil {
			return err
		}
		if err := l.ensureRole(ctx, roleOf(node), want); err != nil {
			return err
		}
	}
	return nil
}

func byNode(all []api.Assignment) map[string][]api.Assignment {
	out := map[string][]api.Assignment{}
	for _, a := range all {
		out[a.Node] = append(out[a.Node], a)
	}
	return out
}

// ensureUser ensures that the user exists and has the role, and that the role has exactly these grants. It changes only
// what is wrong, because every change makes etcd reject other requests that are in progress.
func (c *controller) ensureUser(ctx context.Context, user, role string, want []grant) error {
	if err := c.ensureRole(ctx, role, want); err != nil {
		return err
	}
	got, err := c.etcd.UserGet(ctx, user)
	switch {
	case errors.Is(err, rpctypes.ErrUserNotFound):
		// The user has no password, so only a certificate can authenticate it.
		_, err := c.etcd.UserAddWithOptions(ctx, user, "", &clientv3.UserAddOptions{NoPassword: true})
		if err != nil && !errors.Is(err, rpctypes.ErrUserAlreadyExist) {
			return fmt.Errorf("add etcd user %q: %w", user, err)
		}
	case err != nil:
		return fmt.Errorf("ask for etcd user %q: %w", user, err)
	case slices.Contains(got.Roles, role):
		return nil
	}
	if _, err := c.etcd.UserGrantRole(ctx, user, role); err != nil {
		return fmt.Errorf("grant etcd user %q role %q: %w", user, role, err)
	}
	return nil
}

// grantsOf returns what a role may do now.
func (c *controller) grantsOf(ctx context.Context, role string) (have []grant, err error) {
	got, err := c.etcd.RoleGet(ctx, role)
	if err != nil {
		return nil, fmt.Errorf("ask for etcd role %q: %w", role, err)
	}
	for _, p := range got.Perm {
		have = append(have, grant{string(p.Key), string(p.RangeEnd), p.PermType != authpb.READ})
	}
	return have, nil
}

func (c *controller) ensureRole(ctx context.Context, role string, want []grant) error {
	have, err := c.grantsOf(ctx, role)
	switch {
	case errors.Is(err, rpctypes.ErrRoleNotFound):
		if _, err := c.etcd.RoleAdd(ctx, role); err != nil && !errors.Is(err, rpctypes.ErrRoleAlreadyExist) {
			return fmt.Errorf("add etcd role %q: %w", role, err)
		}
	case err != nil:
		return err
	case role == rootUser:
		return nil // etcd itself defines what root may do
	}
	for _, g := range want {
		if slices.Contains(have, g) {
			continue
		}
		kind := clientv3.PermissionType(clientv3.PermRead)
		if g.write {
			kind = clientv3.PermissionType(clientv3.PermReadWrite)
		}
		if _, err := c.etcd.RoleGrantPermission(ctx, role, g.key, g.end, kind); err != nil {
			return fmt.Errorf("grant etcd role %q %s: %w", role, g.key, err)
		}
	}
	for _, h := range have {
		keep := slices.ContainsFunc(want, func(g grant) bool { return g.key == h.key && g.end == h.end })
		if keep {
			continue
		}
		if _, err := c.etcd.RoleRevokePermission(ctx, role, h.key, h.end); err != nil {
			return fmt.Errorf("revoke %s from etcd role %q: %w", h.key, role, err)
		}
	}
	return nil
}
