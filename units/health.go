package units

import (
	"encoding/json"
	"strings"

	"devctl/api"
)

// HealthFile has the Health of an instance, in the folder of its unit. So its node needs no etcd for the checks.
const HealthFile = "health.json"

// Health is what a node must know to run the health check of an instance.
type Health struct {
	api.HealthCheck
	HasPorts   bool `json:"hasPorts"`
	HasVolumes bool `json:"hasVolumes"`
	// Servers are those of the instance's api.Setup.
	Servers []string `json:"servers,omitempty"`
}

// The agent replaces placeholders such as ${secret:NAME} in all files, but a command must arrive as it is. The masks of secrets
// ignore the character that these add.
var (
	hidePlaceholders = strings.NewReplacer("%", "%%", "${", "$%{").Replace
	showPlaceholders = strings.NewReplacer("%%", "%", "%{", "{").Replace
)

// HealthFiles returns the HealthFile of a unit, if its service has a health check. setup may be nil.
func HealthFiles(s api.Service, setup *api.Setup, unit string) []api.File {
	if s.Health == nil {
		return nil
	}

	health := Health{HealthCheck: *s.Health, HasPorts: len(s.Ports) > 0, HasVolumes: len(s.Volumes) > 0}
	if setup != nil {
		health.Servers = setup.Servers
	}
	text, _ := json.Marshal(health) // it is plain data
	return []api.File{{Path: Config(unit, HealthFile), Mode: 0o400, Content: hidePlaceholders(string(text)) + "\n"}}
}

// ParseHealth reads the content of a HealthFile.
func ParseHealth(content []byte) (h Health, err error) {
	err = json.Unmarshal([]byte(showPlaceholders(string(content))), &h)
	return h, err
}

// awaitHealth returns the command that ends when a new container first passes its check, if it has one. The unit is then active.
// Its errors stay out of the service's log, where they would hide the program's last words.
func awaitHealth(h *api.HealthCheck) Command {
	if h == nil {
		return nil
	}
	return shell(`exec "$$0" await-health %n 2>/dev/null`, api.Daemon)
}
