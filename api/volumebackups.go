package api

import (
	"context"
	"io"
	"net/http"
)

// Paths for the backups of volumes.
const (
	PathVolumeJob = "/v1/volume/job" // POST a line of JSON and data → a line of JSON and data
	PathBackupKey = "/v1/backup/key" // GET → a string
)

// VolumeBackupsPort is where nodes with volumes take jobs from the controllers.
const VolumeBackupsPort = 9449

// ServiceVolumeBackups is the service of the units that listen there.
const ServiceVolumeBackups = "devctl/volume-backups"

// VolumeJob sends one step of a backup or restore to a node, and returns its answer. open is as for Keys.
func (c *Client) VolumeJob(ctx context.Context, open func() (io.ReadCloser, error)) (answer io.ReadCloser, err error) {
	err = c.try(ctx, func(endpoint string) error {
		job, err := open()
		if err != nil {
			return err
		}
		defer job.Close()
		resp, err := c.stream(ctx, endpoint, http.MethodPost, PathVolumeJob, contentFile, job)
		if err == nil {
			answer = resp.Body
		}
		return err
	})
	return answer, err
}

// BackupKey returns the key that encrypts the backups of volumes.
func (c *Client) BackupKey(ctx context.Context) (key string, err error) {
	return ask[string](ctx, c, "get the key of the backups", http.MethodGet, PathBackupKey, nil)
}
