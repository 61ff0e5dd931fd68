package snippet_test

import (
	"fmt"
	"log"

	"devctl/api"
	"devctl/ignition/snippet"
)

func ExampleRead() {
	const text = `variant: fcos
version: 1.6.0
systemd:
  units:
    - name: etcd.service
      mask: true
`
	_, problems, err := snippet.Read("team.bu", []byte(text), api.PlatformServers)
	if err != nil {
		log.Fatal(err)
	}

	for _, p := range problems {
		fmt.Printf("line %d: %s %s\n", p.Line, p.Path, p.Message)
	}
	// Output:
	// line 5: systemd.units[0].name is "etcd.service", which is reserved for devctl: choose another name
}
