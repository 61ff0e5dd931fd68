package clitest

import (
	"context"
	"io"
	"net/http"

	"devctl/api"
)

// fakeImports keeps the files of imports. In its maps, the name of the Redis Cluster is empty.
type fakeImports struct {
	Holding      map[string]api.RedisUsage
	Imported     map[string][]byte
	RefuseImport error
}

func (c *fakeImports) RedisUsage(_ context.Context, server string) (api.RedisUsage, error) {
	usage, found := c.Holding[server]
	if !found {
		return usage, &api.Error{Status: http.StatusNotFound, Message: "not found"}
	}
	return usage, nil
}

func (c *fakeCluster) ImportRedis(ctx context.Context, server string, open func() (io.ReadCloser, error)) error {
	if c.Holding[server].Keys > 0 {
		c.drop = api.Drop{DropSubject: api.DropRedis.Named(server), Step: api.DropDone, Restore: true, Backup: "replaced"}
	}
	return c.OverwriteRedis(ctx, server, open)
}

func (c *fakeImports) OverwriteRedis(_ context.Context, server string, open func() (io.ReadCloser, error)) error {
	if c.RefuseImport != nil {
		return c.RefuseImport
	}
	file, err := open()
	if err != nil {
		return err
	}
	defer file.Close()

	data, err := io.ReadAll(file)
	c.Imported = map[string][]byte{server: data}
	return err
}
