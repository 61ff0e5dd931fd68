package version

// The last release, and its commit. A running stack upgrades from no older one.
const (
	Last       = "0.9.0"
	LastCommit = "23079985"
)
