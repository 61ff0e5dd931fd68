package monitoring

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

const (
	// certificateSecret has the certificate and the key that all copies of the programs use, as servers and as clients.
	certificateSecret = "monitoring-certificate"
	certificateName   = "monitoring.devctl"
)

func newKeeper(c kind.Controller) kind.Keeper {
	q := queries{Controller: c, turns: make(chan struct{}, maxQueries)}
	return kind.Keeper{Secrets: []string{certificateSecret}, Pass: keepCertificate, Routes: []kind.Route{
		{Method: http.MethodGet, Path: api.PathPrometheus + "/", Role: api.Viewer, Foreign: true, Handle: q.relay},
		{Method: http.MethodPost, Path: api.PathPrometheus + "/", Role: api.Viewer, Foreign: true, Stream: true, Changes: kind.NoData, Handle: q.relay},
	}}
}

// keepCertificate issues the certificate before a worker gets the programs, and replaces it in time.
func keepCertificate(ctx context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	if !on(*s.Deployment) {
		return nil, nil
	}
	names := append(s.Addresses(api.AlertmanagerUnit), certificateName) // one that moves still runs for a while
	for _, n := range hosts(s.Sorted()) {
		if n.Address != "" && !slices.Contains(names, n.Address) {
			names = append(names, n.Address)
		}
	}
	reason := pki.Pair{Cert: s.Secrets[certificateSecret]}.Due(l.Authority.Cert, names, s.Time)
	if reason == "" {
		return nil, nil
	}
	profile := pki.Profile{CommonName: certificateName, Organization: api.OrgMonitoring, Addresses: names, Server: true, Client: true}
	own, err := l.Authority.Issue(profile, s.Time)
	if err != nil {
		return nil, err
	}
	if err := l.Store.Put(ctx, api.SecretsPrefix+certificateSecret, []byte(own.Cert+own.Key)); err != nil {
		return nil, fmt.Errorf("store the certificate of the monitoring: %w", err)
	}
	s.Secrets[certificateSecret] = own.Cert + own.Key
	l.Log.Info("the monitoring has a new certificate", "reason", reason)
	return nil, nil
}
