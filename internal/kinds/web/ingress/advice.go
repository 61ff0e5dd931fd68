package ingress

import (
	"context"
	"crypto/tls"
	"errors"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"devctl/internal/kinds/kind"
)

// adviceEvery is the time between two requests for a certificate's renewal information (RFC 9773). With it, an ACME
// server announces that it revokes a certificate.
const adviceEvery = 6 * time.Hour

// needAdvice returns the hosts about whose certificates the ACME server should be asked now.
func needAdvice(s kind.State) (hosts []string) {
	if s.Deployment == nil {
		return nil
	}
	from, known := issuerOf(*s.Deployment), key.In(s.Values)
	for _, host := range managedHosts(*s.Deployment) {
		r := known[host]
		ordered := r.Directory != "" && r.Directory == from.directory
		if ordered && s.Time.Before(r.Renew) && s.Time.Sub(r.Advised) >= adviceEvery {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// followAdvice moves renewals forward if the ACME server asks for that. It never delays one.
func followAdvice(ctx context.Context, l kind.Leader, s kind.State) error {
	for _, host := range needAdvice(s) {
		text, err := l.Secret(ctx, secretOf(host))
		if err != nil {
			return err
		}
		advice, err := issuerOf(*s.Deployment).advice(ctx, certificate(text))
		if err != nil && !errors.Is(err, acme.ErrUnsupported) {
			l.Log.Warn("cannot ask when to renew a certificate", "host", host, "error", err)
		}
		err = key.Change(ctx, l.Store, func(all *records) {
			if r, found := (*all)[host]; found {
				(*all)[host] = r.advised(advice, l.Now())
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (r record) advised(advice acme.RenewalInfo, now time.Time) record {
	r.Advised = now
	if advice.HasWindow() && advice.SuggestedWindow.End.Before(r.Renew) {
		r.Renew = advice.SelectedTime
	}
	return r
}

// advice asks when a certificate should be renewed.
func (i issuer) advice(ctx context.Context, c certificate) (acme.RenewalInfo, error) {
	pair, err := tls.X509KeyPair([]byte(c), []byte(c))
	if err != nil {
		return acme.RenewalInfo{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, orderTimeout/4)
	defer cancel()
	client, watcher := i.client()
	defer watcher.CloseIdleConnections()
	return client.GetRenewalInfo(ctx, pair.Leaf)
}
