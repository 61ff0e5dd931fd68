package routes

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

// A service is failing if nine in ten of its latest answers are errors, and this lasts a few seconds.
const (
	minAnswers  = 10
	minDuration = 3 * time.Second
	answerAge   = 5 * time.Minute  // older ones do not count
	lastAge     = 10 * time.Second // for how long one failed answer is news
	maxFailing  = 32               // services in a heartbeat
)

// tally counts answers.
type tally struct{ answers, failures int }

func (t tally) plus(other tally) tally {
	return tally{t.answers + other.answers, t.failures + other.failures}
}

func (t tally) mostlyFailed() bool { return t.answers > 0 && 10*t.failures >= 9*t.answers }

// sample has the answers between two looks at the proxy.
type sample struct {
	tally
	at time.Time
}

// instanceAnswers is what a proxy has got from one instance.
type instanceAnswers struct {
	service string
	added   tally // since the last look
	wasDown bool  // since then
	up      bool
	latest  []sample // the fewest that have minAnswers
}

// sum returns the answers in some samples.
func sum(samples []sample) (all tally) {
	for _, s := range samples {
		all = all.plus(s.tally)
	}
	return all
}

// after returns the instance with the samples that it had before, and a new one. An instance that was down starts
// without any, because it may be another version.
func (i instanceAnswers) after(before instanceAnswers, now time.Time) instanceAnswers {
	if i.wasDown {
		return i
	}
	i.latest = slices.DeleteFunc(before.latest, func(s sample) bool { return now.Sub(s.at) > answerAge })
	return i.with(sample{i.added, now})
}

// with returns the instance with one more sample.
func (i instanceAnswers) with(s sample) instanceAnswers {
	if s.answers > 0 {
		i.latest = append(i.latest, s)
	}
	for len(i.latest) > 0 && sum(i.latest[1:]).answers >= minAnswers {
		i.latest = i.latest[1:]
	}
	return i
}

// last returns its latest sample, or the zero value.
func (i instanceAnswers) last() sample {
	if len(i.latest) == 0 {
		return sample{}
	}
	return i.latest[len(i.latest)-1]
}

// answerWatch finds the failing services in the counters of a proxy. The zero value is ready for use.
type answerWatch struct {
	servers      map[string]haproxy.SiteServer // by name
	instances    map[string]instanceAnswers    // by address
	ownErrors    map[string]int                // by service
	failingSince map[string]time.Time          // by service
}

// observe takes the proxy's latest counters. The first ones do not count, because their age is unknown.
func (w *answerWatch) observe(stats haproxy.SiteStats, now time.Time) {
	servers := map[string]haproxy.SiteServer{}
	for _, s := range stats.Servers {
		servers[s.Name] = s
	}
	instances := countByInstance(stats.Servers, w.servers)
	if w.instances != nil {
		for name, s := range w.servers {
			if _, stays := servers[name]; !stays {
				w.ownErrors[s.Service] += s.Failures // they now look like the proxy's own
			}
		}
		for address, i := range instances {
			instances[address] = i.after(w.instances[address], now)
		}
		for service, count := range stats.OwnErrors {
			blame(instances, service, count-w.ownErrors[service], now)
		}
	}
	w.servers = servers
	w.instances = instances
	w.ownErrors = map[string]int{}
	maps.Copy(w.ownErrors, stats.OwnErrors)

	failingSince := map[string]time.Time{}
	for service, latest := range w.byService() {
		if latest.mostlyFailed() {
			failingSince[service] = cmp.Or(w.failingSince[service], now)
		}
	}
	w.failingSince = failingSince
}

// blame adds the proxy's own errors to the running instances of a service, which take turns. The proxy does not say
// which one has given no answer. If none runs, the status has a better explanation.
func blame(instances map[string]instanceAnswers, service string, errors int, now time.Time) {
	if errors <= 0 {
		return
	}

	var next string
	for address, i := range instances {
		if i.service == service && i.up && (next == "" || i.last().at.Before(instances[next].last().at)) {
			next = address
		}
	}
	if next != "" {
		instances[next] = instances[next].with(sample{tally{errors, errors}, now})
	}
}

