package backup

import (
	"context"
	"errors"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/internal/base/version"
)

// Draft is a backup that is being written.
type Draft struct {
	Info
	To   Place
	Last string // name of the latest backup there, or ""
	Key  string // for WriteEncrypted
	// Since is the time of the oldest data that the backup may build on.
	Since time.Time
	// NextNight is only set for the first backup of a night. That takes the full copies that are due before the next one.
	NextNight time.Time
	// Step reports what is saved next. Damaged reports why the backup cannot build on Last.
	Step    func(what string)
	Damaged func(why error)
	// Progress reports how many of the cluster's keys are copied. total is 0 if it is unknown.
	Progress func(keys, total int64)
}

// NewDraft starts a backup.
func NewDraft(to Place, name string) (*Draft, error) {
	begun, err := Begun(name)
	if err != nil {
		return nil, err
	}
	return &Draft{
		Name: name, Time: begun, To: to,
		Step: func(string) {}, Damaged: func(error) {}, Progress: func(int64, int64) {},
	}, nil
}

// WriteEncrypted stores the next file, for data that has no encryption of its own.
func (d *Draft) WriteEncrypted(ctx context.Context, open func() (io.ReadCloser, error)) (File, error) {
	data, err := open()
	if err != nil {
		return File{}, err
	}
	var plain File
	stored, err := d.writeFrom(ctx, func(w io.Writer) (err error) {
		plain, err = encrypt(w, data, d.Key)
		return err
	})
	stored.Keys, stored.Empty, stored.EncryptedWith = plain.Keys, plain.Empty, KeyID(d.Key)
	stored.Unchecked = plain.Unchecked
	return stored, errors.Join(err, data.Close())
}

// writeFrom stores what produce writes as the next file.
func (d *Draft) writeFrom(ctx context.Context, produce func(io.Writer) error) (File, error) {
	r, w := io.Pipe()
	var producer errgroup.Group
	producer.Go(func() error {
		err := produce(w)
		w.CloseWithError(err)
		return err
	})
	stored, err := d.Write(ctx, d.To, func() (io.ReadCloser, error) { return r, nil })
	if failed := producer.Wait(); err == nil {
		err = failed
	}
	return stored, err
}

// Finish turns the draft into a backup.
func (d *Draft) Finish(ctx context.Context) error {
	d.Format = version.BackupFormat
	return d.To.Finish(ctx, d.Info)
}
