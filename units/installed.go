package units

// Files that tell an update in place which units must restart.
const (
	// DaemonSumFile contains the SHA-256 of devctld, on servers.
	DaemonSumFile = "/etc/devctl/devctld.sha256"
	// DeployedFile is a JSON object with a key for each unit that the agent has installed.
	DeployedFile = "/var/lib/devctl/agent/units.json"
)
