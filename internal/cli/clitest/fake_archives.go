package clitest

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/postgres/postgresbackups"
)

// fakeArchives is the part of a fakeCluster with the backups of PostgreSQL servers that do not run.
type fakeArchives struct {
	Ranges           []api.PostgresRange
	PostgresRestores []postgresbackups.Restore
	Unlogged         []string
}

var errNoPrimary = errors.New("it has no primary")

func (c *fakeArchives) PostgresRanges(_ context.Context, server string) ([]api.PostgresRange, error) {
	return slices.DeleteFunc(slices.Clone(c.Ranges), func(r api.PostgresRange) bool { return r.Server != server }), nil
}

func (c *fakeArchives) UnloggedTables(context.Context, string) ([]string, error) {
	return c.Unlogged, nil
}

func (c *fakeArchives) MarkPostgres(context.Context, string) (time.Time, error) {
	return time.Time{}, errNoPrimary
}

func (c *fakeArchives) PostgresBase(context.Context, string) (io.ReadCloser, error) {
	return nil, errNoPrimary
}

func (c *fakeArchives) RestorePostgres(_ context.Context, open func() (io.ReadCloser, error)) error {
	body, err := open()
	if err != nil {
		return err
	}
	defer body.Close()
	var req postgresbackups.Restore
	err = json.NewDecoder(body).Decode(&req)
	c.PostgresRestores = append(c.PostgresRestores, req)
	return err
}
