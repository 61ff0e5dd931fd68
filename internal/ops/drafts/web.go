package drafts

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
)

// AppPort is a TCP port of a service.
type AppPort struct {
	Service   string
	Port      int
	Published int // on the laptop, or 0
}

// String returns the port as Answers.Web names it.
func (p AppPort) String() string { return p.Service + ":" + strconv.Itoa(p.Port) }

var (
	webPorts = []int{80, 8080, 3000, 8000, 5601, 5000, 4000, 9000}
	// otherPorts are those of SSH, mail, DNS, LDAP, TLS, databases, queues, search engines and debuggers.
	otherPorts = []int{
		22, 25, 53, 389, 443, 465, 587, 636, 1025, 1433, 2181, 2222, 3306, 5432, 5672, 5984, 6379,
		7700, 8123, 8443, 8983, 9092, 9200, 9229, 9300, 11211, 27017,
	}
)

// WebPort returns the port that most likely serves the app's website. There is none if visitors can already reach the app,
// or if the stack's override file exists.
func (a App) WebPort(stack string) (port AppPort, found bool) {
	var all []AppPort
	for _, part := range a.Parts {
		if _, err := os.Stat(part.overrideFile(stack)); err != nil {
			all = append(all, part.Ports...)
		}
	}
	isPublic := func(p AppPort) bool { return p.Published == api.HTTPPort || p.Published == api.HTTPSPort }
	if len(a.hosts()) > 0 || slices.ContainsFunc(all, isPublic) {
		return port, false
	}

	all = slices.DeleteFunc(all, func(p AppPort) bool { return slices.Contains(otherPorts, p.Port) })
	if len(all) == 0 {
		return port, false
	}
	return slices.MinFunc(all, func(a, b AppPort) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.Service, b.Service), cmp.Compare(a.Port, b.Port))
	}), true
}

// rank is lower for a port that is more likely that of the website.
func (p AppPort) rank() int {
	rank := slices.Index(webPorts, p.Port)
	if rank < 0 {
		rank = len(webPorts)
	}
	if p.Published == 0 {
		rank += len(webPorts) + 1
	}
	return rank
}

// withWebsite returns an app in which the port SERVICE:PORT has the stack's domain as its host.
func (a App) withWebsite(web, stack string) (App, error) {
	if web == "" {
		return a, nil
	}
	if hosts := a.hosts(); len(hosts) > 0 {
		return a, fmt.Errorf("the app has the host %s already: add other ones under x-devctl.host", hosts[0])
	}

	var choices []string
	a.Parts = slices.Clone(a.Parts)
	for i, part := range a.Parts {
		for _, port := range part.Ports {
			choices = append(choices, port.String())
			if port.String() != web {
				continue
			}
			if _, err := os.Stat(part.overrideFile(stack)); err == nil {
				return a, fmt.Errorf("%s exists: add the host there, under x-devctl.host", part.overrideFile(stack))
			}

			// prefixOf replaces all of an app's only host with the domain.
			a.Parts[i].Sites = map[string][]AppSite{port.Service: {{Host: "website"}}}
			a.Parts[i].webPort = port.Port
			return a, nil
		}
	}
	slices.Sort(choices)
	return a, fmt.Errorf("no service has the port %.80q: write SERVICE:PORT, one of %s", web, cmp.Or(strings.Join(choices, ", "), "ports or expose"))
}

// offerText returns a comment for a part's override file with the lines that give a port the domain.
func offerText(port AppPort, isEmpty bool) string {
	if !isEmpty {
		const text = "# To serve port %d of %s at the domain, with HTTPS, add these keys to its x-devctl:\n" +
			"#   host: ${DEVCTL_DOMAIN}\n#   port: %[1]d\n"
		return fmt.Sprintf(text, port.Port, port.Service)
	}

	const text = "# To serve port %d of %s at the domain, with HTTPS, replace the line above with these:\n" +
		"# services:\n#   %[2]s:\n#     x-devctl: {host: \"${DEVCTL_DOMAIN}\", port: %[1]d}\n"
	return fmt.Sprintf(text, port.Port, port.Service)
}
