package servers_test

import (
	"log"
	"strings"

	"devctl/components"
	"devctl/components/componentstest"
	"devctl/components/servers"
	"devctl/stacks"
)

// Only devctl serves the resource that installs servers, so this is the program that it runs.
func ExampleNew() {
	const text = "config: {devctl:provider: servers, devctl:servers: {main-1: {ssh: root@192.0.2.1}}}"
	spec, err := stacks.Parse("Pulumi.prod.yaml", []byte(text), "prod")
	if err != nil {
		log.Fatal(err)
	}
	cloud := servers.New(servers.Options{
		Server:  func(node string) servers.Server { return servers.Server(spec.Servers[node]) },
		Network: spec.ServerNetwork,
		Daemon:  components.Daemon{SHA256: strings.Repeat("0", 64)},
	})

	componentstest.Print(stacks.Program(spec, cloud, "localhost/devctl/etcd:1", nil), "NodeGroup")
	// Output:
	// NodeGroup main
	// NodeGroup main-nodes
}
