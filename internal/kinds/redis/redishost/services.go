package redishost

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// URLVariable is the variable with which a service finds its Redis server.
const URLVariable = "REDIS_URL"

// Offered are the variables to which a service's own ones can refer. A container only gets the URL by itself.
var Offered = []string{URLVariable, "REDIS_HOST", "REDIS_PORT", "REDIS_USERNAME", "REDIS_PASSWORD"}

// SecretPrefix is the start of the names of the passwords that services get. Only the nodes that use one can read it.
const SecretPrefix = "redis-server-"

// SecretID returns the rest of that name. A later server of the same name has another one.
func SecretID(s api.RedisServer) string { return api.HashOf(s.Hash)[:16] }

// Connect returns the services of d with the URLs of their servers. A service neither starts nor changes before its
// server has run.
func Connect(d api.Target) []api.Service {
	out := slices.Clone(d.Services)
	for i, service := range out {
		if service.Server == "" {
			continue
		}
		at := slices.IndexFunc(d.Servers, func(s api.RedisServer) bool { return s.Name == service.Server && !s.Deleted })
		if at >= 0 {
			offered := variables(d.Servers[at], d.Endpoint.Address)
			service = kind.Expand(service, offered)
			out[i] = service
			out[i].Environment = map[string]string{URLVariable: offered[URLVariable]}
			maps.Copy(out[i].Environment, service.Environment)
		}
		if at < 0 || !d.Servers[at].Linked { // its creation is like a task that has not ended
			creation := api.Dependency{Service: api.RedisServer{Name: service.Server}.Service(), Ended: true}
			out[i].DependsOn = append(slices.Clip(service.DependsOn), creation)
		}
	}
	return out
}

// variables returns the URL of a server, and its parts.
func variables(s api.RedisServer, endpoint string) map[string]string {
	const user = "default"
	password := "${secret:" + SecretPrefix + SecretID(s) + "}"
	return map[string]string{
		URLVariable:      fmt.Sprintf("redis://%s:%s@%s:%d", user, password, endpoint, s.Port),
		"REDIS_HOST":     endpoint,
		"REDIS_PORT":     strconv.Itoa(s.Port),
		"REDIS_USERNAME": user,
		"REDIS_PASSWORD": password,
	}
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
