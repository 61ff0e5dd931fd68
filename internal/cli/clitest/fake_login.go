package clitest

import (
	"context"
	"net/url"
	"time"

	"devctl/api"
)

// LoginLink returns a link that shows the request.
func (c *fakeCluster) LoginLink(_ context.Context, req api.LinkRequest) (api.Link, error) {
	return api.Link{URL: (&url.URL{Scheme: "https", Host: req.Host, Path: "/" + req.Name}).String(), Expires: Time.Add(time.Hour)}, c.Refuse
}

// Logout ends one session of each user whom the request means.
func (c *fakeCluster) Logout(_ context.Context, req api.LogoutRequest) (out api.LogoutResponse, _ error) {
	for _, user := range c.users {
		if req.All || user.Name == req.Name {
			out.Sessions++
		}
	}
	return out, c.Refuse
}
