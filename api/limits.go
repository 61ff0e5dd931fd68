package api

// The size of the largest stack.
const (
	MaxWorkers = 500
	// MaxNodes leaves room for 9 main nodes and the largest Redis Cluster.
	MaxNodes = MaxWorkers + 9 + MaxMembers
	// MaxInstances is for the services from Compose files together.
	MaxInstances = 5000
)
