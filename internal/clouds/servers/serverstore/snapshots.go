package serverstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"devctl/internal/etcd/snapshot"
)

// snapshots reads the snapshot.Dir of each server, which has those from its time as the leader. It is a
// driver.BucketSnapshots.
type snapshots []folder

type findKeyByID = func(id string) (string, error)

// locate returns the snapshots on the servers that respond, the latest first, and their folders by name.
func (s snapshots) locate(ctx context.Context) (all []snapshot.Info, homes map[string]folder, err error) {
	homes = map[string]folder{}
	var failures error
	for _, f := range s {
		found, err := parseAll(ctx, f, snapshot.InfoDir+"/*.json", snapshot.ParseInfo)
		failures = errors.Join(failures, err)
		for _, info := range found {
			all, homes[info.Name] = append(all, info), f
		}
	}
	if len(all) == 0 {
		return nil, nil, failures
	}
	snapshot.Sort(all)
	return all, homes, ctx.Err()
}

func (s snapshots) List(ctx context.Context) ([]snapshot.Info, error) {
	all, _, err := s.locate(ctx)
	return all, err
}

func (s snapshots) Open(ctx context.Context, info snapshot.Info, _ findKeyByID) (io.ReadCloser, error) {
	_, homes, err := s.locate(ctx)
	if err != nil {
		return nil, err
	}
	home, found := homes[info.Name]
	if !found {
		return nil, fmt.Errorf("snapshot %s: %w", info.Name, fs.ErrNotExist)
	}
	return home.start(ctx, printFile, snapshot.Data(info.Name), nil), nil
}

// Latest returns the keys next to the latest snapshot.
func (s snapshots) Latest(ctx context.Context, _ findKeyByID) (*snapshot.Latest, error) {
	all, homes, err := s.locate(ctx)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	found, err := parseAll(ctx, homes[all[0].Name], snapshot.LatestFile, func(text []byte) (*snapshot.Latest, error) {
		keys := new(snapshot.Latest)
		return keys, json.Unmarshal(text, keys)
	})
	if err != nil || len(found) == 0 {
		return nil, err
	}
	return found[0], nil
}
