package front

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/web/dnsrecords"
	"devctl/internal/pki"
	"devctl/units"
)

// keeper keeps the certificates while its controller leads.
type keeper struct {
	due wake.Signal // holds one value when a certificate is to be ordered
}

func newKeeper(kind.Controller) kind.Keeper {
	k := keeper{wake.New()}
	return kind.Keeper{Key: key, Secrets: []string{thumbprintSecret}, Pass: k.pass, Work: k.work, Warnings: warnings}
}

// pass creates the secrets that the proxies need before they get a new host, and wakes work.
func (k keeper) pass(ctx context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	var errs []error
	if Used(*s.Deployment) && issuerOf(*s.Deployment).directory != "" && s.Secrets[thumbprintSecret] == "" {
		errs = append(errs, publishThumbprint(ctx, l.Controller))
	}
	errs = append(errs, signMissing(ctx, l, s), noteOwn(ctx, l, s), forgetUnused(ctx, l, s))
	if len(orders(s)) > 0 || len(needAdvice(s)) > 0 {
		k.due.Send()
	}
	return nil, errors.Join(errs...)
}

// signMissing lets the stack's CA sign for each host without a certificate from an ACME server. So the proxies never wait for that server.
func signMissing(ctx context.Context, l kind.Leader, s kind.State) (err error) {
	known, signed := key.In(s.Values), records{}
	ordered, authority := issuerOf(*s.Deployment).directory != "", pki.Bundle(l.Authority.Cert)
	for _, host := range managedHosts(*s.Deployment) {
		r := known[host]
		if ordered && r.Directory != "" || r.Authority == authority.Fingerprint() && s.Time.Before(r.Renew) {
			continue
		}
		if r, err = sign(ctx, l, host, ordered); err != nil {
			break
		}
		signed[host] = r
	}
	if len(signed) == 0 {
		return err
	}
	return errors.Join(err, note(ctx, l.Store, signed))
}

// sign stores a certificate from the stack's CA. If certificates are ordered, it keeps one that has arrived meanwhile.
func sign(ctx context.Context, l kind.Leader, host string, ordered bool) (r record, err error) {
	err = l.Store(ctx, api.SecretsPrefix+secretOf(host), func(old []byte) ([]byte, error) {
		if r, err = certificate(old).describe(host); err == nil && ordered && r.Directory != "" {
			return old, nil
		}
		own, err := l.Authority.Issue(pki.Profile{CommonName: fmt.Sprintf("%.64s", host), Organization: "devctl:host", Addresses: []string{host}, Server: true}, l.Now())
		if err != nil {
			return nil, err
		}
		r, err = certificate(own.Cert + own.Key).describe(host)
		r.Authority = pki.Bundle(l.Authority.Cert).Fingerprint()
		return []byte(own.Cert + own.Key), err
	})
	return r, err
}

// note stores the records of new certificates.
func note(ctx context.Context, store kind.Store, news records) error {
	return key.Change(ctx, store, func(all *records) {
		if *all == nil {
			*all = records{}
		}
		maps.Copy(*all, news)
	})
}

// forgetUnused deletes the certificates of former hosts. One from an ACME server stays while it is valid, because these servers limit how
// often they issue one, and the host may come back.
func forgetUnused(ctx context.Context, l kind.Leader, s kind.State) error {
	hosts := s.Deployment.Hosts()
	for host, r := range key.In(s.Values) {
		if slices.Contains(hosts, host) || r.Directory != "" && s.Time.Before(r.Expires) ||
			slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool { return needs(a, secretOf(host)) }) {
			continue
		}
		// The record goes first. If it outlived the secret, a host that comes back would get no new one.
		err := key.Change(ctx, l.Store, func(all *records) { delete(*all, host) })
		if err == nil {
			err = l.Store.Put(ctx, api.SecretsPrefix+secretOf(host), nil)
		}
		if err != nil {
			return fmt.Errorf("delete the certificate of %s: %w", host, err)
		}
	}
	return nil
}

