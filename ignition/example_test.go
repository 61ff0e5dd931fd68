package ignition_test

import (
	"fmt"
	"log"

	"devctl/api"
	"devctl/ignition"
)

// The machines of a role share one config. A snippet becomes a part of it, and so changes its hash.
func ExampleRole() {
	worker := ignition.RoleConfig{
		Stack: "shop",
		Role:  api.RoleWorker,
		Mains: []api.Peer{{Name: "main-1", Address: "198.18.0.11"}},
	}
	plain, err := ignition.Role(worker)
	if err != nil {
		log.Fatal(err)
	}

	const motd = `{"ignition": {"version": "3.3.0"},
		"storage": {"files": [{"path": "/etc/motd", "contents": {"source": "data:,Welcome"}}]}}`
	worker.Snippets = []ignition.Snippet{{Name: "motd.bu", Ignition: []byte(motd)}}
	extended, err := ignition.Role(worker)
	if err != nil {
		log.Fatal(err)
	}

	fmt.Println("machines are replaced:", extended.Hash != plain.Hash)
	// Output: machines are replaced: true
}

// Layer renders the files and units of a machine outside a stack.
func ExampleLayer() {
	motd := api.File{Path: "/etc/motd", Mode: 0o644, Content: "Welcome"}
	layer, err := ignition.Layer("A greeting.", []api.File{motd}, nil)
	if err != nil {
		log.Fatal(err)
	}

	fmt.Print(string(layer.Butane))
	// Output:
	// # A greeting.
	// variant: fcos
	// version: 1.4.0
	// storage:
	//   files:
	//     - path: /etc/motd
	//       mode: 0644
	//       overwrite: true
	//       contents:
	//         inline: Welcome
}
