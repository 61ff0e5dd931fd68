package ingress

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/web/externalbalancer"
)

func untrusted(host string) string { return host + " has no certificate that browsers trust yet" }

func previous(host string) string { return host + " still has its previous certificate" }

func date(t time.Time) string { return t.UTC().Format(time.DateOnly) }

func conditions(s kind.State) api.Conditions {
	failed := warnings(s)
	return slices.Concat(failed, expiring(s, failed.With(api.CodeHTTPSUnissued)), notes(s))
}

// lastDays is how long before its end a certificate that is not renewed becomes urgent.
const lastDays = 14 * 24 * time.Hour

// expiring returns those of the hosts without a new certificate whose old one ends soon.
func expiring(s kind.State, unissued api.Conditions) (out api.Conditions) {
	known := key.In(s.Values)
	for _, failed := range unissued {
		host, r := failed.Subject, known[failed.Subject]
		if r.Directory != "" && r.Expires.Sub(s.Time) < min(lastDays, r.Expires.Sub(r.Issued)/4) {
			c := api.CodeHTTPSInvalid.Of(host, "browsers reject %s from %s on, unless it gets a new certificate", host, date(r.Expires))
			out = append(out, c.WithNext("%s", failed.Next))
		}
	}
	return out
}

// notes returns the orders in progress, and what follows from the choice of a staging server.
func notes(s kind.State) (out api.Conditions) {
	from, known := issuerOf(*s.Deployment), key.In(s.Values)
	due, _ := known.withinBudget(*s.Deployment, known.due(*s.Deployment, s.Time), s.Time)
	for _, host := range managedHosts(*s.Deployment) {
		r := known[host]
		switch isDue := slices.Contains(due, host); {
		case isDue && !r.trusted(s.Time) && !isStaging(from.directory):
			out = append(out, api.CodeHTTPSOrdering.Of(host, "%s waits for a certificate that browsers trust, from %s", host, nameOf(from.directory)))
		case isDue && (r.Directory != from.directory || r.failed(from).Count > 0):
			out = append(out, api.CodeHTTPSOrdering.Of(host, "%s waits for a certificate from %s", host, nameOf(from.directory)))
		case r.Directory == from.directory && isStaging(from.directory):
			out = append(out, fromStaging(api.CodeHTTPSStaging, host, untrusted(host), from))
		case r.outranks(from, s.Time) && s.Time.Before(r.Renew):
			out = append(out, fromStaging(api.CodeHTTPSStaging, host, r.kept(host), from))
		}
	}
	return out
}

// fromStaging explains the state of a host whose issuer is a staging server.
func fromStaging(code api.Code, host, state string, from issuer) api.Condition {
	c := code.Of(host, "%s: %s is a staging server", state, nameOf(from.directory))
	return c.WithNext("for visitors, remove or change %s", directoryKey)
}

func (r record) kept(host string) string {
	return previous(host) + ", which expires on " + date(r.Expires)
}

// warnings returns the failed orders, with what clients get meanwhile.
func warnings(s kind.State) (out api.Conditions) {
	from, known := issuerOf(*s.Deployment), key.In(s.Values)
	for _, host := range managedHosts(*s.Deployment) {
		switch r := known[host]; {
		case api.IsWildcard(host) && from.directory != "": // of an environment
			out = append(out, api.CodeHTTPSUnissued.Of(host, "%s: devctl cannot order one for a wildcard", untrusted(host)))
		case r.outranks(from, s.Time) && !s.Time.Before(r.Renew):
			out = append(out, fromStaging(api.CodeHTTPSUnissued, host, r.kept(host), from))
		case r.failed(from).Count > 0:
			out = append(out, r.failedProblem(*s.Deployment, host, s.Time))
		}
	}
	return slices.Concat(out, known.overBudget(*s.Deployment, s.Time), known.ownWarnings(*s.Deployment, s.Time))
}

// failedProblem says what clients get, why the order has failed, and what the user can do.
func (r record) failedProblem(d api.Deployment, host string, now time.Time) api.Condition {
	from := issuerOf(d)
	var state string
	switch {
	case r.Directory != "" && !now.Before(r.Expires):
		state = "the certificate of " + host + " has expired"
	case !r.trusted(now):
		state = untrusted(host)
	case r.Directory != from.directory:
		state = r.kept(host) + ", and none from " + nameOf(from.directory)
	default:
		state = "the certificate of " + host + " was not renewed, and expires on " + date(r.Expires)
	}

	f := r.Failure
	layout := time.TimeOnly
	if date(f.Next) != date(now) {
		layout = time.DateTime
	}
	next := []string{f.advice(d), "the next try is at " + f.Next.UTC().Format(layout) + " UTC"}
	c := api.CodeHTTPSUnissued.Of(host, "%s: %s", state, f.Problem)
	return c.WithNext("%s", strings.Join(lists.Without(next, []string{""}), "; "))
}

// advice returns what the user can do about a failure, or "" if only the issuer's words can tell.
func (f failure) advice(d api.Deployment) string {
	name := nameOf(issuerOf(d).directory)
	target := strings.Join(d.Endpoint.Public(), " or ")
	if externalbalancer.Used(d) {
		target = "the load balancer"
	}

	switch {
	case f.Cause == causeLimit:
		return "wait for the end of this rate limit, or use your own certificate in " + CertificateKey
	case f.Cause == causeOutage:
		return name + " is down, or the main nodes cannot reach it"
	case f.Cause == causeCAA:
		return "allow " + name + " in the CAA records of the domain"
	case !f.Cause.inPath():
		return ""
	case f.Cause == causeDNS:
		return "its DNS records must lead to " + target
	case f.Cause == causeResponse:
		return "another server has answered: its DNS records must only lead to " + target + ", or to a CDN that passes challenges on"
	case f.Seen.Resolves:
		return fmt.Sprintf("open port %d of %s to all clients", api.HTTPPort, target)
	}
	return fmt.Sprintf("its DNS records must lead to %s, where port %d must be open", target, api.HTTPPort)
}
