package ingress

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/failures"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/web/dnsrecords"
)

// keeper keeps the certificates while its controller leads.
type keeper struct {
	due     wake.Signal // holds one value when there may be work
	network network
	checked time.Time // when work has last checked the unreached hosts
}

func newKeeper(c kind.Controller) kind.Keeper {
	k := &keeper{due: wake.New(), network: systemNetwork}
	return kind.Keeper{
		Key: key, Secrets: []string{thumbprintSecret, tokensSecret}, Wakes: true, Routes: []kind.Route{retryRoute(c)},
		Pass: k.pass, Work: k.work,
	}
}

// pass creates the secrets that the proxies need before they get a new host, and wakes work.
func (k *keeper) pass(ctx context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	err := errors.Join(prepareChallenges(ctx, l.Controller, s), provide(ctx, l, s), copyOwn(ctx, l, s), forgetUnused(ctx, l, s))
	if len(orders(s)) > 0 || len(unreached(s)) > 0 || len(needAdvice(s)) > 0 {
		k.due.Send()
	}
	return nil, err
}

// forgetUnused deletes the certificates of former hosts. One from an ACME server stays while it is valid, because these servers limit how
// often they issue one, and the host may come back.
func forgetUnused(ctx context.Context, l kind.Leader, s kind.State) error {
	hosts := s.Deployment.Hosts()
	for host, r := range key.In(s.Values) {
		if slices.Contains(hosts, host) || r.Directory != "" && s.Time.Before(r.Expires) || s.Time.Before(r.Spare.Expires) ||
			slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool { return needs(a, secretOf(host)) }) {
			continue
		}
		// The record goes first. If it outlived the secret, a host that comes back would get no new one.
		err := key.Change(ctx, l.Store, func(all *records) { delete(*all, host) })
		if err == nil {
			err = errors.Join(l.Store.Put(ctx, api.SecretsPrefix+secretOf(host), nil), l.Store.Put(ctx, api.SecretsPrefix+spareOf(host), nil))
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
	if len(hosts) == 0 || len(challenged(s)) == 0 {
		return nil
	}
	return hosts
}

// work orders certificates until ctx ends.
func (k *keeper) work(ctx context.Context, l kind.Leader) error {
	return k.due.Serve(ctx, func() {
		if err := k.round(ctx, l); err != nil && ctx.Err() == nil {
			l.Log.Warn("cannot update the certificates of hosts, retrying", "error", err)
		}
	})
}

// round checks the hosts that the issuer has not reached, and orders the certificates that are due, one after the
// other. Then it asks about the others.
func (k *keeper) round(ctx context.Context, l kind.Leader) error {
	s, err := l.Look(ctx)
	if err != nil {
		return err
	}
	if err := k.checkUnreached(ctx, l, s); err != nil {
		return err
	}

	s, err = l.Look(ctx)
	if err != nil {
		return err
	}
	for _, host := range orders(s) {
		if err := k.order(ctx, l, s, host); err != nil {
			return err
		}
	}
	return followAdvice(ctx, l, s)
}

// order stores a new certificate of a host, or why there is none and when to try again.
func (k *keeper) order(ctx context.Context, l kind.Leader, s kind.State, host string) error {
	account, err := accountKey(ctx, l.Controller)
	if err != nil {
		return err
	}

	from := issuerOf(*s.Deployment)
	issued, r, failed := from.order(ctx, account, host, solver{leader: l, network: k.network, proxies: challenged(s)})
	if ctx.Err() != nil { // the next leader tries again
		return context.Cause(ctx)
	}
	if failed != nil {
		l.Log.Warn("cannot get a certificate, retrying", "host", host, "error", failed.error, failures.HasCondition)
		return key.Change(ctx, l.Store, func(all *records) {
			if r, found := (*all)[host]; found {
				r.Failure = r.failed(from).after(from, *failed, l.Now())
				(*all)[host] = r
			}
		})
	}

	l.Log.Info("a host has a new certificate", "host", host, "issuer", from.directory, "expires", r.Expires)
	r.Advised = l.Now()
	if temporary(*s.Deployment, host) {
		r.Charged = l.Now()
	}
	return keep(ctx, l.Controller, host, issued, r)
}
