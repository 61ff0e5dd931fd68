package local_test

import (
	"log"

	"devctl/components/componentstest"
	"devctl/components/local"
	"devctl/images"
	"devctl/stacks"
)

// Only devctl serves the resources of a local stack, so this is the program that it runs.
func ExampleNew() {
	spec, err := stacks.Parse("Pulumi.dev.yaml", []byte("config: {devctl:provider: local}"), "dev")
	if err != nil {
		log.Fatal(err)
	}
	set, err := images.Load(nil, nil) // without the programs for nodes
	if err != nil {
		log.Fatal(err)
	}

	componentstest.Print(stacks.Program(spec, local.New(set), "localhost/devctl/etcd:1", nil), "Image", "Cluster")
	// Output:
	// Cluster cluster
	// Image image
}
