package serverstore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"slices"

	"devctl/internal/backup"
	"devctl/internal/etcd/snapshot"
)

// snapshots reads the snapshot.Dir of each server, which has those that it took or copied from the leader. It is a
// driver.BucketSnapshots.
type snapshots []folder

type findKeyByID = func(id string) (string, error)

// List returns the snapshots on the servers that respond, the latest first. Where their descriptions differ, the most
// common one counts.
func (s snapshots) List(ctx context.Context) ([]snapshot.Info, error) {
	all, _, err := s.locate(ctx)
	return all, err
}

// locate also returns the folders with each snapshot, by its name.
func (s snapshots) locate(ctx context.Context) (all []snapshot.Info, homes map[string][]folder, err error) {
	found, failures := backup.AskAll(s, func(f folder) ([]snapshot.Info, error) {
		return f.parseAll(ctx, snapshot.InfoDir+"/*.json", snapshot.ParseInfo)
	})
	homes = map[string][]folder{}
	copies := map[string][]snapshot.Info{}
	for n, infos := range found {
		for _, info := range infos {
			homes[info.Name] = append(homes[info.Name], s[n])
			copies[info.Name] = append(copies[info.Name], info)
		}
	}
	for _, infos := range copies {
		all = append(all, backup.ByVotes(infos, func(a, b snapshot.Info) bool { return a.SHA256 == b.SHA256 })[0])
	}
	if len(all) == 0 {
		return nil, nil, errors.Join(failures...)
	}
	snapshot.Sort(all)
	readable := func(name string) bool { return homes[name] != nil }
	return all, homes, cmp.Or(ctx.Err(), backup.UnreadableOnAll(failures, readable))
}

// Open takes the first intact copy.
func (s snapshots) Open(ctx context.Context, info snapshot.Info, _ findKeyByID) (file io.ReadCloser, err error) {
	err = backup.FromAny(s, func(f folder) error {
		if err := f.check(ctx, snapshot.Data(info.Name), info.SHA256); err != nil {
			return err
		}
		file = f.start(ctx, printFile, snapshot.Data(info.Name), nil)
		return nil
	})
	return file, err
}

// Latest returns the newest keys next to the latest snapshot. A copy of them may be some seconds behind the leader's.
func (s snapshots) Latest(ctx context.Context, _ findKeyByID) (*snapshot.Latest, error) {
	all, homes, err := s.locate(ctx)
	if _, err = backup.SplitUnreadable(err); err != nil || len(all) == 0 {
		return nil, err
	}
	found, failures := backup.AskAll(homes[all[0].Name], func(f folder) ([]*snapshot.Latest, error) {
		return f.parseAll(ctx, snapshot.LatestFile, func(text []byte) (*snapshot.Latest, error) {
			keys := new(snapshot.Latest)
			return keys, json.Unmarshal(text, keys)
		})
	})
	same := func(a, b *snapshot.Latest) bool { return reflect.DeepEqual(a, b) }
	variants := backup.ByVotes(slices.Concat(found...), same)
	if len(variants) == 0 {
		return nil, errors.Join(failures...)
	}
	return slices.MaxFunc(variants, func(a, b *snapshot.Latest) int { return a.Saved.Compare(b.Saved) }), ctx.Err()
}
