package units

import (
	"path"
	"strings"

	"devctl/api"
)

// Endpoint returns the unit that asks a cloud to move the endpoint's address to its worker, while the address should be
// there. It is a separate process, because it has rights in the cloud and the agent has none. balancer is the unit that
// serves the address.
func Endpoint(balancer string) Unit {
	const name = "devctl-endpoint.service"
	s := daemon("endpoint")
	s.Description = "Keep the stack's address at this worker"
	s.Documentation = "https://docs.aws.amazon.com/AWSEC2/latest/APIReference/API_AssociateAddress.html " +
		"https://docs.digitalocean.com/products/networking/reserved-ips/"
	s.Environment = small
	s.Urgent = true // where etcd elects the holder, a late sign of life moves the address
	s.environmentFiles = append(s.environmentFiles, Config(name, "endpoint.env"))

	// Units stop in reverse order, so the address moves before the load balancer stops.
	s.After = []string{balancer}
	s.hardening = hardening([]string{"/run/devctl"}, nil)
	return s.Unit(name)
}

// Config returns the folder with a unit's files, or the path of a file in it.
func Config(unit string, file ...string) string {
	return path.Join(append([]string{api.ServicesDir, unit}, file...)...)
}

// Data returns the folder with a unit's data.
func Data(unit string) string {
	return path.Join(api.DataDir, strings.TrimSuffix(unit, ".service"))
}

// Host makes s a member of a database. It gets its limits, but not the OOM score of a service. It waits for its disk and
// for what else it needs.
func (s *Service) Host(of api.Service) {
	s.hardening = append([]setting{{"Slice", "app.slice"}}, quotas(of)...)
	s.wants = append(s.wants, prerequisites(of)...)
	if of.Disk != "" {
		s.StartPre = shell(RequireDisk(of.Disk))
	}
}
