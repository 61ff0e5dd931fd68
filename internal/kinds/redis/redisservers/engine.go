package redisservers

import (
	"fmt"
	"net/http"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/valkey"
)

const noWayBack = "cannot change back from Valkey in place, because Redis cannot read its files"

// checkEngine refuses an engine that a new or existing server cannot get.
func (s state) checkEngine(one api.RedisServer, wanted api.Engine) error {
	switch err := wanted.Check(); {
	case err != nil:
		return kind.Refuse(http.StatusBadRequest, "", "%v", err)
	case wanted == "" || wanted.Stored() == one.Engine:
		return nil
	case wanted == api.EngineRedis:
		hint := fmt.Sprintf("Take a backup, delete the server, and create it with --engine redis. "+
			"Then run `devctl backup restore --latest --redis %s`.", one.Name)
		return kind.Refuse(http.StatusConflict, hint, "Redis server %s %s", one.Name, noWayBack)
	case !s.hasValkey():
		hint := fmt.Sprintf("Add `%s: {}` to the spec, and run `devctl up`.", valkey.Setting)
		return kind.Refuse(http.StatusConflict, hint, "the nodes have no Valkey yet")
	}
	if silent := s.silentHost(one); silent != "" {
		return kind.Refuse(http.StatusConflict, "Try again when `devctl status` lists it as ready.",
			"Redis server %s has data on %s, which does not respond, so its engine cannot change", one.Name, silent)
	}
	return nil
}

func (s state) hasValkey() bool { return s.Deployment != nil && valkey.On(*s.Deployment) }
