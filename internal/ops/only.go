package ops

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/suggest"
	"devctl/internal/ops/compose"
)

// selected returns the services that Only names, and those that they depend on and the stack lacks.
func (own Services) selected(all []compose.Service, running []api.Service) ([]compose.Service, error) {
	if len(own.Only) == 0 {
		return all, nil
	}
	var names []string
	for _, s := range all {
		names = append(names, s.Name)
	}
	wanted := slices.Clone(own.Only)
	for i := 0; i < len(wanted); i++ {
		at := slices.Index(names, wanted[i])
		if at < 0 {
			return nil, fmt.Errorf("the Compose files have no service %q%s (services: %s)", wanted[i], suggest.Hint(wanted[i], names), strings.Join(names, ", "))
		}
		for _, on := range all[at].DependsOn {
			if !slices.Contains(wanted, on.Service) && !hasService(running, on.Service) {
				wanted = append(wanted, on.Service)
			}
		}
	}
	return slices.DeleteFunc(all, func(s compose.Service) bool { return !slices.Contains(wanted, s.Name) }), nil
}

// withOthers adds the running services to the selected ones, and takes the secrets that none of them uses out of the vault.
func (own Services) withOthers(services []api.Service, running *api.Deployment, vault *compose.Vault) ([]api.Service, error) {
	if len(own.Only) == 0 {
		return services, nil
	}
	if running == nil {
		return nil, WithNext(errors.New("cannot deploy single services: nothing is deployed yet"), "%s deploys everything", "up")
	}
	tcp, udp := api.PublishedPorts(services)
	for _, other := range running.Services {
		if hasService(services, other.Name) {
			continue
		}
		uses := func(ports []api.ServicePort, taken []int) bool {
			return slices.ContainsFunc(ports, func(p api.ServicePort) bool { return slices.Contains(taken, p.Published) })
		}
		if uses(other.Ports, tcp) || uses(other.UDP, udp) {
			return nil, WithNext(fmt.Errorf("cannot deploy only %s: service %s still publishes the same port", strings.Join(own.Only, ", "), other.Name), "%s changes all services", "deploy")
		}
		services = append(services, other)
	}
	slices.SortFunc(services, func(a, b api.Service) int { return cmp.Compare(a.Name, b.Name) })
	encoded, _ := json.Marshal(services) // it is plain data
	text := string(encoded)
	maps.DeleteFunc(vault.Values, func(name, _ string) bool { return !strings.Contains(text, name) })
	return services, nil
}

func hasService(services []api.Service, name string) bool {
	return slices.ContainsFunc(services, func(s api.Service) bool { return s.Name == name })
}
