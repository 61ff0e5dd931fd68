package nodeauth

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/planner"
)

// ensureNodeUser ensures that etcd knows the user of a node and allows it exactly what the node's role and its
// assignments need.
func (reg *Registry) ensureNodeUser(ctx context.Context, user string, role api.Role, assignments ...api.Assignment) error {
	node := state.NodeOf(user)
	return reg.ensureUser(ctx, user, roleOf(node), grants(node, role, assignments))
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

// Grant gives workers and data nodes the rights for the units that they are about to get. KeepUsers revokes old grants.
func (reg *Registry) Grant(ctx context.Context, cluster *state.State, due []planner.Operation) error {
	ctx, cancel := context.WithTimeout(ctx, authTimeout)
	defer cancel()

	coming := byNode(planner.Apply(nil, due))
	reg.promised.Lock()
	defer reg.promised.Unlock()
	reg.promised.add(coming)

	for _, node := range slices.Sorted(maps.Keys(coming)) {
		role, found := reg.workOf(node)
		if !found {
			continue
		}
		if slices.Equal(grants(node, role, coming[node]), grants(node, role, nil)) {
			continue
		}

		want := grants(node, role, slices.Concat(cluster.Assignments, coming[node]))
		if err := reg.ensureRole(ctx, roleOf(node), want); err != nil {
			return err
		}
	}
	return nil
}

// workOf returns the role for which a user's node gets units that need rights. It follows from the name, because a
// record may have a false role. Either all main nodes of a stack work, or none.
func (reg *Registry) workOf(user string) (role api.Role, found bool) {
	if name := NodeUser.FindStringSubmatch(user); name != nil {
		return api.Role(name[1]), true
	}
	return api.RoleWorker, reg.Self.Works && strings.HasPrefix(user, string(api.RoleMain)+"-")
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
func (reg *Registry) ensureUser(ctx context.Context, user, role string, want []grant) error {
	if err := reg.ensureRole(ctx, role, want); err != nil {
		return err
	}
	got, err := reg.Etcd.UserGet(ctx, user)
	switch {
	case errors.Is(err, rpctypes.ErrUserNotFound):
		// The user has no password, so only a certificate can authenticate it.
		_, err := reg.Etcd.UserAddWithOptions(ctx, user, "", &clientv3.UserAddOptions{NoPassword: true})
		if err != nil && !errors.Is(err, rpctypes.ErrUserAlreadyExist) {
			return fmt.Errorf("add etcd user %q: %w", user, err)
		}
	case err != nil:
		return fmt.Errorf("ask for etcd user %q: %w", user, err)
	case slices.Contains(got.Roles, role):
		return nil
	}
	if _, err := reg.Etcd.UserGrantRole(ctx, user, role); err != nil {
		return fmt.Errorf("grant etcd user %q role %q: %w", user, role, err)
	}
	return nil
}

// grantsOf returns what a role may do now.
func (reg *Registry) grantsOf(ctx context.Context, role string) (have []grant, err error) {
	got, err := reg.Etcd.RoleGet(ctx, role)
	if err != nil {
		return nil, fmt.Errorf("ask for etcd role %q: %w", role, err)
	}
	for _, p := range got.Perm {
		have = append(have, grant{string(p.Key), string(p.RangeEnd), p.PermType != authpb.READ})
	}
	return have, nil
}

func (reg *Registry) ensureRole(ctx context.Context, role string, want []grant) error {
	have, err := reg.grantsOf(ctx, role)
	switch {
	case errors.Is(err, rpctypes.ErrRoleNotFound):
		if _, err := reg.Etcd.RoleAdd(ctx, role); err != nil && !errors.Is(err, rpctypes.ErrRoleAlreadyExist) {
			return fmt.Errorf("add etcd role %q: %w", role, err)
		}
	case err != nil:
		return err
	case role == RootUser:
		return nil // etcd itself defines what root may do
	}

	for _, wanted := range want {
		if slices.Contains(have, wanted) {
			continue
		}
		permission := clientv3.PermissionType(clientv3.PermRead)
		if wanted.write {
			permission = clientv3.PermissionType(clientv3.PermReadWrite)
		}
		if _, err := reg.Etcd.RoleGrantPermission(ctx, role, wanted.key, wanted.end, permission); err != nil {
			return fmt.Errorf("grant etcd role %q %s: %w", role, wanted.key, err)
		}
	}

	for _, held := range have {
		if slices.ContainsFunc(want, func(g grant) bool { return g.key == held.key && g.end == held.end }) {
			continue
		}
		if _, err := reg.Etcd.RoleRevokePermission(ctx, role, held.key, held.end); err != nil {
			return fmt.Errorf("revoke %s from etcd role %q: %w", held.key, role, err)
		}
	}
	return nil
}
