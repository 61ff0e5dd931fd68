package routes

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
	"devctl/units"
)

const (
	idlePause     = 5 * time.Second // between two questions to a proxy without visitors
	unreachedTime = 2 * time.Second // until an instance counts as unreached
	maxUnreached  = 32              // addresses in a heartbeat
)

// Reach reports whether visitors get through the proxies to the instances, and whether these answer with errors. A node
// cannot see that by itself.
var Reach = kind.Kind{
	Health: kind.Health{Status: reachStatus},
	Agent:  kind.Agent{Roles: []api.Role{api.RoleWorker}, Run: watchProxy},
}

// watchProxy reports what this node's proxy knows about the instances of sites, until ctx ends.
func watchProxy(ctx context.Context, n kind.Node) error {
	var answers answerWatch
	var unreached unreachedWatch
	var last api.NodeRecord
	for pause := idlePause; backoff.Sleep(ctx, pause) == nil; {
		var stats haproxy.SiteStats
		var err error
		if slices.Contains(servicesProxy.read().Published, api.HTTPSPort) {
			stats, err = haproxy.AskSiteStats(ctx, api.ServicesProxySocket)
		}

		now := time.Now()
		if err == nil { // it does not answer during a reload, and its unit shows if it does not run
			answers.observe(stats, now)
		}
		lasting := unreached.observe(stats.Unreached(), now)

		failing, lastFailed := answers.failing(now)
		news := !slices.Equal(failing, last.Failing) || !slices.Equal(lastFailed, last.LastFailed) // `deploy` waits for it
		report := kind.Report{News: news, Fill: func(r *api.NodeRecord) {
			r.Unreached = lasting
			r.Failing = failing
			r.LastFailed = lastFailed
		}}
		report.Fill(&last)
		n.Report(report)

		pause = idlePause
		if answers.visited() || len(unreached.since) > 0 {
			pause = n.Pace()
		}
	}
	return context.Cause(ctx)
}

// unreachedWatch knows since when the proxy has not reached instances.
type unreachedWatch struct {
	since map[string]time.Time // by address
}

// observe takes the addresses that the proxy does not reach now, and returns those for which this lasts.
func (w *unreachedWatch) observe(addresses []string, now time.Time) (lasting []string) {
	since := map[string]time.Time{}
	for _, address := range addresses {
		since[address] = cmp.Or(w.since[address], now)
		if now.Sub(since[address]) >= unreachedTime {
			lasting = append(lasting, address)
		}
	}
	w.since = since
	return firstOf(lasting, maxUnreached)
}

// cutOff is an instance of this service that runs, but that no visitor reaches.
type cutOff string

func (service cutOff) AddTo(st *api.Status) {
	for i, s := range st.Services {
		if s.Name == string(service) {
			st.Services[i].Ready = max(0, s.Ready-1)
		}
	}
}

// reachStatus names the ready instances that proxies do not reach. If no proxy with visitors does, one is not ready.
// It also names the failing services.
func reachStatus(v kind.View) (st kind.Status) {
	entries := entries(v)
	st = answerStatus(v, entries)
	if lacksProxy(v, entries) {
		st.Add(api.CodeProxyDown.Of("", "no proxy serves the stack's hosts and ports").WithNext("see why: devctl logs services-proxy"))
	}
	reporting := lists.Filter(v.Nodes, func(n api.NodeRecord) bool { return len(n.Unreached) > 0 })
	if len(reporting) == 0 {
		return st
	}

	for _, a := range v.Assignments {
		node, live := v.Node(a.Node)
		if a.Instance == nil || a.Once() || a.Retires() || !live || !v.Units.Done(a) {
			continue
		}
		fails := func(proxy api.NodeRecord) bool { return misses(proxy, node.Address, a.Instance) }
		failing := lists.Map(lists.Filter(reporting, fails), func(n api.NodeRecord) string { return n.Name })
		if len(failing) == 0 {
			continue
		}

		c := api.CodeInstanceCutOff.Of(a.Service, "the proxy on %s does not reach %s on %s", strings.Join(failing, ", "), a.Service, a.Node)
		st.Add(c.On(a.Node).WithNext("check the firewalls and the network of these nodes"))
		if lists.Count(entries, fails) == len(entries) {
			st.Details = append(st.Details, cutOff(a.Service))
		}
	}
	return st
}

// misses reports whether the proxy of a node gets no answer from an instance at this address.
func misses(proxy api.NodeRecord, address string, i *api.Instance) bool {
	return slices.ContainsFunc(i.SitePorts, func(port int) bool {
		checked := kind.HostPort(address, cmp.Or(i.ReadyPorts[port], i.Ports[port]))
		return slices.Contains(proxy.Unreached, checked)
	})
}

// entries returns the live nodes at which visitors arrive.
func entries(v kind.View) []api.NodeRecord {
	return lists.Filter(v.Nodes, func(n api.NodeRecord) bool {
		return n.Has(api.RoleWorker) && (len(v.Holders) == 0 || slices.Contains(v.Holders, n.Name))
	})
}

// lacksProxy reports whether services have clients outside the stack, and no proxy runs where these arrive.
func lacksProxy(v kind.View, entries []api.NodeRecord) bool {
	serves := func(n api.NodeRecord) bool { return v.Units[n.Name][units.ServicesProxyName].Serves() }
	return slices.ContainsFunc(v.Deployment.Services, api.Service.IsPublic) && !slices.ContainsFunc(entries, serves)
}
