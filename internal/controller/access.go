package controller

import (
	"context"
	"encoding/pem"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/backoff"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/web/login"
	"devctl/internal/pki"
)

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
	// accessCheck is how often a controller checks that a user still has access while a request lasts.
	accessCheck = 5 * time.Second
)

// accessOf returns the role of the user who sends a request.
func (c *controller) accessOf(r *http.Request) (api.AccessRole, error) {
	if _, visits := visitorOf(r); visits {
		_, role, err := login.ConsoleUser(r.Context(), c.forKeepers(), r)
		return role, err
	}
	certificate := certificateOf(r)
	name := strings.TrimPrefix(certificate.Subject.CommonName, api.UserPrefix)
	all, err := c.granted(r.Context())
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

// roleOf returns the role of a client that dispatch has admitted to a route for users.
func (c *controller) roleOf(r *http.Request) (api.AccessRole, error) {
	if _, org := holderOf(r); org == orgAdmin {
		return api.Admin, nil
	}
	return c.accessOf(r)
}

// granted returns which users have access now.
func (c *controller) granted(ctx context.Context) (all []granted, err error) {
	limited, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	resp, err := c.etcd.Get(limited, discovery.AccessKey)
	if err == nil {
		err = decodeOne(resp.Kvs, &all)
	}
	if err != nil {
		return nil, c.unavailable(ctx, err)
	}
	issuer := c.issuer()
	return slices.DeleteFunc(all, func(p granted) bool { return !time.Now().Before(p.Expires) || p.Issuer != "" && p.Issuer != issuer }), nil
}

// issuer returns the fingerprint of the authority that signs.
func (c *controller) issuer() string { return pki.Bundle(c.authority.Cert).Signer().Fingerprint() }

// whileAllowed returns the request with a context that ends when the user no longer has access.
func (c *controller) whileAllowed(r *http.Request) (*http.Request, context.CancelFunc) {
	ctx, cancel := context.WithCancel(r.Context())
	go func() {
		for range backoff.Ticks(ctx, accessCheck) {
			if _, err := c.accessOf(r); err != nil {
				cancel()
				return
			}
		}
	}()
	return r.WithContext(ctx), cancel
}

// postAccess gives a user access, and issues the certificate for it. An older certificate of the user ends.
func (c *controller) postAccess(w http.ResponseWriter, r *http.Request) error {
	if _, org := holderOf(r); org != orgAdmin { // a user could outlast their own access
		return &api.Error{Status: http.StatusForbidden, Message: "only somebody with the stack's state can grant access"}
	}
	var req api.AccessRequest
	if err := httpbody.ReadJSON(r, &req); err != nil {
		return err
	}
	bad := func(format string, args ...any) error {
		return &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf(format, args...), Hint: "`devctl access grant --help` has examples."}
	}
	validity := time.Duration(req.Seconds) * time.Second
	switch {
	case !userName.MatchString(req.Name):
		return bad("%q is not a name for a user: use up to 40 lowercase letters, digits, and . _ @ -", req.Name)
	case joined.MatchString(req.Name):
		return bad("%q could be a node: use another name for a user", req.Name)
	case !slices.Contains(api.AccessRoles(), req.Role):
		return bad("there is no role %q: use %v", req.Role, api.AccessRoles())
	case validity < shortestAccess || validity > longestAccess:
		return bad("access cannot last %v: use at least %v, and at most %v", validity, shortestAccess, longestAccess)
	}
	keys, err := c.sshKeysOf(r.Context(), req)
	if err != nil {
		return err
	}
	now := time.Now()
	certificate, err := c.authority.Sign(req.CSR, pki.Profile{
		CommonName: api.UserPrefix + req.Name, Organization: orgUser, Client: true, Validity: validity,
	}, now)
	if err != nil {
		return bad("%v", err)
	}
	block, _ := pem.Decode([]byte(certificate)) // Sign has just encoded it
	p := granted{
		Access:      api.Access{Name: req.Name, Role: req.Role, SSHKeys: keys, Created: now.UTC().Truncate(time.Second), Expires: now.Add(validity).UTC().Truncate(time.Second)},
		Certificate: api.HashOf(string(block.Bytes)), Issuer: c.issuer(),
	}
	err = update(r.Context(), c.etcd, discovery.AccessKey, func(all *[]granted) error {
		*all = append(slices.DeleteFunc(*all, func(old granted) bool { return old.Name == p.Name || !now.Before(old.Expires) }), p)
		return nil
	})
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	c.record(r, "access as %s granted to %s", p.Role, p.Name)
	httpbody.WriteJSON(w, http.StatusOK, api.AccessResponse{Access: p.Access, Certificate: certificate})
	return nil
}

// getAccess lists who has access.
func (c *controller) getAccess(w http.ResponseWriter, r *http.Request) error {
	all, err := c.granted(r.Context())
	if err != nil {
		return err
	}
	out := []api.Access{}
	for _, p := range all {
		out = append(out, p.Access)
	}
	slices.SortFunc(out, func(a, b api.Access) int { return strings.Compare(a.Name, b.Name) })
	httpbody.WriteJSON(w, http.StatusOK, out)
	return nil
}

// deleteAccess ends the access of a user or a node.
func (c *controller) deleteAccess(w http.ResponseWriter, r *http.Request) error {
	name := r.URL.Query().Get("name")
	if r.URL.Query().Get("renew") == "true" {
		return c.revokeNode(w, r, name)
	}
	found := false
	err := update(r.Context(), c.etcd, discovery.AccessKey, func(all *[]granted) error {
		before := len(*all)
		*all = slices.DeleteFunc(*all, func(p granted) bool { return p.Name == name })
		found = len(*all) < before
		return nil
	})
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	if !found && (joined.MatchString(name) || slices.ContainsFunc(c.mains, func(m api.Peer) bool { return m.Name == name })) {
		return c.revokeNode(w, r, name)
	}
	if !found {
		return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("%q has no access", name), Hint: "`devctl access list` shows who has."}
	}
	c.record(r, "access of %s revoked", name)
	httpbody.WriteJSON(w, http.StatusOK, struct{}{})
	return nil
}
