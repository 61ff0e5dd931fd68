package login

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/sso"
)

// request decodes the body of a request, and returns the login to which it applies.
func (k keeper) request(r *http.Request, body any) (sso.View, error) {
	if err := httpbody.ReadJSON(r, body); err != nil {
		return sso.View{}, err
	}
	v, err := k.Look(r.Context())
	if err != nil {
		return v, k.c.Unavailable(r.Context(), err)
	}
	if len(v.Guards) == 0 {
		return v, kind.Refuse(http.StatusConflict, "Add `auth: true` to the x-devctl of a service with a host, and run `devctl deploy`.", "no service of the stack needs a login")
	}
	return v, nil
}

// postLink creates a link. Only admins get one for another user.
func (k keeper) postLink(w http.ResponseWriter, r *http.Request) error {
	var req api.LinkRequest
	v, err := k.request(r, &req)
	if err != nil {
		return err
	}
	if v.Provider.Issuer != "" {
		return kind.Refuse(http.StatusConflict, "Open the host in a browser.", "the stack has no links, because users sign in at %s", v.Provider.Issuer)
	}
	users, err := k.c.Users(r.Context())
	if err != nil {
		return err
	}
	find := func(name string) (api.Access, bool) {
		return lists.Find(users, func(u api.Access) bool { return u.Name == name })
	}
	if name, isUser := strings.CutPrefix(r.TLS.VerifiedChains[0][0].Subject.CommonName, api.UserPrefix); isUser && name != req.Name {
		if sender, _ := find(name); sender.Role != api.Admin {
			return kind.Refuse(http.StatusForbidden, "Run `devctl access link "+name+"`.", "only an admin can create a link for another user")
		}
	}
	user, found := find(req.Name)
	if !found {
		return kind.Refuse(http.StatusNotFound, "`devctl access grant NAME` gives access, and `devctl access list` shows who has it.", "%.80q has no access", req.Name)
	}
	open := v.OpenTo(sso.PersonOf(user))
	if len(open) == 0 {
		return kind.Refuse(http.StatusConflict, "Add the user's address, or the role as a group, to x-devctl.auth of a service.", "no service admits %s", user.Name)
	}
	host := cmp.Or(strings.ToLower(req.Host), open[0])
	if !slices.Contains(open, host) {
		return kind.Refuse(http.StatusBadRequest, "", "%.80q is not a host with a login that admits %s: use one of %s", host, user.Name, strings.Join(open, ", "))
	}
	var link api.Link
	err = Key.Change(r.Context(), k.c.Store, func(all *sso.Sessions) { link = all.AddLink(v.Site, user, host, v.Now) })
	if err != nil {
		return k.c.Unavailable(r.Context(), err)
	}
	k.c.Record(r, "link for the login of %s created", user.Name)
	return httpbody.OK(w, link)
}

// postLogout ends the sessions and the links of one user, or of all.
func (k keeper) postLogout(w http.ResponseWriter, r *http.Request) error {
	var req api.LogoutRequest
	if _, err := k.request(r, &req); err != nil {
		return err
	}
	if req.All == (req.Name != "") {
		return kind.Refuse(http.StatusBadRequest, "", "the request must have either a name or all")
	}
	matches := func(name string) bool { return req.All || strings.EqualFold(name, req.Name) }
	var out api.LogoutResponse
	err := Key.Change(r.Context(), k.c.Store, func(all *sso.Sessions) {
		out.Sessions = len(all.End(func(one sso.Session) bool { return matches(one.Name) }))
		all.Links = slices.DeleteFunc(all.Links, func(l sso.Link) bool { return matches(l.Access.Name) })
	})
	if err == nil && req.All {
		err = setSecret(r.Context(), k.c.Store, sso.SecretKey, rand.Text())
	}
	if err != nil {
		return k.c.Unavailable(r.Context(), err)
	}
	k.c.Record(r, "sessions of %.260q ended", cmp.Or(req.Name, "all users"))
	return httpbody.OK(w, out)
}
