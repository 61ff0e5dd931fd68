package localcloud

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"devctl/api"
	"devctl/internal/base/backoff"
)

const (
	sparesPoll    = 500 * time.Millisecond // between two reads of api.SparesFile
	maxSparesFile = 64 << 10
)

// withSpares returns the group with the spares that should run among its Nodes. A spare that on does not name stays as it is. on
// comes from the main nodes, so it can only choose among the group's own spares.
func (g Group) withSpares(on map[string]bool, have []Node) Group {
	existing, _ := perNode(have)
	g.Nodes = slices.Clone(g.Nodes)
	for _, spare := range g.Spares {
		_, exists := existing[spare.Name]
		if wanted, known := on[spare.Name]; wanted || !known && exists {
			g.Nodes = append(g.Nodes, spare)
		}
	}
	return g
}

// decodeSpares reads api.SparesFile. An invalid file says nothing.
func decodeSpares(r io.Reader) (on map[string]bool) {
	if json.NewDecoder(io.LimitReader(r, maxSparesFile)).Decode(&on) != nil {
		return nil
	}
	return on
}

// readSpares reads api.SparesFile in the supervisor. A main node could have replaced it with a link or a pipe.
func readSpares(dir string) map[string]bool {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil
	}
	defer func() { _ = root.Close() }()
	if info, err := root.Stat(api.SparesFile); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	file, err := root.OpenFile(api.SparesFile, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	defer file.Close()
	_ = file.SetReadDeadline(time.Now().Add(sparesPoll)) // in case it is a pipe by now
	return decodeSpares(file)
}

// wantedSpares returns the spares that devctl must create if they are missing: the supervisor cannot, while devctl works. It leaves
// their removal to the supervisor, because the controllers may decide otherwise during a long update.
func wantedSpares(ctx context.Context, g Group) (on map[string]bool, err error) {
	if len(g.Spares) == 0 {
		return nil, nil
	}
	err = readVolume(ctx, g.Stack, snapshotMount(g.Stack, true), api.SparesFile, func(_ string, r io.Reader) error {
		on = decodeSpares(r)
		return nil
	})
	if errors.Is(err, errNotInVolume) {
		return nil, nil
	}
	maps.DeleteFunc(on, func(_ string, wanted bool) bool { return !wanted })
	return on, err
}

// watchSpares wakes the keeper when the controllers want other spares, until ctx ends.
func (k *keeper) watchSpares(ctx context.Context) error {
	if _, err := os.Stat(api.SnapshotsDir); errors.Is(err, os.ErrNotExist) {
		return nil // the stack has no spares
	}
	var last map[string]bool
	for backoff.Sleep(ctx, sparesPoll) == nil {
		if on := readSpares(api.SnapshotsDir); !maps.Equal(on, last) {
			last = on
			k.look.Send()
		}
	}
	return nil
}

// removeSpares removes the machines of the spares that are not among g.Nodes. The disks with their volumes stay.
func (k *keeper) removeSpares(ctx context.Context, g Group, have []Node) error {
	for _, n := range have {
		named := func(id api.Identity) bool { return id.Name == n.Name }
		if n.Paused || !slices.ContainsFunc(g.Spares, named) || slices.ContainsFunc(g.Nodes, named) {
			continue
		}
		k.log.Info("removing a spare node", "node", n.Name)
		if err := k.cloud.retire(ctx, api.Identity{Name: n.Name, Role: g.Role}, n.ID); err != nil {
			return err
		}
	}
	return nil
}
