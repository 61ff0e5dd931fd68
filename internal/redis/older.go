package redis

import (
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/version"
)

// StaysOld reports whether a Redis keeps the unit and the configuration from before version.RedisHandover. An older agent
// would restart it for the new ones, and could not start it. A newer agent applies them while it runs.
func StaysOld(d api.Deployment, current []api.Assignment, node, unit string) bool {
	if release, responds := d.Releases[node]; responds {
		return version.RedisHandover.MissingIn(release)
	}
	isNew := func(f api.File) bool { return strings.Contains(f.Content, OutputLimit+" pubsub ") }
	return slices.ContainsFunc(current, func(a api.Assignment) bool {
		return a.Node == node && a.Unit == unit && !slices.ContainsFunc(a.Files, isNew)
	})
}
