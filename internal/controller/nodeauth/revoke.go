package nodeauth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"devctl/api"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
)

// ends reports whether etcd must forget the user.
func ends(all state.Revocations, user string) bool {
	node := state.NodeOf(user)
	return NodeUser.MatchString(user) && (all[node].Out || user != all.UserOf(node))
}

// withAliases also locks out the other names under which revoked workers have joined. One may have joined during its revocation.
func withAliases(all state.Revocations, joined map[string]string) state.Revocations {
	out := maps.Clone(all)
	for name, address := range joined {
		if all.LockedOut(api.Identity{Address: address}) != "" {
			out[name] = state.Revocation{Out: true}
		}
	}
	return out
}

// Revoke ends all certificates of a node. Unless they are to be renewed, the node may not join again.
func (reg *Registry) Revoke(w http.ResponseWriter, r *http.Request, name string) error {
	if strings.HasPrefix(name, string(api.RoleMain)) {
		return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("cannot revoke the certificates of %s: main nodes have the CA's key, and can issue others", name),
			Hint: "If somebody has this key, replace the CA with `devctl ca rotate`."}
	}

	cluster, err := reg.Read(r.Context())
	if err != nil {
		return reg.Unavailable(r.Context(), err)
	}
	address := cmp.Or(cluster.Joined[name], cluster.Revoked[name].Address)
	if node, live := cluster.Node(name); live {
		address = node.Address
	}
	if cluster.Deployment != nil {
		for _, node := range cluster.Deployment.AllNodes() {
			if node.Name == name {
				address = node.Address
			}
		}
	}
	if address == "" {
		return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("there is no node %q", name), Hint: "`devctl status` shows all."}
	}

	renew := r.URL.Query().Get("renew") == "true"
	var revoked state.Revocations
	var users []string // whose certificates end
	err = store.Change(r.Context(), reg, discovery.RevokedKey, func(all *state.Revocations) {
		if *all == nil {
			*all = state.Revocations{}
		}
		revocation := (*all)[name]
		users = []string{all.UserOf(name)}
		for other, at := range cluster.Joined { // an elastic worker may have joined under several names
			if at == address && other != name {
				users = append(users, all.UserOf(other))
				alias := (*all)[other]
				alias.Count++
				(*all)[other] = alias
			}
		}

		revocation.Count++
		revocation.Out = !renew
		revocation.Address = address
		(*all)[name] = revocation
		revoked = *all
	})
	if err == nil {
		err = reg.endRevoked(r.Context(), revoked, users)
	}
	if err != nil {
		return reg.Unavailable(r.Context(), err)
	}

	reg.Record(r, "certificates of %s revoked", name)
	return server.Reply(w, struct{}{})
}

// endRevoked makes etcd forget those of the users whose certificates were revoked. The leader calls it again and again, in case that an
// earlier call was interrupted.
func (reg *Registry) endRevoked(ctx context.Context, all state.Revocations, users []string) error {
	ctx, cancel := context.WithTimeout(ctx, authTimeout)
	defer cancel()
	users = slices.DeleteFunc(slices.Clone(users), func(user string) bool { return !ends(all, user) })
	for _, user := range users {
		if _, err := reg.Etcd.UserDelete(ctx, user); err != nil && !errors.Is(err, rpctypes.ErrUserNotFound) {
			return fmt.Errorf("remove etcd user %q: %w", user, err)
		}
	}
	if len(users) == 0 {
		return nil
	}
	return store.Change(ctx, reg, discovery.RevokedKey, func(stored *state.Revocations) {
		for _, user := range users {
			one := (*stored)[state.NodeOf(user)]
			one.Ended = time.Now().UTC()
			(*stored)[state.NodeOf(user)] = one
		}
	})
}
