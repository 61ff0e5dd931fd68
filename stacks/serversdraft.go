package stacks

import (
	"errors"
	"slices"

	"go.yaml.in/yaml/v3"

	"devctl/api"
)

// exampleServer is the placeholder in the example.
var exampleServer = Server{SSH: "root@server.example.com", Address: "192.0.2.1"}

// setServers writes the servers of a new stack. A copy never keeps those of its model.
func (r Request) setServers(config *yaml.Node, model *Spec) error {
	servers := r.Answers.Servers
	switch {
	case model.Provider != ProviderServers && len(servers) > 0:
		return errors.New("--server only works with --from servers")
	case model.Provider != ProviderServers:
		return nil
	case r.Preset != "":
		return errors.New("--size does not work with your own servers: give --server once, or three times for failover")
	case len(servers) == 0:
		servers = []Server{exampleServer}
	}
	all := entry(config, serversPath)
	all.Content = nil
	for i, s := range servers {
		one := entry(all, NodeName(api.RoleMain, i))
		setNode(entry(one, "ssh"), s.SSH)
		setKey(one, "address", s.Address)
		one.Style = yaml.FlowStyle
	}
	return nil
}

func (s Servers) hasExample() bool {
	return slices.ContainsFunc(s.Names(), func(name string) bool { return s[name].SSH == exampleServer.SSH })
}
