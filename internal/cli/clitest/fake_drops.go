package clitest

import (
	"context"
	"slices"

	"devctl/api"
)

// fakeDrops is the part of a fakeCluster that saves data before it deletes it.
type fakeDrops struct {
	Dropped     []api.DropRequest
	DropProblem string // why a drop with a backup fails
	DropHangs   bool
	Reopened    bool // by a request to cancel the backup
	Imports     int  // that the controllers were told about

	drop api.Drop
}

func (c *fakeCluster) Drop(_ context.Context, req api.DropRequest) (api.Drop, error) {
	c.Dropped = append(c.Dropped, req)
	c.drop = api.Drop{DropSubject: req.DropSubject, Begun: Time, Step: api.DropClosing}

	switch {
	case req.Kind == api.DropPostgres && c.DatabaseRefusal != nil:
		return api.Drop{}, c.DatabaseRefusal
	case req.Kind == api.DropStack && c.Refuse != nil:
		return api.Drop{}, c.Refuse
	case req.NoBackup:
		c.finishDrop()
	}
	return c.drop, nil
}

func (c *fakeCluster) Drops(context.Context) ([]api.Drop, error) {
	switch {
	case c.drop.Step == "":
		return nil, nil
	case c.drop.Step != api.DropClosing, c.DropHangs:
	case c.DropProblem != "":
		c.drop.Step = api.DropFailed
		c.drop.Problem = c.DropProblem
	default:
		c.drop.Backup = "last"
		c.finishDrop()
	}
	return []api.Drop{c.drop}, nil
}

func (c *fakeCluster) finishDrop() {
	c.drop.Step = api.DropDone
	if c.drop.Kind == api.DropVolume {
		delete(c.Volumes, c.drop.Name)
	}
	c.Servers = slices.DeleteFunc(c.Servers, func(s api.RedisServerStatus) bool {
		return c.drop.DropSubject == api.DropRedis.Named(s.Name)
	})
}

func (c *fakeCluster) NoteImport(context.Context) error {
	c.Imports++
	return nil
}
