// Package access keeps the users of a stack: their roles, certificates and SSH keys.
package access

import (
	"context"
	"encoding/pem"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/api/sshkeys"
	"devctl/internal/controller/nodeauth"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

// API grants, checks and revokes access.
type API struct {
	server.Backend
	Authority pki.Pair
	Nodes     *nodeauth.Registry
}

// Routes returns its part of the controllers' API.
func (h API) Routes() []kind.Route {
	return []kind.Route{
		{Method: http.MethodPost, Path: api.PathAccess, Role: api.Admin, Changes: kind.NoData, Handle: h.postAccess},
		{Method: http.MethodGet, Path: api.PathAccess, Role: api.Admin, Handle: h.getAccess},
		{Method: http.MethodDelete, Path: api.PathAccess, Role: api.Admin, Changes: kind.NoData, Handle: h.deleteAccess},
	}
}

// granted is the access of a user, as stored in etcd.
type granted struct {
	api.Access
	Certificate string `json:"certificate"`      // SHA-256 of the only valid one
	Issuer      string `json:"issuer,omitempty"` // fingerprint of the authority; older controllers do not store it
}

var userName = regexp.MustCompile(`^[a-z0-9][a-z0-9._@-]{0,39}$`)

const (
	shortestAccess = time.Minute
	longestAccess  = 365 * 24 * time.Hour
)

// Visitor checks the session of a request to the console.
func (h API) Visitor(r *http.Request) (kind.Visitor, error) {
	at := slices.IndexFunc(h.Keepers, func(k kind.Keeper) bool { return k.Visitor != nil })
	return h.Keepers[at].Visitor(r)
}

// RoleOf returns the role of the user who sends a request.
func (h API) RoleOf(r *http.Request) (api.AccessRole, error) {
	if _, visits := server.VisitorOf(r); visits {
		v, err := h.Visitor(r)
		return v.Role, err
	}
	certificate := server.CertificateOf(r)
	name := strings.TrimPrefix(certificate.Subject.CommonName, api.UserPrefix)
	all, err := h.current(r.Context())
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(all, func(p granted) bool { return p.Name == name && p.Certificate == api.HashOf(string(certificate.Raw)) })
	if i < 0 {
		return "", &api.Error{Status: http.StatusForbidden, Message: fmt.Sprintf("the access of %q was revoked or replaced", name),
			Hint: "Ask an admin of the stack for a new file from `devctl access grant`."}
	}
	return all[i].Role, nil
}

// current returns the grants that are valid now.
func (h API) current(ctx context.Context) (all []granted, err error) {
	resp, err := h.Get(ctx, discovery.AccessKey)
	if err == nil {
		err = store.Decode(resp.Kvs, &all)
	}
	if err != nil {
		return nil, h.Unavailable(ctx, err)
	}
	issuer := h.issuer()
	return slices.DeleteFunc(all, func(p granted) bool { return !time.Now().Before(p.Expires) || p.Issuer != "" && p.Issuer != issuer }), nil
}

// issuer returns the fingerprint of the authority that signs.
func (h API) issuer() string { return pki.Bundle(h.Authority.Cert).Signer().Fingerprint() }

// postAccess gives a user access, and issues the certificate for it. An older certificate of the user ends.
func (h API) postAccess(w http.ResponseWriter, r *http.Request) error {
	if _, org := server.HolderOf(r); org != server.OrgAdmin { // a user could outlast their own access
		return &api.Error{Status: http.StatusForbidden, Message: "only somebody with the stack's state can grant access"}
	}

	var req api.AccessRequest
	if err := httpbody.ReadJSON(r, &req); err != nil {
		return err
	}
	bad := func(format string, args ...any) error {
		return &api.Error{
			Status:  http.StatusBadRequest,
			Message: fmt.Sprintf(format, args...),
			Hint:    "`devctl access grant --help` has examples.",
		}
	}
	validity := time.Duration(req.Seconds) * time.Second
	switch {
	case !userName.MatchString(req.Name):
		return bad("%q is not a name for a user: use up to 40 lowercase letters, digits, and . _ @ -", req.Name)
	case nodeauth.NodeUser.MatchString(req.Name):
		return bad("%q could be a node: use another name for a user", req.Name)
	case !slices.Contains(api.AccessRoles(), req.Role):
		return bad("there is no role %q: use %v", req.Role, api.AccessRoles())
	case validity < shortestAccess || validity > longestAccess:
		return bad("access cannot last %v: use at least %v, and at most %v", validity, shortestAccess, longestAccess)
	}

	keys, err := sshKeysOf(req)
	if err != nil {
		return err
	}

	now := time.Now()
	certificate, err := h.Authority.Sign(req.CSR, pki.Profile{
		CommonName: api.UserPrefix + req.Name, Organization: server.OrgUser, Client: true, Validity: validity,
	}, now)
	if err != nil {
		return bad("%v", err)
	}
	block, _ := pem.Decode([]byte(certificate)) // Sign has just encoded it
	grant := granted{
		Access: api.Access{
			Name:    req.Name,
			Role:    req.Role,
			SSHKeys: keys,
			Created: now.UTC().Truncate(time.Second),
			Expires: now.Add(validity).UTC().Truncate(time.Second),
		},
		Certificate: api.HashOf(string(block.Bytes)),
		Issuer:      h.issuer(),
	}

	err = store.Change(r.Context(), h, discovery.AccessKey, func(all *[]granted) {
		*all = slices.DeleteFunc(*all, func(old granted) bool { return old.Name == grant.Name || !now.Before(old.Expires) })
		*all = append(*all, grant)
	})
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}

	h.Record(r, "access as %s granted to %s", grant.Role, grant.Name)
	return server.Reply(w, api.AccessResponse{Access: grant.Access, Certificate: certificate})
}

