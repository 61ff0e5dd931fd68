package ingress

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
	if !Used(v.Deployment) {
		return st
	}
	hosts := managedHosts(v.Deployment)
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
	switch own := known.ownSummary(v.Deployment); {
	case len(hosts) == 0:
		text = own
	case own != "":
		text += "; " + own
	}
	st.Rows = []api.KindStatus{{Name: Row, Text: text}}
	if len(hosts) > 0 && from.directory != "" {
		st.Details = append(st.Details, viaACME{})
	}
	return st
}

// viaACME marks the status of a stack that gets certificates from an ACME server.
type viaACME struct{}

func (viaACME) AddTo(st *api.Status) { st.ACME = true }

func metrics(s kind.State, _ api.Status, to metric.Subject) {
	own := key.In(s.Values).own(*s.Deployment)
	for _, host := range s.Deployment.Hosts() {
		r, of := key.In(s.Values)[host], kind.Of(to, "host", host)
		if users, found := own[host]; found {
			r.Issued, r.Expires = users.Issued, users.Expires
		}
		kind.AddExpiry(of, r.Expires)
		if !r.Issued.IsZero() {
			of.Add("devctl_certificate_lifetime_seconds", "Time for which the certificate was issued.", r.Expires.Sub(r.Issued).Seconds())
		}
	}
}
