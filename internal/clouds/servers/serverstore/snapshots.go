package serverstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"devctl/internal/etcd/snapshot"
)

// snapshots reads the snapshot.Dir of each server, which has those that it took or copied from the leader. It is a
// driver.BucketSnapshots.
type snapshots []folder

type findKeyByID = func(id string) (string, error)

// locate returns the snapshots on the servers that respond, the latest first, and the folders with each by its name.
func (s snapshots) locate(ctx context.Context) (all []snapshot.Info, homes map[string][]folder, err error) {
	found, failures := askAll(s, func(f folder) ([]snapshot.Info, error) {
		return parseAll(ctx, f, snapshot.InfoDir+"/*.json", snapshot.ParseInfo)
	})
	homes = map[string][]folder{}
	for n, infos := range found {
		for _, info := range infos {
			if homes[info.Name] == nil {
				all = append(all, info)
			}
			homes[info.Name] = append(homes[info.Name], s[n])
		}
	}
	if len(all) == 0 {
		return nil, nil, errors.Join(failures...)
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
	return home[0].start(ctx, printFile, snapshot.Data(info.Name), nil), nil
}

// Latest returns the newest keys next to the latest snapshot. A copy of them may be some seconds behind the leader's.
func (s snapshots) Latest(ctx context.Context, _ findKeyByID) (newest *snapshot.Latest, err error) {
	all, homes, err := s.locate(ctx)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	found, failures := askAll(homes[all[0].Name], func(f folder) ([]*snapshot.Latest, error) {
		return parseAll(ctx, f, snapshot.LatestFile, func(text []byte) (*snapshot.Latest, error) {
			keys := new(snapshot.Latest)
			return keys, json.Unmarshal(text, keys)
		})
	})
	for _, keys := range slices.Concat(found...) {
		if newest == nil || keys.Saved.After(newest.Saved) {
			newest = keys
		}
	}
	return newest, errors.Join(failures...)
}
