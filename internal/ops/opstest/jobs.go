package opstest

import (
	"bytes"
	"context"
	"io"

	"devctl/internal/kinds/backups/nodejob"
	"devctl/internal/kinds/services/volumebackups"
)

// Jobs does the volumes' jobs for simulated nodes. in has the data of a job, and out takes the archive of an export.
type Jobs func(ctx context.Context, job volumebackups.Job, in io.Reader, out io.Writer) error

// Send is a volumebackups.Sender.
func (do Jobs) Send(ctx context.Context, open func() (io.ReadCloser, error)) (io.ReadCloser, error) {
	body, err := open()
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var job volumebackups.Job
	in, err := nodejob.ReadLine(body, &job)
	if err != nil {
		return nil, err
	}

	answer := bytes.NewBufferString("{}\n")
	if job.Step != volumebackups.Export {
		return io.NopCloser(answer), do(ctx, job, in, io.Discard)
	}
	return io.NopCloser(answer), volumebackups.SendArchive(answer, func(out io.Writer) error { return do(ctx, job, in, out) })
}

func (c *Controllers) VolumeJob(ctx context.Context, open func() (io.ReadCloser, error)) (io.ReadCloser, error) {
	return c.Jobs.Send(ctx, open)
}
