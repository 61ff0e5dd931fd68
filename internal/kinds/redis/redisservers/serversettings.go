package redisservers

import (
	"net/http"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/kinds/kind"
)

// namedSettings returns the settings that services ask of a server.
func namedSettings(d api.Deployment, name string) (settings api.RedisSettings) {
	for i := range d.Services {
		if service := &d.Services[i]; service.Server == name && service.ServerSettings.Check() == nil {
			settings = settings.Or(service.ServerSettings)
		}
	}
	return settings
}

func namesSettings(s api.Service) bool { return s.ServerSettings != api.RedisSettings{} }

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
	if err := supportSettings(s.Nodes); err != nil {
		return kind.Refuse(http.StatusConflict, "`devctl roll` replaces it.", "%v", err)
	}
	return nil
}

// supportSettings refuses settings during an upgrade. An old controller that becomes the leader would drop them.
func supportSettings(nodes kind.Nodes) error {
	return nodes.RefuseOld("does not know the settings of Redis servers", func(n api.NodeRecord) bool {
		return n.Role == api.RoleMain && version.RedisSettings.MissingIn(n.Version)
	})
}