// countByInstance adds what all backends have counted since the last look. It leaves out the servers that only repeat an instance.
func countByInstance(servers []haproxy.SiteServer, last map[string]haproxy.SiteServer) map[string]instanceAnswers {
	instances := map[string]instanceAnswers{}
	for _, s := range servers {
		if s.Checked {
			instances[s.Address] = instanceAnswers{service: s.Service}
		}
	}

	for _, s := range servers {
		if i, found := instances[s.Address]; found {
			before := last[s.Name]
			i.added = i.added.plus(addedTo(s, before))
			i.wasDown = i.wasDown || s.Checked && before.Checked && s.Downs > before.Downs
			i.up = i.up || s.Checked && !s.Down
			instances[s.Address] = i
		}
	}
	return instances
}

// addedTo returns the answers that a server has given since an earlier look.
func addedTo(s, before haproxy.SiteServer) tally {
	added := tally{s.Answers - before.Answers, s.Failures - before.Failures}
	if added.failures < 0 || added.answers < added.failures { // a reload has reset the counters
		return tally{s.Answers, s.Failures}
	}
	return added
}

// byService returns the latest answers of each service.
func (w *answerWatch) byService() map[string]tally {
	all := map[string]tally{}
	for _, i := range w.instances {
		all[i.service] = all[i.service].plus(sum(i.latest))
	}
	return all
}

// visited reports whether any instance has answered lately.
func (w *answerWatch) visited() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(w.byService())), func(t tally) bool { return t.answers > 0 })
}

// failing returns the sorted services that are failing, and the others whose last answers have failed.
func (w *answerWatch) failing(now time.Time) (failing, lastFailed []string) {
	latest := w.byService()
	for service, since := range w.failingSince {
		if latest[service].answers >= minAnswers && now.Sub(since) >= minDuration {
			failing = append(failing, service)
		}
	}

	for _, i := range w.instances {
		last := i.last()
		if last.mostlyFailed() && now.Sub(last.at) < lastAge && !slices.Contains(failing, i.service) {
			lastFailed = append(lastFailed, i.service)
		}
	}
	return firstOf(failing, maxFailing), firstOf(lastFailed, maxFailing)
}

// firstOf sorts names, and returns at most limit different ones.
func firstOf(names []string, limit int) []string {
	slices.Sort(names)
	names = slices.Compact(names)
	return names[:min(len(names), limit)]
}

// FailingProblem says that the hosts of a service, at these URLs, answer nearly all requests with an error.
func FailingProblem(service string, urls []string) api.Condition {
	const text = "%s answers nearly all requests for %s with a status of 5xx"
	return api.CodeServiceErrors.Of(service, text, service, strings.Join(urls, ", ")).WithNext("see why: devctl logs %s", service)
}

// judgement is what the proxies say about the answers of a service.
type judgement struct {
	service             string
	failing, lastFailed bool
}

func (j judgement) AddTo(st *api.Status) {
	for i, s := range st.Services {
		if s.Name == j.service {
			st.Services[i].Failing = j.failing
			st.Services[i].LastFailed = j.lastFailed
		}
	}
}

// judge returns what the proxies at which visitors arrive say about a service.
func judge(s api.Service, entries []api.NodeRecord) judgement {
	j := judgement{service: s.Name}
	if s.Control.Stopped {
		return j
	}
	j.failing = slices.ContainsFunc(entries, func(n api.NodeRecord) bool { return slices.Contains(n.Failing, s.Name) })
	j.lastFailed = !j.failing && slices.ContainsFunc(entries, func(n api.NodeRecord) bool {
		return slices.Contains(n.LastFailed, s.Name)
	})
	return j
}

// answerStatus names the failing services. Those of environments are only marked, because they harm no visitor.
func answerStatus(v kind.View, entries []api.NodeRecord) (st kind.Status) {
	for _, s := range v.Deployment.Services {
		j := judge(s, entries)
		if j.failing || j.lastFailed {
			st.Details = append(st.Details, j)
		}
		if j.failing && s.OfEnvironment == "" {
			st.Add(FailingProblem(s.Name, s.URLs()))
		}
	}
	return st
}
