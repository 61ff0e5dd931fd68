package redisservers

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
)

func TestSettingsOfServices(t *testing.T) {
	t.Parallel()
	lru, lfu := api.RedisSettings{Eviction: "allkeys-lru"}, api.RedisSettings{Eviction: "allkeys-lfu"}
	asks := func(settings api.RedisSettings) api.Service {
		return api.Service{ServerLink: api.ServerLink{Server: "cache", ServerSettings: settings}}
	}
	d := api.Target{
		Deployment: api.Deployment{
			Services: []api.Service{asks(lru), asks(api.RedisSettings{Events: "Ex"}), asks(api.RedisSettings{})},
		},
		StackFacts: api.StackFacts{Servers: []api.RedisServer{{Name: "cache", Settings: lfu}}},
	}
	d.Servers = Arrange(d)
	if got := d.Servers[0].Effective(); got != (api.RedisSettings{Eviction: "allkeys-lru", Events: "Ex"}) {
		t.Errorf("the server gets %+v", got)
	}
	for want, err := range map[string]error{
		"different settings":  checkLink(d, nil, asks(lfu).ServerLink),
		"must be K or E":      checkLink(d, nil, asks(api.RedisSettings{Events: "Ex\nsave\nEx"}).ServerLink),
		"from a Compose file": state{}.checkSettings(d.Servers[0], lfu),
		"must be one of":      state{}.checkSettings(d.Servers[0], api.RedisSettings{Eviction: "lru"}),
	} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	d.Services = d.Services[2:]
	if got := Arrange(d)[0].Effective(); got != (api.RedisSettings{Eviction: "allkeys-lfu", Events: api.NoEvents}) {
		t.Errorf("without the keys, the server gets %+v", got)
	}
}
