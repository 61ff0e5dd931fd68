package units

import (
	"encoding/json"
	"fmt"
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
//
// During an upgrade, the unit also starts on nodes of 0.8.0. Their devctld does not know the subcommand, and exits with 2.
func awaitHealth(h *api.HealthCheck) Command {
	if h == nil {
		return nil
	}

	const script = `"$$0" await-health %n 2>/dev/null; code=$$?; [ $$code = 2 ] || exit $$code; ` +
		`until "$$@" >/dev/null 2>&1; do podman container exists %N || exit 1; sleep 0.5; done`
	command := shell(script, api.Daemon, "timeout", fmt.Sprint(h.Timeout.Seconds()), Podman, "exec", "%N")
	return append(command, quotedAll(h.Command)...)
}
