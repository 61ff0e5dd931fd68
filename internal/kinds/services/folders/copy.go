package folders

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/jsonfile"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/folders/syncthing"
	"devctl/units"
)

const (
	lookInterval = time.Second
	// muteLimit is how long Syncthing may not answer before the copy starts again. A large index takes time to open.
	muteLimit = 5 * time.Minute
	// maxText limits the texts in a report, in bytes.
	maxText = 200
)

// keeper runs Syncthing for one copy, in the copy's container.
type keeper struct {
	name     string
	disk     disk
	settings string // its file
	runDir   string
	program  string
	log      *slog.Logger

	last      api.FolderReport
	caughtUp  time.Time // when it last needed nothing
	counted   int64     // the sequence at which it has counted the conflicts
	nextCount time.Time
	mirrored  mirrored
	sightings map[string]sighting // by path
}

func keepCopy(ctx context.Context, c kind.Call) error {
	name := c.Args[0]
	k := keeper{
		name: name, disk: disk(filepath.Join(api.VolumesDir, name)), settings: units.Config(units.FolderName(name), units.FolderFile),
		runDir: units.FolderRunDir(name), program: syncthing.Program, log: c.Log,
	}
	return k.run(ctx)
}

// run keeps the copy until ctx ends or something fails.
func (k *keeper) run(ctx context.Context) error {
	renewed, err := k.disk.prepare()
	if err != nil {
		return fmt.Errorf("prepare the copy: %w", err)
	}
	if renewed {
		k.log.Warn("the files of the copy have vanished, fetching them again")
	}
	k.caughtUp = time.Now()
	s, err := k.read()
	if err == nil && s.New {
		err = os.RemoveAll(k.disk.path(api.FolderMark))
	}
	for err == nil {
		s, err = k.runWith(ctx, s)
	}
	return err
}

func (k *keeper) read() (s settings, err error) {
	if err := jsonfile.Read(k.settings, &s); err != nil {
		return s, fmt.Errorf("read the copy's settings: %w", err)
	}
	return s, nil
}

// runWith runs Syncthing until it needs other settings, and returns these. Each start includes a scan of all files.
func (k *keeper) runWith(ctx context.Context, s settings) (settings, error) {
	k.mirror()       // before the scan
	defer k.mirror() // the last parcels of a replication that ends
	p, err := syncthing.Start(ctx, k.program, syncthing.Config{
		Root: string(k.disk), Marker: top, Home: k.disk.path(api.FolderState), Socket: filepath.Join(k.runDir, "api.sock"), Listen: s.Listen, Peers: s.Peers,
	})
	if err != nil {
		return s, err
	}
	defer p.Stop()
	for answered := time.Now(); ; {
		if now, err := k.read(); err == nil { // the agent may be writing the file
			if now.Listen != s.Listen || now.Closing != s.Closing || !slices.Equal(now.Peers, s.Peers) {
				return now, k.doubt()
			}
			s = now
		}
		if k.mirrorIsDue() {
			k.mirror()
		}
		if err := k.admit(s); err != nil {
			return s, err
		}
		state, err := p.State(ctx)
		if err == nil {
			answered, err = time.Now(), k.publish(s, state)
		} else if time.Since(answered) < muteLimit {
			err = errors.Join(p.Err(), k.doubt())
		}
		if ctx.Err() != nil {
			return s, context.Cause(ctx)
		}
		if err == nil {
			err = backoff.Sleep(ctx, lookInterval)
		}
		if err != nil {
			return s, err
		}
	}
}

// admit lets containers use the copy once it is complete.
func (k *keeper) admit(s settings) error {
	if err := k.disk.noteFilled(); err != nil {
		return err
	}
	if s.Complete != "" && s.Complete == k.last.Device && !k.disk.has(api.FolderMark) {
		if err := k.disk.complete(); err != nil {
			return err
		}
		k.log.Info("the copy is complete")
	}
	if !k.disk.has(api.FolderMark) {
		return nil
	}
	return os.WriteFile(filepath.Join(k.runDir, units.FolderOpenFile), nil, 0o600)
}

// publish writes the report for the agent.
func (k *keeper) publish(s settings, state syncthing.State) error {
	if state.NeedChanges == 0 {
		k.caughtUp = time.Now()
	}
	r := api.FolderReport{
		Name: k.name, Device: state.Device, Complete: k.disk.has(api.FolderMark), Closed: s.Closing && state.Scanned, FolderContent: k.last.FolderContent,
		Lag:    api.FolderLag{Changes: state.NeedChanges, Bytes: state.NeedBytes, Seconds: int(time.Since(k.caughtUp).Seconds())},
		Synced: lists.Map(state.Synced, api.ShortDevice), Apart: lists.Map(state.Apart, api.ShortDevice),
		Error: api.Tail(cmp.Or(state.Error, k.mirrored.problem), maxText),
	}
	r.Files, r.Bytes = state.Files, state.Bytes
	if k.mirrorIsBehind() {
		r.Synced = nil
	} else if begun := time.Now(); state.Sequence != k.counted && begun.After(k.nextCount) {
		r.Conflicts, r.Conflict = k.disk.conflicts()
		r.Conflict = api.Tail(r.Conflict, maxText)
		var err error
		if k.sightings, err = k.disk.findDatabase(k.sightings); err != nil {
			return fmt.Errorf("note a database: %w", err)
		}
		k.counted, k.nextCount = state.Sequence, time.Now().Add(50*time.Since(begun)) // a large folder takes long
	}
	r.Database = api.Tail(k.disk.database(), maxText)
	return k.write(r)
}

// doubt withdraws what the report says about other copies, while Syncthing cannot confirm it.
func (k *keeper) doubt() error {
	r := k.last
	r.Synced = nil
	return k.write(r)
}

func (k *keeper) write(r api.FolderReport) error {
	if reflect.DeepEqual(r, k.last) {
		return nil
	}
	k.last = r
	return jsonfile.Write(filepath.Join(k.runDir, units.FolderReportFile), r)
}
