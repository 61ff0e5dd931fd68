package ingress

import (
	"context"
	"errors"
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

// spareOf returns the secret with a host's spare certificate. Only controllers can read it.
func spareOf(host string) string { return "acme-spare-" + host }

// spare describes a certificate from an ACME server that one from elsewhere has replaced. The host may return to that
// server, which limits how often it issues one.
type spare struct {
	Directory string    `json:"directory"`
	Expires   time.Time `json:"expires"`
}

// prefersSpare reports whether a host should return to its spare certificate.
func (r record) prefersSpare(from issuer, now time.Time) bool {
	usable := from.directory != "" && r.Spare.Directory != r.Directory && now.Before(r.Spare.Expires)
	return usable && (r.Spare.Directory == from.directory || !r.trusted(now))
}

// provide gives each host a certificate without an order, so the proxies never wait for an ACME server. A host keeps
// what it has until an order has worked. The stack's CA signs for the others.
func provide(ctx context.Context, l kind.Leader, s kind.State) (err error) {
	from, known := issuerOf(*s.Deployment), key.In(s.Values)
	ordered := from.directory != ""
	authority := pki.Bundle(l.Authority.Cert).Fingerprint()

	news := records{}
	for _, host := range managedHosts(*s.Deployment) {
		r := known[host]
		switch {
		case r.prefersSpare(from, s.Time):
			r, err = useSpare(ctx, l, host)
		case ordered && (r.Directory != "" || r.trusted(s.Time)), r.Authority == authority && s.Time.Before(r.Renew):
			continue
		default:
			r, err = sign(ctx, l, host, ordered)
		}
		if err != nil {
			break
		}
		news[host] = r
	}
	return errors.Join(err, note(ctx, l.Store, news))
}

func useSpare(ctx context.Context, l kind.Leader, host string) (record, error) {
	text, err := l.Secret(ctx, spareOf(host))
	if err != nil {
		return record{}, fmt.Errorf("read the spare certificate of %s: %w", host, err)
	}
	r, err := certificate(text).describe(host)
	if err != nil {
		return record{}, err
	}
	return r, install(ctx, l.Controller, host, certificate(text))
}

// sign stores a certificate from the stack's CA. If certificates are ordered, it keeps one that has arrived meanwhile.
func sign(ctx context.Context, l kind.Leader, host string, ordered bool) (r record, err error) {
	if !ordered {
		if err := setAside(ctx, l.Controller, host, ""); err != nil {
			return r, err
		}
	}
	err = l.Store(ctx, api.SecretsPrefix+secretOf(host), func(old []byte) ([]byte, error) {
		if r, err = certificate(old).describe(host); err == nil && ordered && r.Directory != "" {
			return old, nil
		}
		profile := pki.Profile{CommonName: fmt.Sprintf("%.64s", host), Organization: "devctl:host", Addresses: []string{host}, Server: true}
		own, err := l.Authority.Issue(profile, l.Now())
		if err != nil {
			return nil, err
		}
		r, err = certificate(own.Cert + own.Key).describe(host)
		r.Authority = pki.Bundle(l.Authority.Cert).Fingerprint()
		return []byte(own.Cert + own.Key), err
	})
	return r, err
}

// keep stores a certificate from an ACME server, and its record.
func keep(ctx context.Context, c kind.Controller, host string, next certificate, r record) error {
	if err := install(ctx, c, host, next); err != nil {
		return err
	}
	return note(ctx, c.Store, records{host: r})
}

// install replaces the certificate of a host. The caller notes its record.
func install(ctx context.Context, c kind.Controller, host string, next certificate) error {
	if err := setAside(ctx, c, host, next.directory()); err != nil {
		return err
	}
	if err := c.Store.Put(ctx, api.SecretsPrefix+secretOf(host), []byte(next)); err != nil {
		return fmt.Errorf("store the certificate of %s: %w", host, err)
	}
	return nil
}

// setAside makes a host's certificate its spare, if it is a trusted one from another ACME server than its successor.
func setAside(ctx context.Context, c kind.Controller, host, successor string) error {
	text, err := c.Secret(ctx, secretOf(host))
	if err != nil && !errors.Is(err, kind.ErrNoSecret) {
		return fmt.Errorf("read the certificate of %s: %w", host, err)
	}
	old, err := certificate(text).describe(host)
	if err != nil || old.Directory == "" || old.Directory == successor || isStaging(old.Directory) {
		return nil
	}

	if err := c.Store.Put(ctx, api.SecretsPrefix+spareOf(host), []byte(text)); err != nil {
		return fmt.Errorf("store the spare certificate of %s: %w", host, err)
	}
	return key.Change(ctx, c.Store, func(all *records) {
		if r, found := (*all)[host]; found {
			r.Spare = spare{Directory: old.Directory, Expires: old.Expires}
			(*all)[host] = r
		}
	})
}

// note stores the records of new certificates. The hosts keep their spares.
func note(ctx context.Context, store kind.Store, news records) error {
	if len(news) == 0 {
		return nil
	}
	return key.Change(ctx, store, func(all *records) {
		if *all == nil {
			*all = records{}
		}
		for host, r := range news {
			r.Spare = (*all)[host].Spare
			(*all)[host] = r
		}
	})
}
