package containers

import (
	"cmp"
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
		text, _ := json.Marshal(s)               // it is plain data
		if s.MaxInstances() > maxInstancesSize { // its size could overflow
			return CheckCounts(nil, api.Deployment{Services: services})
		}

		size := len(text) * max(s.MaxInstances(), 1)
		once += len(text)
		copies += size
		if size > most {
			most = size
			largest = s.Name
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

// counts returns floats, because requests can have any number. A global service has at least one instance for each worker.
func counts(d *api.Deployment) (instances, ports float64) {
	if d == nil {
		return 0, 0
	}
	workers := cmp.Or(d.Workers, &api.ElasticWorkers{}).Min
	for _, s := range d.Services {
		count := float64(max(0, s.MaxInstances(), workers*kind.Bit(s.Global)))
		instances, ports = instances+count, ports+count*float64(len(s.Ports)+len(s.UDP))
	}
	return instances, ports
}

// CheckCounts limits the routes, which each node gets. A stack of an earlier release may have more, but cannot grow. before is nil
// for a new stack.
func CheckCounts(before *api.Deployment, after api.Deployment) error {
	hadInstances, hadPorts := counts(before)
	switch instances, ports := counts(&after); {
	case instances > max(api.MaxInstances, hadInstances):
		return fmt.Errorf("the services have %.0f instances, must be at most %d: lower their replicas, or use several stacks", instances, api.MaxInstances)
	case ports > max(maxInstances, hadPorts):
		return fmt.Errorf("all instances together have %.0f ports, must be at most %d: services also reach each other without expose", ports, maxInstances)
	}
	return nil
}
