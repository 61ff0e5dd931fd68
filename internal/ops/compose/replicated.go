package compose

import (
	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
)

// addFolder gives a service a replicated folder.
func (l *reader) addFolder(out *Service, s types.ServiceConfig, m mount, v api.Volume) {
	if folder := containers.DatabaseIn(s.Image, s.Environment, m.Target); folder != "" {
		l.report(m.key(), "has the replicated folder %s at %s, where a database keeps its files. Copying them one by one would damage it: "+
			"remove `replicated` from the volume, or use the database's own replication", m.Source, folder)
	}
	out.Folders = append(out.Folders, v)
}
