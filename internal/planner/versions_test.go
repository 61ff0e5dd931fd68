package planner

import (
	"regexp"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/lists"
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
	for _, backend := range versionBackend.FindAllStringSubmatch(strings.ReplaceAll(proxy.Files[0].Content, "\n\n", "\n\n\n\n"), -1) {
		words = append(words, backend[1])
		for _, server := range checkedServer.FindAllStringSubmatch(backend[2], -1) {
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
