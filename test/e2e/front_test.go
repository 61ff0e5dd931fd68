package e2e

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"devctl/test/poll"
)

const withFront = `  blog:
    build: ./web
    expose: [8080]
    x-devctl: {host: blog.example.test, redirect: www.blog.example.test, error_page: 503.html}
`

// unlogged matches a query, and a request that was quick.
var unlogged = regexp.MustCompile(`hidden|/served \d{1,3} ms`)

// frontServesEverySite has a redirect, a warning of errors, a page for a stopped service, and the log of a host.
func frontServesEverySite(t *testing.T, s *stack) {
	const host = "blog.example.test"
	before := s.read(t, "stacks/team.yaml")
	s.write(t, "stacks/503.html", "<h1>Back at 100%</h1>")
	s.write(t, "stacks/team.yaml", strings.Replace(before, "services:\n", "services:\n"+withFront, 1))
	s.must(t, "deploy")
	client := visitor(s.endpoint(), rootsOf(s.outputs(t).CA), false)
	client.CheckRedirect = func(req *http.Request, _ []*http.Request) error { return fmt.Errorf("it leads to %s", req.URL) }
	if _, err := fetch(client, "https://www."+host+"/a?b=c"); !strings.HasSuffix(fmt.Sprint(err), "it leads to https://"+host+"/a?b=c") {
		t.Errorf("the redirect: %v", err)
	}
	if _, err := fetch(client, "https://"+host+"/served"); err != nil {
		t.Error(err)
	}

	if _, err := fetch(client, "https://"+host+"/report?token=hidden"); err != nil {
		t.Error(err)
	}

	const failing = "blog answers nearly all requests for https://" + host
	poll.Until(t, "the status names the errors", func() error {
		for range 10 {
			_, _ = fetch(client, "https://"+host+"/broken") // it is an error
		}
		return s.printed(t, failing, "status")
	})
	if warnings := s.must(t, "deploy").stderr; !strings.Contains(warnings, failing) {
		t.Errorf("deploy does not warn:\n%s", warnings)
	}

	brokenReleaseIsRolledBack(t, s, client, "https://"+host)

	s.must(t, "service", "stop", "blog")
	if page, err := fetch(client, "https://"+host+"/failed?token=hidden"); page != "<h1>Back at 100%</h1>" || !strings.HasPrefix(fmt.Sprint(err), "503") {
		t.Errorf("the stopped service answers %q: %v", page, err)
	}
	poll.Until(t, "the log has the slow and the failed requests", func() error {
		_, _ = fetch(client, "https://"+host+"/failed?token=hidden") // the first one may have exceeded the log's limit
		logs := s.must(t, "logs", host).stdout
		if !strings.Contains(logs, host+" 503 GET /failed ") || !strings.Contains(logs, host+" 200 GET /report ") || unlogged.MatchString(logs) {
			return fmt.Errorf("it is:\n%s", logs)
		}
		return nil
	})
	s.write(t, "stacks/team.yaml", before)
	s.must(t, "deploy")
}

// brokenReleaseIsRolledBack deploys a version of blog that only answers with status 500. It has no health check.
func brokenReleaseIsRolledBack(t *testing.T, s *stack, client *http.Client, url string) {
	before := s.read(t, "stacks/team.yaml")
	s.write(t, "stacks/team.yaml", strings.Replace(before, "  blog:\n", "  blog:\n    environment: {BROKEN: all}\n", 1))
	r := s.run(t, "deploy")
	if r.code != 1 || !strings.Contains(r.stderr, "blog answers GET / with status 500") {
		t.Errorf("deploy exits with %d:\n%s", r.code, r.stderr)
	}
	if _, err := fetch(client, url); err != nil {
		t.Errorf("after the rollback: %v", err)
	}
	s.write(t, "stacks/team.yaml", before)
	s.must(t, "deploy")
}
