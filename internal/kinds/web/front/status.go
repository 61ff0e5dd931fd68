package front

import (
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
)

// Row is the name of the front's row in the status.
const Row = "https"

func status(v kind.View) (st kind.Status) {
	hosts := v.Deployment.Hosts()
	if len(hosts) == 0 {
		return st
	}
	from, known := issuerOf(v.Deployment), key.In(v.Values)
	var issued int
	var first time.Time
	for _, host := range hosts {
		r, found := known[host]
		event := api.Event{Level: kind.Info}
		if found && r.Directory == from.directory {
			if issued++; first.IsZero() || r.Expires.Before(first) {
				first = r.Expires
			}
			event.Message = fmt.Sprintf("%s has a certificate from %s until %s", host, nameOf(r.Directory), r.Expires.UTC().Format(time.DateTime))
		}
		if problem := r.failed(from).Problem; problem != "" {
			event = api.Event{Level: kind.Warning, Message: fmt.Sprintf("%s has issued no new certificate for %s: %s", nameOf(from.directory), host, problem)}
		}
		st.Lines = append(st.Lines, kind.Line{About: "host " + host, Event: event})
	}
	text := fmt.Sprintf("%d/%d certificates from %s", issued, len(hosts), nameOf(from.directory))
	if issued > 0 {
		text += ", valid until " + first.UTC().Format(time.DateOnly)
	}
	st.Rows = []api.KindStatus{{Name: Row, Text: text}}
	return st
}

func metrics(s kind.State, _ api.Status, to metric.Subject) {
	for _, host := range s.Deployment.Hosts() {
		r, of := key.In(s.Values)[host], kind.Of(to, "host", host)
		kind.AddExpiry(of, r.Expires)
		if !r.Issued.IsZero() {
			of.Add("devctl_certificate_lifetime_seconds", "Time for which the certificate was issued.", r.Expires.Sub(r.Issued).Seconds())
		}
	}
}

// warnings returns the failed orders, with what clients get meanwhile.
func warnings(s kind.State) (out []string) {
	if s.Deployment == nil {
		return nil
	}
	from, known := issuerOf(*s.Deployment), key.In(s.Values)
	for _, host := range s.Deployment.Hosts() {
		r := known[host]
		f := r.failed(from)
		if f.Count == 0 {
			continue
		}
		state := fmt.Sprintf("the certificate of %s was not renewed, and expires on %s", host, r.Expires.UTC().Format(time.DateOnly))
		switch {
		case r.Directory == "":
			state = host + " has no certificate that browsers trust yet"
		case !s.Time.Before(r.Expires):
			state = "the certificate of " + host + " has expired"
		}
		out = append(out, fmt.Sprintf("%s: %s; %s must reach it at %s, port %d; the next try is at %s UTC",
			state, f.Problem, nameOf(from.directory), s.Deployment.Endpoint.Address, api.HTTPPort, f.Next.UTC().Format(time.TimeOnly)))
	}
	return append(out, known.overBudget(*s.Deployment, s.Time)...)
}
