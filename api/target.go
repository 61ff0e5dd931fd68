package api

// Target is what the planner and the kinds of services work from: the wish, and the facts that the controllers know.
// planner.NewTarget builds it. It is never stored or sent.
type Target struct {
	Deployment
	StackFacts
	// Silent are the workers and the nodes with disks among the Nodes that do not respond.
	Silent []string
	// Listeners are those of all kinds. The planner adds them for the units.
	Listeners []Listener
}

// StackFacts are what the controllers know about a running stack, and no spec says.
type StackFacts struct {
	// Volumes contains the Location of each existing volume by its name.
	Volumes map[string]string `json:"volumes,omitempty"`
	// Folders are the replicated ones among the volumes.
	Folders Folders `json:"folders,omitempty"`
	// VolumeJobs is set for a day after an export or an import in a stack whose services have no volumes.
	VolumeJobs bool `json:"volumeJobs,omitempty"`
	// Servers are the Redis servers on request.
	Servers []RedisServer `json:"servers,omitempty"`
	// Postgres are the PostgreSQL servers.
	Postgres []PostgresServer `json:"postgres,omitempty"`
	// Environments run next to the services, see WithEnvironments.
	Environments []Environment `json:"environments,omitempty"`
	// MaintenancePages are in the order in which users have switched them on.
	MaintenancePages []MaintenancePage `json:"maintenancePages,omitempty"`
	// Passwords are the SHA-256 of all valid passwords by secret, for those that are being replaced.
	Passwords map[string][]string `json:"passwords,omitempty"`
	// Scaled is what the load has changed.
	Scaled Scaled `json:"scaled,omitzero"`
	// ShardData and ShardUses are the results of LargestShard and ShardUses.
	ShardData int64            `json:"shardData,omitempty"`
	ShardUses map[int]ShardUse `json:"shardUses,omitempty"`

	// Sizes are the bytes of memory for services, on the workers and the nodes with disks that respond. Those of spares
	// that are off are estimates.
	Sizes map[string]int64 `json:"sizes,omitempty"`
	// Releases are the versions of devctl on the nodes that respond, by node.
	Releases map[string]string `json:"releases,omitempty"`
	// Lost are the nodes of any role that have joined, and no longer respond. Unjoined are those that have yet to join.
	Lost     []string `json:"lost,omitempty"`
	Unjoined []string `json:"unjoined,omitempty"`
	// Drained are the workers that instances should leave.
	Drained []string `json:"drained,omitempty"`
	// Resting are those of them that are about to reboot. They also give up their primaries and their address.
	Resting []string `json:"resting,omitempty"`

	// The rest only holds for a moment. Previews do not get it, because they show where a deployment ends.

	// Closed is the data that is about to be deleted. No port leads to it, and a closed stack runs no services.
	Closed []DropSubject `json:"-"`
	// Paused are the services that a Pause keeps stopped.
	Paused []string `json:"-"`
	// Runs are due now.
	Runs []Run `json:"-"`
	// Suspects are nodes that are probably lost, although their records are still there. Only the leader knows them.
	Suspects []string `json:"-"`
	// Replacing are the units of instances with hosts whose nodes still report an earlier version.
	Replacing []string `json:"-"`
}

// With returns a target for a check that must see the deployment as it is written, also with its stopped services.
func (d Deployment) With(known StackFacts) Target { return Target{Deployment: d, StackFacts: known} }
