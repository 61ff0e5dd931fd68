package serversdriver

import (
	"encoding/json"

	component "devctl/components/servers"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/servers"
	"devctl/stacks"
)

// StateIn returns the servers in a stack's state.
func StateIn(saved []driver.Resource) (state servers.State) {
	group, _ := lists.Find(saved, func(r driver.Resource) bool { return r.Type == component.GroupType })
	text, _ := json.Marshal(group.Properties) // they came from JSON
	_ = json.Unmarshal(text, &state)          // the provider has written them with the names of these fields
	return state
}

// complete assumes that a server with its old address is the same machine. A survey knows better.
func complete(spec *stacks.Spec, saved []driver.Resource) {
	for _, s := range StateIn(saved).Installed {
		if now := spec.Servers[s.Name]; now.Address == s.Public || now.SSH == s.SSH {
			spec.Servers.SetMachine(s.Name, s.Machine)
		} else {
			spec.Servers.SetMachine(s.Name, "new")
		}
	}
}
