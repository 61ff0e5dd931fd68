package stacks

import (
	"strings"
	"testing"

	"devctl/api"
)

func TestSmallMachines(t *testing.T) {
	t.Parallel()
	for machineType, want := range map[string]string{
		"t3.nano": "main worker data", "s-1vcpu-512mb-10gb": "main worker data", "t3a.micro": "worker data",
		"s-1vcpu-1gb-amd": "worker data", "s-1vcpu-2gb": "", "m7i.large": "",
	} {
		s, _, _ := Example(ProviderAWS)
		s.Redis.Shards, s.Nodes.Data.Disk = 0, GiB
		s.Composed = []api.Service{{Name: "web", Instances: 1, Memory: int64(512 * MiB), Postgres: "main"}}
		s.Nodes.Main.MachineType, s.Nodes.Worker.MachineType, s.Nodes.Data.MachineType = machineType, machineType, machineType
		var roles []string
		for _, p := range s.smallMachines() {
			roles = append(roles, strings.Split(p.Path, ".")[1])
		}
		if got := strings.Join(roles, " "); got != want {
			t.Errorf("%s is too small for %q, want %q", machineType, got, want)
		}
	}
}
