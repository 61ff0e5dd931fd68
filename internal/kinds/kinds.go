// Package kinds lists the kinds of services that devctl deploys.
package kinds

import (
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgresbackups"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/kinds/redis/redisbackups"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/kinds/redis/redishost"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/internal/kinds/redis/valkey"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/services/environments"
	"devctl/internal/kinds/services/folders"
	"devctl/internal/kinds/services/routes"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/internal/kinds/watch/alarms"
	"devctl/internal/kinds/watch/chaos"
	"devctl/internal/kinds/watch/monitoring"
	"devctl/internal/kinds/web/balancer"
	"devctl/internal/kinds/web/front"
	"devctl/internal/kinds/web/login"
	"devctl/internal/kinds/web/transport"
)

// All contains each kind, in the order in which new services start.
var All = []kind.Kind{
	transport.Kind,
	rediscluster.Kind,
	balancer.Kind,
	containers.Kind,
	routes.Kind,
	routes.Network,
	front.Kind,
	login.Kind,
	redishost.Kind,
	redisservers.Kind,
	valkey.Kind,
	postgreshost.Kind,
	postgresservers.Kind,
	postgresbackups.Kind,
	BackupSources.Kind(),
	redisbackups.Kind,
	volumebackups.Kind,
	folders.Kind,
	environments.Kind,
	monitoring.Kind,
	alarms.Kind,
	chaos.Kind,
}

// BackupSources fill each backup, in the order of its files. Stored backups depend on that order.
var BackupSources = backups.Sources{
	redisbackups.Source,
	redisservers.Source,
	backups.Archives,
	postgresbackups.Source,
	volumebackups.Source,
}
