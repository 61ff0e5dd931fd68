package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Store is a place for backups.
type Store interface {
	// Write stores the file of one shard, counted from 0. The backup does not exist before Finish.
	Write(ctx context.Context, name string, shard int, file io.Reader) (File, error)
	// Finish turns the written files into a backup.
	Finish(ctx context.Context, info Info) error
}

// Source is a Redis Cluster.
type Source interface {
	// Slots returns the slots of every shard. It fails if a shard is missing, because a copy would be partial.
	Slots(ctx context.Context) ([]string, error)
	// Open reads the data of one shard, counted from 0.
	Open(ctx context.Context, shard int) (io.ReadCloser, error)
}

// Take copies all shards of a cluster into a store. It fails if there are no keys, because an empty backup must not
// replace others. After every shard it calls progress with the number of keys.
func Take(ctx context.Context, from Source, to Store, name string, progress func(keys int64) error) (Info, error) {
	begun, err := Begun(name)
	if err != nil {
		return Info{}, err
	}
	slots, err := from.Slots(ctx)
	if err != nil {
		return Info{}, err
	}
	info := Info{Name: name, Time: begun}
	for shard := range slots {
		file, err := copyShard(ctx, from, to, name, shard)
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
	if info.Keys() == 0 {
		return Info{}, errors.New("there are no keys to back up")
	}
	return info, to.Finish(ctx, info)
}

func copyShard(ctx context.Context, from Source, to Store, name string, shard int) (file File, err error) {
	data, err := from.Open(ctx, shard)
	if err != nil {
		return File{}, err
	}
	defer func() { err = errors.Join(err, data.Close()) }()
	return to.Write(ctx, name, shard, data)
}

// Check reads the files of a backup and compares them with its description.
func Check(info Info, open func(shard int) (io.ReadCloser, error)) error {
	for shard, want := range info.Shards {
		file, err := open(shard)
		if err != nil {
			return fmt.Errorf("read backup %s: %w", info.Name, err)
		}
		got, err := Copy(io.Discard, file)
		if err = errors.Join(err, file.Close()); err != nil {
			return fmt.Errorf("read shard %d of backup %s: %w", shard+1, info.Name, err)
		}
		if got.SHA256 != want.SHA256 {
			return fmt.Errorf("shard %d of backup %s is damaged: its SHA-256 is %s, want %s", shard+1, info.Name, got.SHA256, want.SHA256)
		}
	}
	return nil
}
