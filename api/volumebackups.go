package api

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

// Paths for the backups of volumes.
const (
	PathVolumeJob = "/v1/volume/job" // POST a line of JSON and data → a line of JSON and data
	PathBackupKey = "/v1/backup/key" // GET → a string; PUT a string → BackupTask
)

// VolumeBackupsPort is where nodes with volumes take jobs from the controllers.
const VolumeBackupsPort = 9449

// ServiceVolumeBackups is the service of the units that listen there.
const ServiceVolumeBackups = "devctl/volume-backups"

// The labels of a service that devctl reads.
const (
	LabelBackupCommand = "devctl.backup.command" // makes its files consistent, in place of a pause
	LabelBackupTimeout = "devctl.backup.timeout" // the time limit of that command
)

// The default and the maximum of LabelBackupTimeout.
const (
	DefaultBackupTimeout = time.Hour
	MaxBackupTimeout     = 3 * time.Hour
)

// BackupTimeout returns the time limit of the service's backup command. With an error, it returns the default.
func (s Service) BackupTimeout() (time.Duration, error) {
	text, set := s.Labels[LabelBackupTimeout]
	if !set {
		return DefaultBackupTimeout, nil
	}
	limit, err := time.ParseDuration(text)
	if err != nil || limit < time.Second || limit > MaxBackupTimeout {
		return DefaultBackupTimeout, fmt.Errorf("is %.40q, must be a duration from 1s to %.0fh, such as 10m", text, MaxBackupTimeout.Hours())
	}
	return limit, nil
}

// VolumeJob sends one step of a backup or restore to a node, and returns its answer. open is as for Keys.
func (c *Client) VolumeJob(ctx context.Context, open func() (io.ReadCloser, error)) (answer io.ReadCloser, err error) {
	return c.postFile(ctx, PathVolumeJob, open)
}

// SetBackupKey gives all later backups a key that contains the current one. It returns the task of the full backup that
// this starts, or an empty one if the stack stores no backups.
func (c *Client) SetBackupKey(ctx context.Context, key string) (BackupTask, error) {
	return c.ask[BackupTask](ctx, "replace the key of the backups", http.MethodPut, PathBackupKey, key)
}

// BackupKey returns the key that encrypts new backups.
func (c *Client) BackupKey(ctx context.Context) (key string, err error) {
	return c.ask[string](ctx, "get the key of the backups", http.MethodGet, PathBackupKey, nil)
}
