// Package volumebackups backs up and restores the volumes of services with restic. Its jobs also export, import and move them.
//
// restic writes to a repository on the volume's node. The files that it adds travel in an ordinary backup, and the node only keeps
// the index. A restore unpacks the files of several backups into one repository.
package volumebackups

import (
	"embed"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// Setting is the key of the spec for the backups of volumes. Each stack that can have volumes deploys it.
const Setting = "devctl:volumeBackups"

const (
	fullSetting = Setting + ".fullEveryDays"
	image       = "restic"
)

//go:embed restic
var sources embed.FS

// Kind runs a small server on each node that can have volumes, once the stack has one or a job needs it. The keeper of all backups has its Routes.
var Kind = kind.Kind{
	Units:  servers,
	Keeper: newKeeper,
	Spec: kind.Spec{
		Settings: []kind.Setting{
			{Key: Setting, Want: "a mapping with the key fullEveryDays", Doc: "How backups copy the volumes of your services."},
			{Key: fullSetting, Default: 7, Min: 1, Max: 90, Want: "a number of days from 1 to 90",
				Doc: "Days between two full copies. The backups in between only have the changes. Default: 7."},
		},
		Images: func(d api.Deployment) []kind.Image {
			if !On(d) {
				return nil
			}
			return []kind.Image{ // the restic of Debian 12 cannot restore sparse files
				{Name: image, Role: api.RoleWorker, Sources: sources},
				{Name: image, Role: api.RoleData, Sources: sources},
			}
		},
		Ports: ports,
	},
	Health:   kind.Health{Status: status},
	Commands: []kind.Command{{Use: "serve-volumes IMAGE ADDRESS", Help: "back up and restore volumes for the controllers (nodes with volumes)", Run: serve}},
}

// On reports whether the nodes can back up volumes.
func On(d api.Deployment) bool { return kind.Value[bool](d, Setting) }

// FullEveryDays returns the longest time between two full copies, or 0 if the stack cannot have volumes.
func FullEveryDays(d api.Deployment) int { return kind.Value[int](d, fullSetting) }

func ports(d api.Deployment) []kind.Port {
	if !On(d) {
		return nil
	}
	return nodejob.Ports(d, "volume-backups", api.VolumeBackupsPort, "the backups of volumes")
}

func servers(d api.Target, _ []api.Assignment) (out []kind.Unit) {
	if !On(d.Deployment) || !hasVolumes(d) && !d.VolumeJobs {
		return nil
	}
	for _, n := range d.VolumeNodes() {
		unit := units.VolumeBackups(d.Images.Ref(image), n.Address)
		a := api.Assignment{Node: n.Name, Unit: unit.Name, Text: unit.Text, Service: api.ServiceVolumeBackups}
		out = append(out, kind.Unit{Assignment: a, Image: d.Images.Ref(image), Reason: "backs up the node's volumes"})
	}
	return out
}

// hasVolumes reports whether services have volumes, or had them. A recovery fills them before it deploys the services.
func hasVolumes(d api.Target) bool {
	mounted := slices.ContainsFunc(d.Services, func(s api.Service) bool { return len(s.Stored()) > 0 })
	return mounted || d.Backups.Recovering != "" || len(d.ServiceVolumes()) > 0
}
