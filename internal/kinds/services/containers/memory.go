package containers

import (
	"devctl/api"
	"devctl/internal/kinds/kind"
)

// repeatedKills is the number of kills from which on a service needs attention. It usually recovers from a single one.
const repeatedKills = 3

// memoryKills returns the services whose processes were recently killed for lack of memory. A new limit ends a condition.
func memoryKills(s kind.State) (out api.Conditions) {
	killed := s.Killed()
	for _, service := range s.Deployment.Services {
		for _, kills := range killed[service.Name] {
			if kills.Limit > 0 && kills.Limit>>20 != service.Memory>>20 {
				continue
			}

			code := api.CodeMemoryKill
			if kills.Count >= repeatedKills {
				code = api.CodeOutOfMemory
			}
			advice := "raise its mem_limit, or see when it happens: devctl logs " + service.Name
			out = append(out, kills.Condition(code, service.Name, advice, s.Time))
		}
	}
	return out
}
