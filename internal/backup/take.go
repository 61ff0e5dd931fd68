package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"devctl/api"
	"devctl/internal/base/version"
)

// Store is a place for backups.
type Store interface {
	// Write stores the file of one shard, counted from 0. The backup does not exist before Finish.
	Write(ctx context.Context, name string, shard int, file io.Reader) (File, error)
	// Finish turns the written files into a backup.
	Finish(ctx context.Context, info Info) error
}

// Source is a stack's Redis Cluster, and its Redis servers.
type Source interface {
	// Slots returns the slots of every shard. It fails if a shard is missing, because a copy would be partial.
	Slots(ctx context.Context) ([]string, error)
	// Open reads the data of one shard, counted from 0.
	Open(ctx context.Context, shard int) (io.ReadCloser, error)
	Servers(ctx context.Context) ([]api.SavedServer, error)
	OpenServer(ctx context.Context, name string) (io.ReadCloser, error)
}

// ErrEmpty means that no backup was taken, because an empty one must not replace others.
var ErrEmpty = errors.New("there are no keys to back up")

// Take copies all shards and servers into a store. A broken server does not keep the others from their backup. After every shard it
// calls progress with the number of keys.
func Take(ctx context.Context, from Source, to Store, name string, progress func(keys int64) error) (Info, error) {
	begun, err := Begun(name)
	if err != nil {
		return Info{}, err
	}
	slots, err := from.Slots(ctx)
	if err != nil {
		return Info{}, err
	}
	info := Info{Format: version.BackupFormat, Name: name, Time: begun}
	for shard := range slots {
		file, err := info.write(ctx, to, func() (io.ReadCloser, error) { return from.Open(ctx, shard) })
		if err != nil {
			return Info{}, fmt.Errorf("copy shard %d: %w", shard+1, err)
		}
		info.Shards = append(info.Shards, file)
		if err := progress(info.Keys()); err != nil {
			return Info{}, err
		}
	}
	after, err := from.Slots(ctx)
	if err != nil {
		return Info{}, err
	}
	if !slices.Equal(slots, after) {
		return Info{}, errors.New("slots moved between shards during the backup, so keys may be missing")
	}
	switch err := info.addServers(ctx, from, to); {
	case err != nil:
		return Info{}, err
	case info.Keys() > 0:
		return info, to.Finish(ctx, info)
	case len(info.Missing) > 0:
		return Info{}, errors.New(info.Lacks())
	}
	return Info{}, ErrEmpty
}

func (i *Info) addServers(ctx context.Context, from Source, to Store) error {
	servers, err := from.Servers(ctx)
	for _, s := range servers {
		file, err := i.write(ctx, to, func() (io.ReadCloser, error) { return from.OpenServer(ctx, s.Name) })
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err == nil:
			i.Servers = append(i.Servers, Server{s, file})
		case i.Missing == nil:
			i.Missing = map[string]string{s.Name: err.Error()}
		default:
			i.Missing[s.Name] = err.Error()
		}
	}
	return err
}

// write stores the backup's next file.
func (i Info) write(ctx context.Context, to Store, open func() (io.ReadCloser, error)) (file File, err error) {
	data, err := open()
	if err != nil {
		return File{}, err
	}
	defer func() { err = errors.Join(err, data.Close()) }()
	return to.Write(ctx, i.Name, len(i.Shards)+len(i.Servers), data)
}

// Check reads the files of a backup's shards and compares them with its description.
func Check(info Info, open func(shard int) (io.ReadCloser, error)) error {
	for shard, want := range info.Shards {
		if err := want.Check(fmt.Sprintf("shard %d of backup %s", shard+1, info.Name), func() (io.ReadCloser, error) { return open(shard) }); err != nil {
			return err
		}
	}
	return nil
}

// Check reads a file and compares it with its description. what names it in errors.
func (f File) Check(what string, open func() (io.ReadCloser, error)) error {
	file, err := open()
	if err != nil {
		return fmt.Errorf("read %s: %w", what, err)
	}
	got, err := Copy(io.Discard, file)
	if err = errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("read %s: %w", what, err)
	}
	if got.SHA256 != f.SHA256 {
		return fmt.Errorf("%s is damaged: its SHA-256 is %s, want %s", what, got.SHA256, f.SHA256)
	}
	return nil
}