// needs reports whether an assignment is a proxy that has a file with the secret.
func needs(a api.Assignment, secret string) bool {
	return a.Service == api.ServiceProxy && slices.ContainsFunc(a.Files, func(f api.File) bool { return strings.HasSuffix(f.Content, placeholder(secret)) })
}

// orders returns the hosts that need a certificate from the ACME server now.
func orders(s kind.State) (hosts []string) {
	if s.Deployment == nil {
		return nil
	}
	known := key.In(s.Values)
	hosts, _ = known.withinBudget(*s.Deployment, known.due(*s.Deployment, s.Time), s.Time)
	hosts = slices.DeleteFunc(hosts, func(host string) bool { return dnsrecords.Awaited(s, host) })
	if len(hosts) == 0 || !answers(s) {
		return nil
	}
	return hosts
}

// answers reports whether the endpoint answers challenges. An order would otherwise fail, and count against the server's limits.
func answers(s kind.State) bool {
	proxies := lists.Filter(s.Assignments, func(a api.Assignment) bool {
		n, _ := s.Node(a.Node)
		return n.HoldsEndpoint && a.Service == api.ServiceProxy && !units.IsImage(a.Unit)
	})
	ready := lists.Count(proxies, func(a api.Assignment) bool { return s.Done(a) && needs(a, thumbprintSecret) })
	if s.Deployment.Endpoint.Everywhere() && ready < len(proxies) { // the ACME server may ask any of them
		return false
	}
	return ready > 0
}

// work orders certificates, one after the other, until ctx ends.
func (k keeper) work(ctx context.Context, l kind.Leader) error {
	return k.due.Serve(ctx, func() {
		if err := orderDue(ctx, l); err != nil && ctx.Err() == nil {
			l.Log.Warn("cannot update the certificates of hosts, retrying", "error", err)
		}
	})
}

// orderDue orders the certificates that are due, and stores them or their failures. Then it asks about the others.
func orderDue(ctx context.Context, l kind.Leader) error {
	s, err := l.Look(ctx)
	if err != nil {
		return err
	}
	for _, host := range orders(s) {
		from := issuerOf(*s.Deployment)
		account, err := accountKey(ctx, l.Controller)
		if err != nil {
			return err
		}
		issued, r, problem := from.order(ctx, account, host)
		switch {
		case ctx.Err() != nil: // the next leader tries again
			return context.Cause(ctx)
		case problem != nil:
			l.Log.Warn("cannot get a certificate, retrying", "host", host, "error", problem)
			err = noteFailure(ctx, l, host, from, problem)
		default:
			l.Log.Info("a host has a new certificate", "host", host, "issuer", from.directory, "expires", r.Expires)
			r.Advised = l.Now()
			if temporary(*s.Deployment, host) {
				r.Charged = l.Now()
			}
			err = keep(ctx, l.Store, host, issued, r)
		}
		if err != nil {
			return err
		}
	}
	return followAdvice(ctx, l, s)
}

// keep stores a certificate from an ACME server.
func keep(ctx context.Context, store kind.Store, host string, c certificate, r record) error {
	if err := store.Put(ctx, api.SecretsPrefix+secretOf(host), []byte(c)); err != nil {
		return fmt.Errorf("store the certificate of %s: %w", host, err)
	}
	return note(ctx, store, records{host: r})
}

// noteFailure keeps the host's certificate, and says when to try again.
func noteFailure(ctx context.Context, l kind.Leader, host string, from issuer, problem error) error {
	return key.Change(ctx, l.Store, func(all *records) {
		if r, found := (*all)[host]; found {
			count := r.failed(from).Count + 1
			r.Failure = failure{Issuer: from.hash(), Count: count, Next: l.Now().Add(pauseAfter(count)), Problem: explain(problem)}
			(*all)[host] = r
		}
	})
}
