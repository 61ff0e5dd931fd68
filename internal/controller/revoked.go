package controller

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
	"devctl/internal/api/httpbody"
	"devctl/internal/etcd/discovery"
)

// revocation says which certificates of a node are no longer valid.
type revocation struct {
	Count   int    `json:"count"`             // how often all certificates of the node were revoked
	Out     bool   `json:"out,omitempty"`     // the node may not join
	Address string `json:"address,omitempty"` // of a node that may not join
	// Ended is when etcd last forgot a user of the node. The gates in front of etcd then end all connections.
	Ended time.Time `json:"ended,omitzero"`
}

// revocations are all revocations, by the node's name.
type revocations map[string]revocation

// userOf returns the node's user in etcd, which its certificates name. Each revocation changes it, so that etcd does not know the user
// of the older certificates.
func (all revocations) userOf(node string) string {
	if count := all[node].Count; count > 0 {
		return fmt.Sprintf("%s.%d", node, count)
	}
	return node
}

// nodeOf returns the node that a user of etcd belongs to.
func nodeOf(user string) string {
	node, _, _ := strings.Cut(user, ".")
	return node
}

// ends reports whether etcd must forget the user.
func (all revocations) ends(user string) bool {
	node := nodeOf(user)
	return joined.MatchString(user) && (all[node].Out || user != all.userOf(node))
}

// lockedOut returns the name of the revoked node that a new node is or replaces, or "". Elastic workers choose their names, but not
// their addresses.
func (all revocations) lockedOut(id api.Identity) string {
	for name, one := range all {
		if one.Out && (name == id.Name || one.Address == id.Address) {
			return name
		}
	}
	return ""
}

// withAliases also locks out the other names under which revoked workers have joined. One may have joined during its revocation.
func (all revocations) withAliases(joined map[string]string) revocations {
	out := maps.Clone(all)
	for name, address := range joined {
		if all.lockedOut(api.Identity{Address: address}) != "" {
			out[name] = revocation{Out: true}
		}
	}
	return out
}

// revokeNode ends all certificates of a node. Unless they are to be renewed, the node may not join again.
func (c *controller) revokeNode(w http.ResponseWriter, r *http.Request, name string) error {
	if strings.HasPrefix(name, string(api.RoleMain)) {
		return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("cannot revoke the certificates of %s: main nodes have the CA's key, and can issue others", name),
			Hint: "If somebody has this key, replace the CA with `devctl ca rotate`."}
	}
	s, err := c.read(r.Context())
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	address := cmp.Or(s.joined[name], s.revoked[name].Address)
	for _, n := range s.nodes {
		if n.Name == name {
			address = n.Address
		}
	}
	if s.deployment != nil {
		for _, n := range s.deployment.AllNodes() {
			if n.Name == name {
				address = n.Address
			}
		}
	}
	if address == "" {
		return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("there is no node %q", name), Hint: "`devctl status` shows all."}
	}
	renew := r.URL.Query().Get("renew") == "true"
	var now revocations
	var users []string // whose certificates end
	err = update(r.Context(), c.etcd, discovery.RevokedKey, func(all *revocations) error {
		if *all == nil {
			*all = revocations{}
		}
		one := (*all)[name]
		users = []string{all.userOf(name)}
		for other, at := range s.joined { // an elastic worker may have joined under several names
			if at == address && other != name {
				users = append(users, all.userOf(other))
				alias := (*all)[other]
				alias.Count++
				(*all)[other] = alias
			}
		}
		one.Count, one.Out, one.Address = one.Count+1, !renew, address
		(*all)[name], now = one, *all
		return nil
	})
	if err == nil {
		err = c.endRevoked(r.Context(), now, users)
	}
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	c.record(r, "certificates of %s revoked", name)
	httpbody.WriteJSON(w, http.StatusOK, struct{}{})
	return nil
}

// endRevoked makes etcd forget those of the users whose certificates were revoked. The leader calls it again and again, in case that an
// earlier call was interrupted.
func (c *controller) endRevoked(ctx context.Context, all revocations, users []string) error {
	ctx, cancel := context.WithTimeout(ctx, authTimeout)
	defer cancel()
	users = slices.DeleteFunc(slices.Clone(users), func(user string) bool { return !all.ends(user) })
	for _, user := range users {
		if _, err := c.etcd.UserDelete(ctx, user); err != nil && !errors.Is(err, rpctypes.ErrUserNotFound) {
			return fmt.Errorf("remove etcd user %q: %w", user, err)
		}
	}
	if len(users) == 0 {
		return nil
	}
	return update(ctx, c.etcd, discovery.RevokedKey, func(stored *revocations) error {
		for _, user := range users {
			one := (*stored)[nodeOf(user)]
			one.Ended = time.Now().UTC()
			(*stored)[nodeOf(user)] = one
		}
		return nil
	})
}
