package containers

import (
	"maps"

	"devctl/api"
	"devctl/internal/base/lists"
)

// URLVariable has the URL of a service's main site in its containers.
const URLVariable = "DEVCTL_URL"

// MainSite returns the first site that a browser can open.
func MainSite(sites []api.Site) (api.Site, bool) {
	return lists.Find(sites, func(site api.Site) bool { return !api.IsWildcard(site.Host) })
}

// withURL adds URLVariable to a service with a host, unless it has its own value.
func withURL(s api.Service) api.Service {
	if site, found := MainSite(s.Sites); found {
		variables := map[string]string{URLVariable: site.URL()}
		maps.Copy(variables, s.Environment)
		s.Environment = variables
	}
	return s
}
