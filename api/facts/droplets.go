package facts

// Secrets of a stack whose controllers manage its machines, on a cloud that is Anonymous. No agent can read them.
const (
	// FleetToken is an API token that creates and deletes machines.
	FleetToken = "digitalocean-controller-token"
	// FleetSecret is a FleetAccess as JSON.
	FleetSecret = "fleet-access"
)

// FleetAccess lets controllers read and write the stack's registry.
type FleetAccess struct {
	Region    string `json:"region"`
	Bucket    string `json:"bucket"`
	Registry  string `json:"registry"` // its folder
	AccessKey string `json:"accessKey"`
	SecretKey string `json:"secretKey"`
}

// FleetObject is the private object in the registry that contains DropletTemplates, and the name of its resource. Controllers
// only create droplets while it exists.
const FleetObject = "droplets.json"

// DropletTemplates describe the droplets of a stack, by node. The workers share one, with the name of their role.
type DropletTemplates map[string]DropletTemplate

// DropletTemplate is what a droplet is created from.
type DropletTemplate struct {
	Name     string   `json:"name"` // for workers, the start of their names
	Region   string   `json:"region"`
	Size     string   `json:"size"`
	Image    string   `json:"image"`
	Network  string   `json:"network"`
	Tag      string   `json:"tag"`
	SSHKeys  []string `json:"sshKeys"`  // fingerprints
	UserData string   `json:"userData"` // secret
	Volumes  []string `json:"volumes,omitempty"`
}
