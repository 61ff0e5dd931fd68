package kinds

import "devctl/internal/kinds/services/containers"

// Data is something that belongs to the owners of the services that use it.
type Data = containers.Data

// The sorts of Data.
const (
	Database       = containers.Database
	PostgresServer = containers.PostgresServer
	RedisServer    = containers.RedisServer
	RedisCluster   = containers.RedisCluster
)