// getAccess lists who has access.
func (h API) getAccess(w http.ResponseWriter, r *http.Request) error {
	out, err := h.Users(r.Context())
	if err != nil {
		return err
	}
	slices.SortFunc(out, func(a, b api.Access) int { return strings.Compare(a.Name, b.Name) })
	return server.Reply(w, out)
}

// deleteAccess ends the access of a user or a node.
func (h API) deleteAccess(w http.ResponseWriter, r *http.Request) error {
	name := r.URL.Query().Get("name")
	if r.URL.Query().Get("renew") == "true" {
		return h.Nodes.Revoke(w, r, name)
	}
	found := false
	err := store.Change(r.Context(), h, discovery.AccessKey, func(all *[]granted) {
		before := len(*all)
		*all = slices.DeleteFunc(*all, func(p granted) bool { return p.Name == name })
		found = len(*all) < before
	})
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	if !found && (nodeauth.NodeUser.MatchString(name) || slices.ContainsFunc(h.Mains, func(m api.Peer) bool { return m.Name == name })) {
		return h.Nodes.Revoke(w, r, name)
	}
	if !found {
		return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("%q has no access", name), Hint: "`devctl access list` shows who has."}
	}
	h.Record(r, "access of %s revoked", name)
	return server.Reply(w, struct{}{})
}

// Users returns which users have access now.
func (h API) Users(ctx context.Context) ([]api.Access, error) {
	all, err := h.current(ctx)
	out := make([]api.Access, len(all))
	for i, p := range all {
		out[i] = p.Access
	}
	return out, err
}

// sshKeysOf returns the checked keys of a request for access.
func sshKeysOf(req api.AccessRequest) (string, error) {
	if req.SSHKeys == "" {
		return "", nil
	}
	if req.Role != api.Admin {
		return "", kind.Refuse(http.StatusBadRequest, "Use --role admin, or leave out --ssh-key.",
			"the role %s cannot have SSH keys, because they give root on all nodes", req.Role)
	}
	keys, err := sshkeys.Parse(req.SSHKeys)
	if err != nil {
		return "", kind.Refuse(http.StatusBadRequest, "", "the SSH keys of %s are invalid: %v", req.Name, err)
	}
	return keys, nil
}

// PublishSSHKeys stores the keys of the users who have access now, for the agents. These cannot read the list of users. Local
// nodes have no SSH server.
func (h API) PublishSSHKeys(ctx context.Context, term *store.Term, s state.State) error {
	if !s.Deployment.Facts().CoreOS {
		return nil
	}
	users, err := h.Users(ctx)
	if err != nil {
		return err
	}
	keys := sshkeys.Authorized(users)
	if keys == s.SSHKeys {
		return nil
	}
	if err := term.Write(ctx, clientv3.OpPut(discovery.SSHKeysKey, state.Encode(keys))); err != nil {
		return fmt.Errorf("store the SSH keys of users: %w", err)
	}
	return nil
}
