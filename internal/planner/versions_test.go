package planner

import (
	"regexp"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/proxy/haproxy"
	"devctl/units"
)

var (
	versionBackend = regexp.MustCompile(`(?s)\nbackend _front\.web\.8080\.version\.(\w+)\n(.*?)\n\n`)
	checkedServer  = regexp.MustCompile(`(?m)^    server web-(\d+)-.* check `)
)

// versionsIn returns the numbers of the instances that the front has in each version, or "" if it only has one.
func versionsIn(d api.Target, current []api.Assignment) string {
	isProxy := func(a api.Assignment) bool { return a.Unit == units.ServicesProxyName }
	proxy, _ := lists.Find(apply(current, Assignments(d, current)), isProxy)
	var words []string
	for _, backend := range versionBackend.FindAllStringSubmatch(strings.ReplaceAll(proxy.Files[0].Content, "\n\n", "\n\n\n\n")+"\n", -1) {
		for n, server := range checkedServer.FindAllStringSubmatch(backend[2], -1) {
			if n == 0 {
				words = append(words, backend[1])
			}
			words = append(words, server[1])
		}
	}
	return strings.Join(words, " ")
}

func hosted(instances int, startFirst bool, version string) api.Target {
	s := web(instances)
	s.Ports = []api.ServicePort{{Target: 8080}}
	s.Sites = []api.Site{{Host: "a.test"}}
	s.StartFirst = startFirst
	s.Environment = map[string]string{"VERSION": version}
	return running(2, s)
}

// withInstance returns the assignments after an instance has got the version of d.
func withInstance(d api.Target, current []api.Assignment, number int) []api.Assignment {
	return apply(current, lists.Filter(Assignments(d, current), func(op Operation) bool {
		return op.Kind == Put && op.Assignment.Instance != nil && op.Assignment.Instance.Number == number
	}))
}

func TestFrontKnowsBothVersions(t *testing.T) {
	t.Parallel()
	expect := func(when string, d api.Target, current []api.Assignment, want string) {
		t.Helper()
		if got := versionsIn(d, current); got != want {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}
	before, after := hosted(2, true, "1"), hosted(2, true, "2")
	current := apply(nil, Assignments(before, nil))
	expect("without a release", before, current, "")
	expect("with fewer replicas", hosted(1, true, "1"), current, "")
	expect("when a release starts", after, current, "new 1 2 old 1 2")
	expect("when it is rolled back", before, withInstance(after, current, 1), "new 1 2 old 1")

	before, after = hosted(2, false, "1"), hosted(2, false, "2")
	current = apply(nil, Assignments(before, nil))
	expect("before an instance stops first", after, current, "")
	current = withInstance(after, current, 1)
	expect("after the first one", after, current, "new 1 old 2")
	expect("when that is rolled back", before, current, "new 2 old 1")
	current = withInstance(after, current, 2)
	after.Replacing = []string{"app-web-2.service"}
	expect("while the last one still runs", after, current, "new 1 old 2")
	after.Replacing = nil
	expect("at the end", after, current, "")
}

// TestInstancesReloadNoProxy follows a service from one deployment to the next, one instance at a time.
func TestInstancesReloadNoProxy(t *testing.T) {
	t.Parallel()
	published := func(d api.Target) api.Target {
		d.Services[0].Ports = append(d.Services[0].Ports, api.ServicePort{Target: 5432, Published: 9300})
		return d
	}
	for name, steps := range map[string][]api.Target{
		"start-first":      {hosted(2, true, "1"), hosted(2, true, "2"), hosted(2, true, "1")},
		"stop-first":       {hosted(1, false, "1"), hosted(1, false, "2")},
		"scaling":          {hosted(1, true, "1"), hosted(5, true, "1"), hosted(1, true, "2")},
		"a published port": {published(hosted(1, true, "1")), published(hosted(1, true, "2")), published(hosted(3, true, "2"))},
	} {
		filesOf := func(all []api.Assignment) []api.File {
			proxy, _ := lists.Find(all, func(a api.Assignment) bool { return a.Unit == units.ServicesProxyName })
			return proxy.Files
		}
		current := apply(nil, Assignments(steps[0], nil))
		first := filesOf(current)
		for _, d := range steps[1:] {
			for changes := Assignments(d, current); len(changes) > 0; changes = Assignments(d, current) {
				current = apply(current, changes[:1])
				for n, f := range filesOf(current) {
					if f != first[n] && !f.Live && !haproxy.ServicesProxy.Renews(first[n].Content, f) {
						t.Fatalf("%s: %s needs a reload", name, f.Path)
					}
				}
			}
		}
	}
}
