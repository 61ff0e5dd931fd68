package stacks_test

import (
	"fmt"
	"log"

	"devctl/api"
	"devctl/stacks"
)

func ExampleProject_Load() {
	project, err := stacks.FindProject(".")
	if err != nil {
		log.Fatal(err)
	}
	spec, err := project.Load("aws")
	if err != nil {
		log.Fatal(err)
	}

	for _, node := range spec.Group(api.RoleMain) {
		fmt.Println(node.Name, "is in", node.Zone)
	}
	// Output:
	// main-1 is in eu-central-1a
	// main-2 is in eu-central-1b
	// main-3 is in eu-central-1c
}
