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

// Commands find the problems of a host in the status by these starts.

func untrusted(host string) string  { return host + " has no certificate that browsers trust yet" }
func previous(host string) string   { return host + " still has its previous certificate" }
func unrenewed(host string) string  { return "the certificate of " + host + " was not renewed" }
func incomplete(host string) string { return "clients cannot verify your certificate of " + host + "," }
func waits(host string) string      { return host + " waits for a certificate" }

func findProblem(st api.Status, starts ...string) (problem string, found bool) {
	return lists.Find(st.Problems, func(p string) bool {
		return slices.ContainsFunc(starts, func(start string) bool { return strings.HasPrefix(p, start) })
	})
}

// Ordering reports whether a status says that the order of a host's certificate is due or in progress.
func Ordering(st api.Status, host string) bool {
	_, found := findProblem(st, waits(host))
	return found
}

// WhyMissing returns the problem in a status that says why a host lacks a trusted, current certificate from the issuer.
func WhyMissing(st api.Status, host string) (problem string, found bool) {
	return findProblem(st, untrusted(host), previous(host), unrenewed(host))
}

// WhyIncomplete returns the problem in a status that says what the user's certificate of a host lacks.
func WhyIncomplete(st api.Status, host string) (problem string, found bool) {
	return findProblem(st, incomplete(host))
}

func date(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// notes returns the orders in progress, and what follows from the choice of a staging server.
func notes(s kind.State) (out []string) {
	from, known := issuerOf(*s.Deployment), key.In(s.Values)
	due, _ := known.withinBudget(*s.Deployment, known.due(*s.Deployment, s.Time), s.Time)
	for _, host := range managedHosts(*s.Deployment) {
		r := known[host]
		switch isDue := slices.Contains(due, host); {
		case isDue && !r.trusted(s.Time) && !isStaging(from.directory):
			out = append(out, waits(host)+" that browsers trust, from "+nameOf(from.directory))
		case isDue && (r.Directory != from.directory || r.failed(from).Count > 0):
			out = append(out, waits(host)+" from "+nameOf(from.directory))
		case r.Directory == from.directory && isStaging(from.directory):
			out = append(out, untrusted(host)+": "+stagingAdvice(from))
		case r.outranks(from, s.Time) && s.Time.Before(r.Renew):
			out = append(out, r.keptProblem(host, from))
		}
	}
	return out
}

func stagingAdvice(from issuer) string {
	return fmt.Sprintf("%s is a staging server; for visitors, remove or change %s", nameOf(from.directory), directoryKey)
}

func (r record) keptProblem(host string, from issuer) string {
	return fmt.Sprintf("%s, which expires on %s: %s", previous(host), date(r.Expires), stagingAdvice(from))
}

// warnings returns the failed orders, with what clients get meanwhile.
func warnings(s kind.State) (out []string) {
	if s.Deployment == nil {
		return nil
	}
	from, known := issuerOf(*s.Deployment), key.In(s.Values)
	for _, host := range managedHosts(*s.Deployment) {
		switch r := known[host]; {
		case api.IsWildcard(host) && from.directory != "": // of an environment
			out = append(out, untrusted(host)+": devctl cannot order one for a wildcard")
		case r.outranks(from, s.Time) && !s.Time.Before(r.Renew):
			out = append(out, r.keptProblem(host, from))
		case r.failed(from).Count > 0:
			out = append(out, r.failedProblem(*s.Deployment, host, s.Time))
		}
	}
	return slices.Concat(out, known.overBudget(*s.Deployment, s.Time), known.ownWarnings(*s.Deployment, s.Time))
}

// failedProblem says what clients get, why the order has failed, and what the user can do.
func (r record) failedProblem(d api.Deployment, host string, now time.Time) string {
	from := issuerOf(d)
	var state string
	switch {
	case r.Directory != "" && !now.Before(r.Expires):
		state = "the certificate of " + host + " has expired"
	case !r.trusted(now):
		state = untrusted(host)
	case r.Directory != from.directory:
		state = fmt.Sprintf("%s, which expires on %s, and none from %s", previous(host), date(r.Expires), nameOf(from.directory))
	default:
		state = unrenewed(host) + ", and expires on " + date(r.Expires)
	}

	f := r.Failure
	layout := time.TimeOnly
	if date(f.Next) != date(now) {
		layout = time.DateTime
	}
	parts := []string{f.Problem, f.advice(d), "the next try is at " + f.Next.UTC().Format(layout) + " UTC"}
	return state + ": " + strings.Join(lists.Without(parts, []string{""}), "; ")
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
