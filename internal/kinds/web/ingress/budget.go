package ingress

import (
	"slices"
	"time"

	"devctl/api"
)

// Let's Encrypt issues 50 certificates a week for a domain, which production often shares. Environments get a part.
const (
	environmentBudget = 25
	budgetPeriod      = 7 * 24 * time.Hour
)

// temporary reports whether only environments have a host.
func temporary(d api.Deployment, host string) bool {
	if !slices.ContainsFunc(d.Services, func(s api.Service) bool { return s.OfEnvironment != "" }) {
		return false
	}
	d.Services = d.OwnServices()
	return !slices.Contains(d.Hosts(), host)
}

// budget returns how many more certificates environments may get now. Records outlive their hosts, so all count.
func (all records) budget(now time.Time) int {
	left := environmentBudget
	for _, r := range all {
		if now.Sub(r.Charged) < budgetPeriod {
			left--
		}
	}
	return max(0, left)
}

// withinBudget splits the hosts that need a certificate into those to order, the stack's own first, and those that wait.
func (all records) withinBudget(d api.Deployment, hosts []string, now time.Time) (ordered, waiting []string) {
	for _, host := range hosts {
		if temporary(d, host) {
			waiting = append(waiting, host)
		} else {
			ordered = append(ordered, host)
		}
	}
	allowed := min(len(waiting), all.budget(now))
	return append(ordered, waiting[:allowed]...), waiting[allowed:]
}

// due returns the hosts that need a certificate from the ACME server now.
func (all records) due(d api.Deployment, now time.Time) []string {
	from := issuerOf(d)
	return slices.DeleteFunc(managedHosts(d), func(host string) bool {
		r, found := all[host]
		return !found || api.IsWildcard(host) || !r.due(from, now)
	})
}

// overBudget returns a warning for each host that waits for the budget.
func (all records) overBudget(d api.Deployment, now time.Time) (out api.Conditions) {
	_, waiting := all.withinBudget(d, all.due(d, now), now)
	for _, host := range waiting {
		out = append(out, api.CodeHTTPSUnissued.Of(host, "%s: environments get at most %d a week", untrusted(host), environmentBudget))
	}
	return out
}
