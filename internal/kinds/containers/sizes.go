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

// CheckLimits returns an error if services need more of etcd than it has: space, or connections. A global service has at least
// one instance for each of the workers.
func CheckLimits(services []api.Service, workers int) error {
	if err := checkCounts(services, workers); err != nil {
		return err
	}
	var once, copies, most, singletons int
	var largest string
	for _, s := range services {
		singletons += kind.Bit(s.Singleton)
		text, _ := json.Marshal(s) // it is plain data
		size := len(text) * max(s.MaxInstances(), 1)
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

// checkCounts limits the routes, which each node gets.
func checkCounts(services []api.Service, workers int) error {
	var instances, ports float64 // requests can have any number
	for _, s := range services {
		count := float64(max(0, s.MaxInstances(), workers*kind.Bit(s.Global)))
		instances, ports = instances+count, ports+count*float64(len(s.Ports)+len(s.UDP))
	}
	switch {
	case instances > api.MaxInstances:
		return fmt.Errorf("the services have %.0f instances, must be at most %d: lower their replicas, or use several stacks", instances, api.MaxInstances)
	case ports > maxInstances:
		return fmt.Errorf("all instances together have %.0f ports, must be at most %d: services also reach each other without expose", ports, maxInstances)
	}
	return nil
}
