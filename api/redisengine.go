package api

import (
	"fmt"
	"regexp"
)

// Engine is the program behind the Redis Cluster or a Redis server. Stored values are empty for Redis, because older
// controllers refuse the field.
type Engine string

// The engines.
const (
	EngineRedis  Engine = "redis"
	EngineValkey Engine = "valkey"
)

// Title returns the name of the product.
func (e Engine) Title() string {
	if e == EngineValkey {
		return "Valkey"
	}
	return "Redis"
}

// Stored returns the engine as a deployment or a server has it.
func (e Engine) Stored() Engine {
	if e == EngineRedis {
		return ""
	}
	return e
}

// Check refuses an unknown engine. It accepts an empty one.
func (e Engine) Check() error {
	if e.Stored() != "" && e != EngineValkey {
		return fmt.Errorf("unknown engine %.40q: use %s or %s", e, EngineRedis, EngineValkey)
	}
	return nil
}

// Of returns the image of an engine, or "" if the nodes do not have it.
func (i ServiceImages) Of(e Engine) string {
	if e == EngineValkey {
		return i.Ref(string(e))
	}
	return i.Redis
}

// ServerLink is the Redis server that a service names.
type ServerLink struct {
	Server       string `json:"redis,omitempty"`
	ServerEngine Engine `json:"redisEngine,omitempty"` // empty if any will do

	ServerSettings RedisSettings `json:"redisSettings,omitzero"`
}

// redisServerName matches the names of Redis servers. They are parts of the names of containers and volumes.
var redisServerName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,38}[a-z0-9])?$`)

// CheckRedisServer refuses a name that no Redis server can have.
func CheckRedisServer(name string) error {
	if redisServerName.MatchString(name) {
		return nil
	}
	return fmt.Errorf("%.80q is not a name for a Redis server: use up to 40 lowercase letters, digits and hyphens, "+
		"and neither start nor end with a hyphen", name)
}
