// Package kinds lists the kinds of services that devctl deploys.
package kinds

import (
	"errors"
	"net/http"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/maintenance/chaos"
	"devctl/internal/kinds/maintenance/disruption"
	"devctl/internal/kinds/maintenance/patching"
	"devctl/internal/kinds/observability/alarms"
	"devctl/internal/kinds/observability/logshipping"
	"devctl/internal/kinds/observability/monitoring"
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
	"devctl/internal/kinds/web/balancer"
	"devctl/internal/kinds/web/dnsrecords"
	"devctl/internal/kinds/web/externalbalancer"
	"devctl/internal/kinds/web/ingress"
	"devctl/internal/kinds/web/login"
	"devctl/internal/kinds/web/maintenancemode"
	"devctl/units"
)

// All contains each kind, in the order in which new services start.
var All = []kind.Kind{
	logshipping.Kind,
	rediscluster.Kind,
	balancer.Kind,
	containers.Kind,
	routes.Kind,
	routes.Network,
	routes.Reach, routes.Connections,
	routes.Databases,
	ingress.Kind,
	dnsrecords.Kind,
	externalbalancer.Kind,
	login.Kind,
	maintenancemode.Kind,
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
	disruption.Kind,
	chaos.Kind,
	patching.Kind,
	patching.Ages,
}

// Only one kind answers each of the questions below, so kind.Kind has no hook for them.

// RollBack returns the services of an earlier deployment, with what must stay as it is now.
func RollBack(earlier, now []api.Service) []api.Service { return login.KeepAuth(earlier, now) }

// DataOf names the volumes and the databases that a service uses, sorted.
func DataOf(s api.Service) []string { return containers.DataOf(s) }

// DatabaseVolumes returns the names of the volumes in which a service writes the files of a well-known database.
func DatabaseVolumes(s api.Service) []string { return containers.DatabaseVolumes(s) }

// PrepareRestore changes the keys in a snapshot of etcd that must not come back as they were.
func PrepareRestore(s kind.Snapshot) error {
	return errors.Join(postgresservers.ResetRoles(s), patching.EndMaintenance(s))
}

// LeasedPrimaries returns the nodes with primaries whose failover waits for a lease in etcd.
func LeasedPrimaries(v kind.Values) []string { return postgresservers.Key.In(v).Primaries() }

// Lacks returns what a service waits for before it serves all its data, or "".
func Lacks(st api.Status) string { return rediscluster.Lacks(st) }

// IsDatabasePort reports whether the endpoint keeps a port for a Redis server or a PostgreSQL server.
func IsDatabasePort(port int) bool {
	ofRedis := port >= api.FirstServerPort && port <= api.LastServerPort
	ofPostgres := port >= api.FirstPostgresPort && port <= api.LastPostgresPort
	return ofRedis || ofPostgres
}

// IsDatabaseVolume reports whether a volume has a copy of a Redis server or a PostgreSQL server.
func IsDatabaseVolume(name string) bool {
	return api.IsCopyVolume(name) || postgresservers.IsVolume(name)
}

// CheckLostVolumes refuses new versions of the services whose volumes are lost. Without before, all versions are new.
func CheckLostVolumes(before *api.Deployment, after api.Target) error {
	if err := volumebackups.CheckLosses(before, after); err != nil {
		const hint = "Let the stack's owner do that, and run the command again."
		return &api.Error{Status: http.StatusConflict, Code: api.ErrorVolumeLost, Message: err.Error(), Hint: hint}
	}
	return nil
}

// Reserves returns the bytes of memory that an assignment takes before services get any.
func Reserves(d *api.Deployment, a api.Assignment) int64 { return rediscluster.Reserves(d, a) }

// Dispensable reports whether a stack is healthy without a unit. A service can break the monitoring with its metrics.
func Dispensable(unit string) bool {
	return api.IsInstance(unit) || monitoring.IsUnit(unit) || unit == units.LogSenderName || unit == units.SnippetsName
}

// Grown returns how many instances a service has after alarms have added some.
func Grown(d api.Target, s api.Service) int {
	return alarms.Instances(d.Deployment, s, d.Scaled.Grown[s.Name])
}

// Balances reports whether an assignment makes its node a load balancer.
func Balances(a api.Assignment) bool { return balancer.Runs(a) }

// Adapt returns an assignment without what this node cannot run, and the reason, which becomes the unit's message.
func Adapt(a api.Assignment) (_ api.Assignment, reason string) {
	return routes.Adapt(rediscluster.Adapt(a))
}

// ServiceOf returns the service that an assignment is part of. Units that only load an image name none.
func ServiceOf(a api.Assignment) string {
	switch {
	case a.Service != "":
		return a.Service
	case a.Shard > 0:
		return api.ServiceRedis
	default:
		return api.ServiceBalancer
	}
}
