package diff_test

import (
	"fmt"
	"log"

	"devctl/ignition/diff"
)

func ExampleCompare() {
	before, err := diff.Parse(`{"ignition": {"version": "3.3.0"},
		"storage": {"files": [{"path": "/etc/motd", "contents": {"source": "data:,Hello"}}]}}`, nil)
	if err != nil {
		log.Fatal(err)
	}
	after, err := diff.Parse(`{"ignition": {"version": "3.3.0"},
		"storage": {"files": [{"path": "/etc/motd", "contents": {"source": "data:;base64,V2VsY29tZQ=="}}]},
		"systemd": {"units": [{"name": "agent.service", "enabled": true}]}}`, nil)
	if err != nil {
		log.Fatal(err)
	}

	for _, change := range diff.Compare(before, after) {
		fmt.Printf("%s %s %s: %q to %q\n", change.Op, change.Kind, change.Name, change.Before, change.After)
	}
	// Output:
	// added unit agent.service: "" to ""
	// changed file /etc/motd: "Hello" to "Welcome"
}
