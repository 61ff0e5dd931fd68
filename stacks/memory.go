package stacks

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgreshost"
)

// Estimates of the memory that a machine needs before it runs any service.
const (
	systemMemory  = 768 * MiB // Fedora CoreOS, podman, the agent and the proxies
	controlMemory = 256 * MiB // etcd and a controller of a small stack
)

var (
	dropletMemory = regexp.MustCompile(`vcpu-([0-9]{1,4})(mb|gb)`)
	burstable     = regexp.MustCompile(`^t(?:[23]a?|4g)\.(.+)$`)
	// burstableMemory is by the size of AWS's cheapest machine types.
	burstableMemory = map[string]Size{"nano": GiB / 2, "micro": GiB, "small": 2 * GiB, "medium": 4 * GiB, "large": 8 * GiB}
)

// memoryOf returns the memory of a machine type, or 0 if its name does not tell.
func memoryOf(machineType string) Size {
	if found := dropletMemory.FindStringSubmatch(machineType); found != nil {
		number, _ := strconv.Atoi(found[1]) // it has only digits
		return Size(number) * map[string]Size{"mb": MiB, "gb": GiB}[found[2]]
	}
	if found := burstable.FindStringSubmatch(machineType); found != nil {
		return burstableMemory[found[1]]
	}
	return 0
}

// memoryUse is what one thing needs on a machine.
type memoryUse struct {
	what string
	size Size
}

// smallMachines returns a warning for each role whose machines have less memory than what runs on them.
func (s *Spec) smallMachines() (out []Problem) {
	for _, role := range api.Roles() {
		has := memoryOf(s.machineType(role))
		if has == 0 || role == api.RoleData && s.Nodes.Data.Count == 0 {
			continue
		}

		var needs Size
		var parts []string
		for _, use := range append([]memoryUse{{"Fedora CoreOS and devctl", systemMemory}}, s.memoryUses(role)...) {
			if use.size > 0 {
				needs += use.size
				parts = append(parts, fmt.Sprintf("%d for %s", use.size/MiB, use.what))
			}
		}

		if needs > has {
			message := fmt.Sprintf("%s has %d MiB of memory, but needs about %d (%s): choose a larger type",
				s.machineType(role), has/MiB, needs/MiB, strings.Join(parts, ", "))
			out = append(out, s.source.problem("devctl:nodes."+string(role)+".machineType", "", message))
		}
	}
	return out
}

func (s *Spec) memoryUses(role api.Role) []memoryUse {
	const limits = "the limits of services"
	switch role {
	case api.RoleMain:
		return []memoryUse{{"etcd and the controller", controlMemory}}
	case api.RoleWorker:
		return []memoryUse{
			{"monitoring", Size(kind.Value[int64](s.wanted(), api.SettingMonitoring+".memory"))},
			{limits, s.serviceMemory(false, s.Nodes.Worker.Max)},
		}
	}
	nodes := s.Nodes.Data.Count
	members := (s.Redis.Shards*(1+s.Redis.Replicas) + nodes - 1) / nodes
	uses := []memoryUse{{"the Redis Cluster", Size(members) * s.Redis.MaxMemory}, {limits, s.serviceMemory(true, nodes)}}
	if postgreshost.Wanted(s.onCloud()) {
		uses = append(uses, memoryUse{"PostgreSQL", postgreshost.DefaultMemory})
	}
	return uses
}

// serviceMemory returns one node's share of the memory limits of the services with, or without, volumes.
func (s *Spec) serviceMemory(withVolumes bool, nodes int) Size {
	var total, largest Size
	for _, service := range s.Composed {
		if stores := len(service.Stored()) > 0; stores == withVolumes {
			total += Size(service.Memory) * Size(service.Instances)
			largest = max(largest, Size(service.Memory))
		}
	}
	return max(largest, total/Size(nodes))
}
