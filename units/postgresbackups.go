package units

import "devctl/api"

// PostgresBackups returns the unit that backs up and restores a node's copies of PostgreSQL. It calls podman, so it has no sandbox.
func PostgresBackups(address string) Unit {
	return Service{
		Description: "Backups of PostgreSQL", Documentation: "https://pgbackrest.org/user-guide.html",
		kind: "notify", restart: "always", StartTimeout: "1min", Environment: small,
		Start: Command{api.Daemon, "serve-postgres-backups", address},
	}.Unit("postgres-backups.service")
}
