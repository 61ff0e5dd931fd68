package containers

import (
	"encoding/json"
	"fmt"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// Limits in bytes. etcd accepts 1.5 MiB at a time: a rollback writes the services twice, and a deployment also has their secrets.
// Each instance has its own copy of the files, and devctl reads all of them.
const (
	MaxServicesSize  = 512 << 10
	maxInstancesSize = 8 << 20
)

// CheckLimits returns an error if services need more of etcd than it has: space, or connections.
func CheckLimits(services []api.Service) error {
	var once, copies, most, singletons int
	var largest string
	for _, s := range services {
		singletons += kind.Bit(s.Singleton)
		text, _ := json.Marshal(s) // it is plain data
		size := len(text) * max(s.Instances, 1)
		if once, copies = once+len(text), copies+size; size > most {
			most, largest = size, s.Name
		}
	}
	const text = "%s have %d KiB of settings and files, must be at most %d KiB: copy large files into the images, first those of %s"
	switch {
	case once > MaxServicesSize:
		return fmt.Errorf(text, "the services", once>>10, MaxServicesSize>>10, largest)
	case copies > maxInstancesSize:
		return fmt.Errorf(text, "all instances together", copies>>10, maxInstancesSize>>10, largest)
	case singletons > api.MaxSingletons:
		return fmt.Errorf("%d services are singletons, must be at most %d", singletons, api.MaxSingletons)
	}
	return nil
}
