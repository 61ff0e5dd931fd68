package redisservers

import (
	"net/http"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// namedSettings returns the settings that services ask of a server.
func namedSettings(d api.Target, name string) (settings api.RedisSettings) {
	for i := range d.Services {
		if service := &d.Services[i]; service.Server == name && service.ServerSettings.Check() == nil {
			settings = settings.Or(service.ServerSettings)
		}
	}
	return settings
}

// checkSettings refuses settings that a new or existing server would not get.
func (s state) checkSettings(one api.RedisServer, wanted api.RedisSettings) error {
	if wanted == (api.RedisSettings{}) {
		return nil
	}
	if err := wanted.Check(); err != nil {
		return kind.Refuse(http.StatusBadRequest, "", "%v", err)
	}
	if wanted.Contradicts(one.ServiceSettings) {
		return kind.Refuse(http.StatusConflict, "Change it under x-devctl.redis, and run `devctl deploy`.",
			"Redis server %s has this setting from a Compose file", one.Name)
	}
	return nil
}
