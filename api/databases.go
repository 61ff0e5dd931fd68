package api

import (
	"context"
	"net/http"
	"time"
)

// PathAllow takes an AllowRequest with POST.
const PathAllow = "/v1/allow"

// DatabaseChange is a change of a service with a database's files that the stack only makes if a user allows it.
type DatabaseChange string

// The changes that can be allowed.
const (
	NewPassword  DatabaseChange = "new-password" // the user has changed it in the database
	NewHostname  DatabaseChange = "new-hostname"
	OlderImage   DatabaseChange = "older-image"   // it can use the files, for example after a restore
	NoBackup     DatabaseChange = "no-backup"     // a new image starts without one
	NewMajor     DatabaseChange = "new-major"     // the image converts the files of another major version of PostgreSQL
	NewDirectory DatabaseChange = "new-directory" // the user has moved the files, or does not need them
	FirstStart   DatabaseChange = "first-start"   // the volume is complete, although its first start has not finished
)

// DatabaseChanges returns all of them.
func DatabaseChanges() []DatabaseChange {
	return []DatabaseChange{NewPassword, NewHostname, OlderImage, NoBackup, NewMajor, NewDirectory, FirstStart}
}

// AllowRequest is the body of POST /v1/allow. It holds until the service next gets a new instance.
type AllowRequest struct {
	Service string         `json:"service"`
	Change  DatabaseChange `json:"change"`
}

// Allow lets the next deployment make a change of a database that the controllers would refuse.
func (c *Client) Allow(ctx context.Context, req AllowRequest) error {
	return wrap("allow the change", c.call(ctx, http.MethodPost, PathAllow, req, &struct{}{}))
}

// DatabaseImage is what an image says about the database in it.
type DatabaseImage struct {
	Major     string `json:"major,omitempty"`     // its PG_MAJOR
	Directory string `json:"directory,omitempty"` // its PGDATA
	// OtherCommand means that its own command does not name the server. It may be a wrapper, or only take dumps.
	OtherCommand bool `json:"otherCommand,omitempty"`
}

// Setup tells a node how to see that a database still runs its init scripts.
type Setup struct {
	Volumes []string `json:"volumes"` // with the database's files
	Servers []string `json:"servers"` // the names of its programs
}

// SetupStatus is what a node sees of an instance with a Setup. The controllers decide what follows from it.
type SetupStatus struct {
	// Busy means that its container has not taken clients yet.
	Busy bool `json:"busy,omitempty"`
	// Started is when its container has started. It is zero while the volumes have no files.
	Started time.Time `json:"started,omitzero"`
	// Crash says how its last container has ended by itself, if the volumes have files.
	Crash string `json:"crash,omitempty"`
}

// StopKill says that an instance was killed, because it had not stopped in time.
type StopKill struct {
	Service string    `json:"service"`
	Time    time.Time `json:"time"`
}
