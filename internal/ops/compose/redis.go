package compose

import (
	"encoding/json"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
	"devctl/internal/kinds/redis/redishost"
)

const serverKey = "redis"

// serverVariables are those that this key provides.
var serverVariables = redishost.Offered

// managedServer replaces the official image.
var managedServer = managedKind{image: "redis", key: serverKey, variable: redishost.URLVariable, schemes: []string{"redis"}}

// serverExtension is the part of an extension that names a Redis server.
type serverExtension struct {
	Server *serverSetting `json:"redis"`
}

// serverSetting is a mapping, or only the name.
type serverSetting struct {
	Name   string     `json:"name"`
	Engine api.Engine `json:"engine"`
	api.RedisSettings
	invalid bool
}

func (s *serverSetting) UnmarshalJSON(text []byte) error {
	type mapping serverSetting
	s.invalid = json.Unmarshal(text, &s.Name) != nil && decode(json.RawMessage(text), (*mapping)(s)) != nil
	return nil
}

// server checks the Redis server that a service names.
func (l *reader) server(path string, s types.ServiceConfig, wanted serverSetting) api.ServerLink {
	if wanted.invalid {
		l.report(path, "must be NAME or a mapping with name, engine, %s and %s; "+
			"`devctl redis update` sets memory and replicas", api.RedisEviction, api.RedisEvents)
		return api.ServerLink{}
	}
	if err := api.CheckRedisServer(wanted.Name); err != nil {
		l.report(path, "must name a server: %s", err)
	}
	if err := wanted.Engine.Check(); err != nil {
		l.report(path+".engine", "has an %s", err)
	}
	var settings api.RedisSettings
	for name, value := range map[string]string{api.RedisEviction: wanted.Eviction, api.RedisEvents: wanted.Events} {
		if value == "" {
			continue
		}
		if err := settings.Set(name, value); err != nil {
			l.report(path+"."+name, "%s", strings.TrimPrefix(err.Error(), name+" "))
		}
	}
	l.refuseOwnURL(path, s, redishost.URLVariable)
	return api.ServerLink{Server: wanted.Name, ServerEngine: wanted.Engine, ServerSettings: settings}
}

func describeServer(name string) string { return "the stack's Redis server " + name }
