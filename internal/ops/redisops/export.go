package redisops

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/backup/rdb"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
)

// Export writes the data of a target as one file for Redis 7.0, which Valkey and later versions load too. It calls
// progress with a description of the keys so far.
func Export(ctx context.Context, s ops.Stack, from Target, to io.Writer, progress func(string)) (Result, error) {
	x := &exporting{writer: rdb.NewWriter(to), libraries: map[string]string{}, progress: progress}
	var err error
	if from == "" {
		err = x.addCluster(ctx, s)
	} else {
		err = x.add(s.API.ServerData(ctx, string(from)))
	}

	if err == nil { // otherwise the file stays without its end, and no reader takes it for complete
		err = x.writer.Close()
	}
	return x.Result, err
}

// exporting joins files.
type exporting struct {
	Result
	writer    *rdb.Writer
	libraries map[string]string // the payloads so far, by name
	progress  func(string)
	shown     time.Time
}

func (x *exporting) addCluster(ctx context.Context, s ops.Stack) error {
	before, err := slotsOfShards(ctx, s)
	if err != nil {
		return err
	}
	for shard := range before {
		if err := x.add(s.API.Shard(ctx, shard)); err != nil {
			return fmt.Errorf("shard %d: %w", shard+1, err)
		}
	}

	after, err := slotsOfShards(ctx, s)
	if err == nil && !slices.Equal(before, after) {
		return ops.WithNext(errors.New("slots moved between shards meanwhile"), "run the export again")
	}
	return err
}

func slotsOfShards(ctx context.Context, s ops.Stack) ([]string, error) {
	st, err := s.API.Status(ctx)
	if err != nil {
		return nil, err
	}

	switch r := st.Redis; {
	case st.Endpoint.Port == 0:
		return nil, ops.WithNext(errors.New("the stack has no Redis Cluster"), "%s shows its Redis servers", "redis list")
	case r.State != "ok" || r.Resharding != nil:
		return nil, ops.WithNext(errors.New("it lacks a shard, or is moving slots"), "%s shows its state", "status")
	}
	return lists.Map(st.Redis.Shards, func(shard api.ShardStatus) string { return shard.Slots }), nil
}

// add copies the entries of a download, which may have failed to start.
func (x *exporting) add(file io.ReadCloser, err error) error {
	if err != nil {
		return err
	}
	defer file.Close()

	for entries := rdb.NewReader(file); ; {
		e, err := entries.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case e.Key != nil:
			x.Keys++
		case !x.isNewLibrary(e):
			continue
		}

		if err := x.writer.Write(e); err != nil {
			return fmt.Errorf("write the file: %w", err)
		}
		if time.Since(x.shown) > progressEvery {
			x.shown = time.Now()
			x.progress(keysOf(int64(x.Keys), 0))
		}
	}
}

// isNewLibrary records a library. Each shard has its own copy, and a file may only have one.
func (x *exporting) isNewLibrary(e rdb.Entry) bool {
	name := rdb.LibraryName(e.Payload)
	earlier, found := x.libraries[name]
	if !found {
		x.libraries[name] = string(e.Payload)
		x.Libraries++
		return true
	}

	note := fmt.Sprintf("The shards have different versions of the library %s. The file has that of the first one.", name)
	if earlier != string(e.Payload) && !slices.Contains(x.Notes, note) {
		x.Notes = append(x.Notes, note)
	}
	return false
}
