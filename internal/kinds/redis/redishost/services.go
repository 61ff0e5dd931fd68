package redishost

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// URLVariable is the variable with which a service finds its Redis server.
const URLVariable = "REDIS_URL"

// SecretPrefix is the start of the names of the passwords that services get. Only the nodes that use one can read it.
const SecretPrefix = "redis-server-"

// SecretID returns the rest of that name. A later server of the same name has another one.
func SecretID(s api.RedisServer) string { return api.HashOf(s.Hash)[:16] }

// Connect returns the services of d with the URLs of their servers. A service neither starts nor changes before its
// server has run.
func Connect(d api.Deployment) []api.Service {
	out := slices.Clone(d.Services)
	for i, service := range out {
		if service.Server == "" {
			continue
		}
		at := slices.IndexFunc(d.Servers, func(s api.RedisServer) bool { return s.Name == service.Server && !s.Deleted })
		if at >= 0 {
			out[i].Environment = map[string]string{URLVariable: serviceURL(d.Servers[at], d.Endpoint.Address)}
			maps.Copy(out[i].Environment, service.Environment)
		}
		if at < 0 || !d.Servers[at].Linked { // its creation is like a task that has not ended
			creation := api.Dependency{Service: api.RedisServer{Name: service.Server}.Service(), Ended: true}
			out[i].DependsOn = append(slices.Clip(service.DependsOn), creation)
		}
	}
	return out
}

func serviceURL(s api.RedisServer, endpoint string) string {
	return fmt.Sprintf("redis://default:${secret:%s}@%s:%d", SecretPrefix+SecretID(s), endpoint, s.Port)
}

// HasClient reports whether an instance has the URL of a server.
func HasClient(s api.RedisServer, current []api.Assignment) bool {
	return slices.Contains(rights("", current), kind.Right{Key: api.SecretsPrefix + SecretPrefix + SecretID(s)})
}

var password = regexp.MustCompile(`\$\{secret:(` + SecretPrefix + `[^}]+)\}`)

// rights gives a node the passwords that its instances use.
func rights(_ api.Role, assigned []api.Assignment) (out []kind.Right) {
	for _, a := range assigned {
		if a.Instance != nil {
			out = append(out, kind.ReadSecrets(kind.SecretsIn(a, password)...)...)
		}
	}
	return out
}
