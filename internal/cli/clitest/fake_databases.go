package clitest

import (
	"context"
	"net/http"

	"devctl/api"
)

// fakeDatabases is the part of a fakeCluster with at most one PostgreSQL server.
type fakeDatabases struct {
	Database         api.PostgresAccess // it has no name if there is none
	DatabaseRefusal  error              // of all changes
	DatabaseRequests []api.PostgresRequest
	Promotion        api.PostgresPromotion
	Promoted         []api.SwitchoverRequest
}

func (c *fakeDatabases) Postgres(_ context.Context, name string) (api.PostgresAccess, error) {
	if server, _ := api.SplitPostgres(name); server != c.Database.Name {
		return api.PostgresAccess{}, &api.Error{Status: http.StatusNotFound, Message: "there is no PostgreSQL server " + server}
	}
	return c.Database, nil
}

func (c *fakeDatabases) CreatePostgres(_ context.Context, req api.PostgresRequest) (api.PostgresAccess, error) {
	c.DatabaseRequests = append(c.DatabaseRequests, req)
	return c.Database, c.DatabaseRefusal
}

func (c *fakeDatabases) UpdatePostgres(ctx context.Context, req api.PostgresRequest) (api.PostgresAccess, error) {
	return c.CreatePostgres(ctx, req)
}

func (c *fakeDatabases) RotatePostgres(ctx context.Context, name string) (api.PostgresAccess, error) {
	return c.Postgres(ctx, name)
}

func (c *fakeDatabases) Switchover(context.Context, api.SwitchoverRequest) error {
	return c.DatabaseRefusal
}

func (c *fakeDatabases) PlanPromotion(context.Context, string) (api.PostgresPromotion, error) {
	return c.Promotion, c.DatabaseRefusal
}

func (c *fakeDatabases) Promote(_ context.Context, req api.SwitchoverRequest) error {
	c.Promoted = append(c.Promoted, req)
	return c.DatabaseRefusal
}
