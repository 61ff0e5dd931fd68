package kinds

import (
	"devctl/api"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/services/volumebackups"
)

// DatabaseServer is a service from a Compose file that runs a well-known database on one of its volumes.
type DatabaseServer = containers.Server

// EngineImage says which program opens the files of such a database.
type EngineImage = containers.EngineImage

// DatabaseServers returns one for each volume with a database.
func DatabaseServers(services []api.Service) []DatabaseServer {
	return containers.ServersAmong(services)
}

// EngineImageOf returns that of a service.
func EngineImageOf(s api.Service) EngineImage { return containers.EngineImageOf(s) }

// SavesVolumes reports whether the backups of a deployment have the volumes of its services.
func SavesVolumes(d api.Deployment) bool { return volumebackups.On(d) }
