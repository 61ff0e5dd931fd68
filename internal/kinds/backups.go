package kinds

import (
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/postgres/postgresbackups"
	"devctl/internal/kinds/redis/redisbackups"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/internal/kinds/services/volumebackups"
)

// BackupSources fill each backup, in the order of its files. Stored backups depend on that order.
var BackupSources = backups.Sources{
	redisbackups.Source,
	redisservers.Source,
	backups.Archives,
	postgresbackups.Source,
	volumebackups.Source,
}
