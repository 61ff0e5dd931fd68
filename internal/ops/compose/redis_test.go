package compose

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
)

func TestRedisKey(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		`x-devctl: {redis: cache}`:                              "{cache  { }} without Valkey",
		`x-devctl: {redis: {name: cache, engine: valkey}}`:      "{cache valkey { }} with Valkey",
		`x-devctl: {redis: {name: cache, engine: keydb}}`:       `x-devctl.redis.engine: has an unknown engine "keydb"`,
		`x-devctl: {redis: {name: cache, memory: 1GiB}}`:        "`devctl redis update` sets memory",
		`x-devctl: {redis: {engine: valkey}}`:                   "must name a server",
		`x-devctl: {redis: my_cache}`:                           "is not a name",
		`x-devctl: {redis: true}`:                               "must be NAME or",
		`x-devctl: {redis: cache}, environment: {REDIS_URL: x}`: "sets REDIS_URL",

		`x-devctl: {redis: {name: a, maxmemory-policy: allkeys-lru}}`: "{allkeys-lru }",
		`x-devctl: {redis: {name: a, notify-keyspace-events: Ex}}`:    "{ Ex}",
		`x-devctl: {redis: {name: a, maxmemory-policy: lru}}`:         `redis.maxmemory-policy: is "lru", must be one of`,
		`x-devctl: {redis: {name: a, notify-keyspace-events: x}}`:     "must be K or E",
	} {
		spec := team(files(t, map[string]string{"team.yaml": "services: {web: {image: web, " + keys + "}}"}))
		services, err := Load(spec, nil, &Vault{})
		got := fmt.Sprint(err)
		if err == nil {
			more := len(WithServices(*spec, nil).RoleImages()[api.RoleData]) - len(spec.RoleImages()[api.RoleData])
			got = fmt.Sprint(services[0].ServerLink, []string{" without Valkey", " with Valkey"}[more])
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", keys, got, want)
		}
	}
}
