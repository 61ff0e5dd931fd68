package kinds

import (
	"path"
	"slices"

	"devctl/api"
	"devctl/units"
)

// deployedUnits are patterns for the units of the kinds whose names units.IsOwn does not cover.
var deployedUnits = []string{
	units.ServicesProxyName, units.DatabaseProxyName, units.RelayName, units.FolderName("*"), "volume-backups.service",
	"haproxy.service", "keepalived.service",
	"redis-[0-9]*.service", "sentinel.service",
	"postgres-backups.service", "postgres-bridge.service",
	api.PrometheusUnit, api.AlertmanagerUnit,
}

// HasUnitName reports whether devctl may put a unit with this name on a node.
func HasUnitName(unit string) bool {
	return units.IsOwn(unit) || slices.ContainsFunc(deployedUnits, func(pattern string) bool {
		matches, _ := path.Match(pattern, unit) // the patterns are valid
		return matches
	})
}
