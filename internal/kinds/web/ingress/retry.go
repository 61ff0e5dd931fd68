package ingress

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// checkEvery is the time between two checks of the hosts that the issuer has not reached.
const checkEvery = 15 * time.Second

// unreached returns the hosts whose last challenge has not reached the stack.
func unreached(s kind.State) []string {
	if s.Deployment == nil {
		return nil
	}
	from, known := issuerOf(*s.Deployment), key.In(s.Values)
	return lists.Filter(managedHosts(*s.Deployment), func(host string) bool {
		f := known[host].failed(from)
		return f.Count > 0 && f.Cause.inPath()
	})
}

// checkUnreached ends the pauses of the hosts that have come to lead to the stack.
func (k *keeper) checkUnreached(ctx context.Context, l kind.Leader, s kind.State) error {
	hosts := unreached(s)
	due := orders(s) // a later check is compared with what their order has met
	if l.Now().Sub(k.checked).Abs() >= checkEvery {
		k.checked = l.Now()
	} else {
		hosts = lists.Filter(hosts, func(host string) bool { return slices.Contains(due, host) })
	}

	seen := make([]reachability, len(hosts))
	var checks sync.WaitGroup
	for i, host := range hosts {
		checks.Go(func() {
			seen[i] = k.network.check(ctx, host, s.Deployment.Endpoint.Public(), s.Secrets[thumbprintSecret])
		})
	}
	checks.Wait()

	for i, host := range hosts {
		change := func(f failure) failure { return f.checked(seen[i], l.Now()) }
		if f := key.In(s.Values)[host].Failure; change(f) == f {
			continue
		}
		if err := changeFailures(ctx, l.Store, []string{host}, change); err != nil {
			return err
		}
	}
	return nil
}

// changeFailures changes the failures of those hosts that have one.
func changeFailures(ctx context.Context, store kind.Store, hosts []string, change func(failure) failure) error {
	return key.Change(ctx, store, func(all *records) {
		for _, host := range hosts {
			if r := (*all)[host]; r.Failure.Count > 0 {
				r.Failure = change(r.Failure)
				(*all)[host] = r
			}
		}
	})
}

// retryRoute lets `up` and `deploy` end the pauses. Their machine may see a change that the leader cannot.
func retryRoute(c kind.Controller) kind.Route {
	handle := func(w http.ResponseWriter, r *http.Request, req api.CertificateRetry) error {
		s, err := c.Look(r.Context())
		if err == nil {
			err = changeFailures(r.Context(), c.Store, req.Hosts, func(f failure) failure { return f.retried(s.Time) })
		}
		if err != nil {
			return c.Unavailable(r.Context(), err)
		}
		return httpbody.OK(w, struct{}{})
	}
	return kind.Route{Method: http.MethodPost, Path: api.PathCertificateRetry, Role: api.Operator, Changes: kind.NoData, Handle: httpbody.WithJSON(handle)}
}
