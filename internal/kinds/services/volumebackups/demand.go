package volumebackups

import (
	"context"
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// demand runs the nodes' servers in a stack whose services have no volumes, for a first import or a database's volume.
type demand struct {
	Until time.Time `json:"until,omitzero"`
}

const demandKey kind.Key[demand] = api.KeyRoot + "volume-jobs"

const (
	// demandTime is how long the servers run after a job has started. It must outlast that job.
	demandTime = 24 * time.Hour
	// serverStart is how long a job waits for its server, whose node may have to load an image.
	serverStart = 2 * time.Minute
)

// AddTo implements kind.Part.
func (d demand) AddTo(f *api.StackFacts) { f.VolumeJobs = !d.Until.IsZero() }

func newKeeper(kind.Controller) kind.Keeper {
	return kind.Keeper{Key: demandKey, Wakes: true, Pass: endDemand}
}

func endDemand(ctx context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	expire := func(d *demand) {
		if d.Until.Before(s.Time) {
			*d = demand{}
		}
	}
	if until := demandKey.In(s.Values).Until; until.IsZero() || until.After(s.Time) {
		return nil, nil
	}
	return nil, demandKey.Change(ctx, l.Store, expire)
}

// awaitServer waits for the server of a node, and demands it if necessary. If it does not start, the job says why.
func (c Relay) awaitServer(ctx context.Context, node string) error {
	demanded := false
	for end := time.Now().Add(serverStart); time.Now().Before(end); {
		s, err := c.Look(ctx)
		if err != nil {
			return err
		}
		if _, live := s.Node(node); !live || s.Deployment == nil || !On(*s.Deployment) {
			return nil
		}

		server, assigned := lists.Find(s.Assignments, func(a api.Assignment) bool {
			return a.Node == node && a.Service == api.ServiceVolumeBackups
		})
		if !demanded && (!assigned || s.Stored().VolumeJobs) {
			demanded = true
			if err := demandKey.Change(ctx, c.Store, func(d *demand) { d.Until = s.Time.Add(demandTime) }); err != nil {
				return fmt.Errorf("start the server for volumes on %s: %w", node, err)
			}
		}
		if assigned && s.Done(server) {
			return nil
		}

		if err := backoff.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}
