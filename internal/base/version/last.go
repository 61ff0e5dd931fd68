package version

// The last release, and its commit. A running stack upgrades from no older one.
const (
	Last       = "0.7.0"
	LastCommit = "9f5c2a1e"
)
