package dnsrecords

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/failures"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/kind"
)

const (
	lookPause    = 2 * time.Second
	retryPause   = 20 * time.Second
	spreadTime   = 10 * time.Second // until all name servers of a zone have a new record
	recheckPause = 5 * time.Minute  // until a change by someone else is repaired
)

// key contains what all controllers must know.
const key kind.Key[memory] = api.KeyRoot + "records"

type memory struct {
	Since   int64  `json:"since"`             // see owner
	Problem string `json:"problem,omitempty"` // of the last update, one on each line
	// Tried is when each host first got its records, or failed to.
	Tried map[string]time.Time `json:"tried,omitempty"`
	// Left is since when the records lack the address of a server, by node.
	Left map[string]time.Time `json:"left,omitempty"`
}

// next returns the memory after an update of these hosts.
func (m memory) next(hosts []string, now time.Time) memory {
	next := memory{Since: cmp.Or(m.Since, now.Unix()), Tried: map[string]time.Time{}}
	for _, host := range hosts {
		next.Tried[host] = cmp.Or(m.Tried[host], now)
	}
	return next
}

// left returns the value of Left once the records have these addresses.
func (m memory) left(d api.Deployment, addresses []string, now time.Time) map[string]time.Time {
	out := map[string]time.Time{}
	for node, address := range d.Endpoint.Servers {
		if !slices.Contains(addresses, address) {
			out[node] = cmp.Or(m.Left[node], now)
		}
	}
	return out
}

// Cached reports whether clients may still have the address of a server from the stack's records.
func Cached(s kind.State, node string) bool {
	if !wanted(s) || !s.Deployment.Endpoint.Everywhere() {
		return false
	}
	left, found := key.In(s.Values).Left[node]
	return !found || s.Time.Sub(left) < ttl+spreadTime
}

func wanted(s kind.State) bool { return s.Deployment != nil && Used(*s.Deployment) }

// Awaited reports whether a host is about to get its records. An ACME server would not find it yet.
func Awaited(s kind.State, host string) bool {
	tried, found := key.In(s.Values).Tried[host]
	return Covers(*s.Deployment, host) && (!found || s.Time.Sub(tried) < spreadTime)
}

func newKeeper(kind.Controller) kind.Keeper {
	due := wake.New()
	work := func(ctx context.Context, l kind.Leader) error {
		return due.Serve(ctx, func() { follow(ctx, l) })
	}
	return kind.Keeper{Key: key, Secrets: []string{Secret}, Pass: kind.WakeIf(due, wanted), Work: work}
}

func warnings(s kind.State) (out api.Conditions) {
	if !wanted(s) {
		return nil
	}
	for line := range strings.Lines(key.In(s.Values).Problem) {
		out = append(out, api.CodeDNSFailing.Of("", "DNS records do not follow the servers: %s", strings.TrimSpace(line)))
	}
	return out
}

// follow updates the records while the stack wants them.
func follow(ctx context.Context, l kind.Leader) {
	f := follower{Leader: l, probes: probes{port: api.HTTPPort}}
	for range backoff.Ticks(ctx, lookPause) {
		s, err := l.Look(ctx)
		if err == nil && !wanted(s) {
			return
		}
		if err == nil {
			err = f.update(ctx, s)
		}
		if err != nil && ctx.Err() == nil {
			l.Log.Warn("cannot update the DNS records, retrying", "error", err, failures.HasCondition)
		}
	}
}

// follower only calls the provider after a change or a pause, because providers limit requests.
type follower struct {
	kind.Leader
	probes probes
	last   string    // the input of the last update
	next   time.Time // when to repeat it
}

func (f *follower) update(ctx context.Context, s kind.State) error {
	d := *s.Deployment
	hosts, addresses := hostsOf(d), f.probes.answering(ctx, s)
	if len(addresses) == 0 { // resolvers would remember for long that a host has no address
		return nil
	}
	input := fmt.Sprint(hosts, addresses, d.Settings, s.Secrets[Secret])
	if input == f.last && s.Time.Before(f.next) {
		return nil
	}
	if err := f.Confirm(ctx); err != nil { // a leader that is cut off would remove all other servers
		return err
	}
	known := key.In(s.Values).next(hosts, s.Time)
	zone := ZoneOf(d, s.Secrets[Secret])
	zone.owner.since = known.Since
	problem := zone.point(ctx, hosts, addresses)
	f.next = s.Time.Add(recheckPause)
	if problem == nil { // otherwise, any address may be in the records
		known.Left = key.In(s.Values).left(d, addresses, s.Time)
	}
	if problem != nil {
		known.Problem, f.next = problem.Error(), s.Time.Add(retryPause)
	} else if input != f.last {
		f.Log.Info("the DNS records are up to date", "addresses", addresses)
	}
	f.last = input
	if err := key.Change(ctx, f.Store, func(stored *memory) { *stored = known }); err != nil {
		return err
	}
	return problem
}
