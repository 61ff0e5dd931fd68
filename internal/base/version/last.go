package version

// The last release, and its commit. A running stack upgrades from no older one.
const (
	Last       = "0.8.0"
	LastCommit = "520acbcf"
)
