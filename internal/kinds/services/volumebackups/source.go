package volumebackups

import (
	"context"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
)

// Source adds the volumes of services to backups.
var Source = kind.BackupSource{
	Save: saveVolumes, Download: downloadVolumes, Away: volumesAway,
	Routes: func(c kind.Controller) []kind.Route { return Relay{c}.Routes() },
	Drops:  kind.Dropper{Kind: api.DropVolume, Stop: endCommands, SaveOnly: saveOnly, Delete: deleteSaved, Moves: mover},
}

func takerOn(ctx context.Context, c kind.Controller) (Taker, error) {
	s, err := c.Look(ctx)
	if err != nil {
		return Taker{}, err
	}
	return Taker{Send: Relay{c}.Send, Target: s.Deployment.With(s.Stored()), Locations: s.Volumes}, nil
}

func saveVolumes(ctx context.Context, c kind.Controller, d *backup.Draft) error {
	t, err := takerOn(ctx, c)
	if err != nil {
		return err
	}
	return t.Add(ctx, d)
}

func downloadVolumes(ctx context.Context, c kind.BackupClient, d *backup.Draft) error {
	now := c.Assigned
	t := Taker{Send: c.VolumeJob, Target: now.Deployment.With(now.StackFacts), Locations: now.Volumes, Saved: true}
	return t.Add(ctx, d)
}

// volumesAway returns the volumes that are lost, or whose nodes cannot take jobs.
func volumesAway(s kind.State) (out []backup.Part) {
	ready := map[string]bool{}
	for _, a := range s.Assignments {
		if a.Service == api.ServiceVolumeBackups {
			ready[a.Node] = s.Done(a)
		}
	}
	var d api.Target
	if s.Deployment != nil {
		d = s.Deployment.With(s.Stored())
	}
	for name, location := range s.Volumes {
		if node, _ := api.SplitLocation(location); !ready[node] || scheduler.IsLost(d, name) {
			out = append(out, backup.VolumePart.Named(name))
		}
	}
	return out
}
