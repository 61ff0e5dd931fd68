package e2e

import (
	"fmt"
	"net/http/cookiejar"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// maintenanceMode closes one hostname, and deploys while visitors only get its page.
func maintenanceMode(t *testing.T, s *stack) {
	const host = "www.example.test"
	roots := rootsOf(s.outputs(t).CA)
	client := visitor(s.endpoint(), roots, true)
	expectPage := func() {
		t.Helper()
		for _, worker := range slices.Repeat([]string{s.address(21), s.address(22)}, 10) {
			page, err := fetch(visitor(worker, roots, false), "https://"+host)
			if !strings.HasPrefix(fmt.Sprint(err), "503") || !strings.Contains(page, "Back &lt;soon&gt;") {
				t.Fatalf("a visitor of %s gets %q: %v", worker, page, err)
			}
		}
	}

	printed := s.must(t, "maintenance", "on", host, "--message", "Back <soon>").stdout
	note(t, "maintenance on printed:\n%s", printed)
	expectPage()
	if _, err := fetch(client, "https://api.example.test"); err != nil {
		t.Errorf("another hostname: %v", err)
	}

	before := s.read(t, "stacks/team.yaml")
	s.write(t, "stacks/team.yaml", strings.Replace(before, "green", "violet", 1))
	if said := s.must(t, "deploy", "--yes").stderr; strings.Contains(said, "5xx") {
		t.Errorf("deploy takes the page for errors:\n%s", said)
	}
	expectPage()
	if err := s.printed(t, "get status 503 at "+host, "status"); err != nil {
		t.Error(err)
	}

	team := visitor(s.endpoint(), roots, true)
	team.Jar, _ = cookiejar.New(nil) // only options can fail
	if got, err := fetch(team, regexp.MustCompile(`https://\S+`).FindString(printed)); !strings.HasSuffix(got, " violet\n") {
		t.Errorf("the team gets %q: %v", got, err)
	}

	s.must(t, "maintenance", "off")
	if _, err := fetch(client, "https://"+host); err != nil {
		t.Errorf("after the maintenance: %v", err)
	}
	s.write(t, "stacks/team.yaml", before)
	s.must(t, "deploy", "--yes")
}
