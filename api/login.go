package api

import (
	"context"
	"net/http"
	"time"
)

// LoginPort is where the controllers serve the pages of the login to the workers' proxies.
const LoginPort = 9447

// SecretLoginClient is the stack's password at its OpenID Connect provider.
const SecretLoginClient = "login-client-secret"

// Paths of the login in the controllers' API.
const (
	PathLoginLink = "/v1/login/link"   // POST LinkRequest → Link
	PathLogout    = "/v1/login/logout" // POST LogoutRequest → LogoutResponse
)

// Auth says who may use the hosts of a service. A user must match one item of Emails, Domains or Groups.
// Without such items, all users may.
type Auth struct {
	Emails  []string `json:"emails,omitempty"`  // in lower case
	Domains []string `json:"domains,omitempty"` // of their addresses, in lower case
	Groups  []string `json:"groups,omitempty"`
	// Callers are other services with a login, whose pages may call this one in the name of their user.
	Callers []string `json:"callers,omitempty"`
}

// Limited reports whether only some of the users who can sign in may use the service.
func (a Auth) Limited() bool { return len(a.Emails)+len(a.Domains)+len(a.Groups) > 0 }

// LinkRequest is the body of POST /v1/login/link.
type LinkRequest struct {
	Name string `json:"name"`           // of a user with access
	Host string `json:"host,omitempty"` // where the link leads; "": any host that the user may use
}

// Link signs a user in, once.
type Link struct {
	URL     string    `json:"url"`
	Expires time.Time `json:"expires"`
}

// LogoutRequest is the body of POST /v1/login/logout. It has a name or All.
type LogoutRequest struct {
	Name string `json:"name,omitempty"`
	All  bool   `json:"all,omitempty"` // also replaces the key of the cookies
}

// LogoutResponse is the response of POST /v1/login/logout.
type LogoutResponse struct {
	Sessions int `json:"sessions"` // that have ended
}

// LoginLink creates a link for a user. An earlier link of this user no longer works.
func (c *Client) LoginLink(ctx context.Context, req LinkRequest) (Link, error) {
	return c.ask[Link](ctx, "create a link for "+req.Name, http.MethodPost, PathLoginLink, req)
}

// Logout ends sessions.
func (c *Client) Logout(ctx context.Context, req LogoutRequest) (LogoutResponse, error) {
	return c.ask[LogoutResponse](ctx, "sign out", http.MethodPost, PathLogout, req)
}
