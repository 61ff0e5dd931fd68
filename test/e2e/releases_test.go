package e2e

import (
	"crypto/x509"
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/program"
)

// badReleases deploys the usual mistakes to a service with one instance, a host and no check.
func badReleases(t *testing.T, s *stack) {
	before := s.read(t, "stacks/team.yaml")
	write := func(keys string) {
		service := "  shop: {build: ./web, expose: [8080], x-devctl: {host: shop.example.test}, " + keys + "}\n"
		s.write(t, "stacks/team.yaml", strings.Replace(before, "services:\n", "services:\n"+service, 1))
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.outputs(t).CA))
	servesGreen := func() {
		t.Helper()
		if got, err := fetch(visitor(s.endpoint(), roots, false), "https://shop.example.test"); got != "shop-1 green\n" {
			t.Errorf("shop answers %q: %v", got, err)
		}
	}

	write("environment: {COLOUR: green, BOOT: 6s}")
	said := s.must(t, "deploy", "--yes").stderr
	if !strings.Contains(said, "shop 1/1 ready") || strings.Contains(said, ".service") {
		t.Errorf("deploy does not speak of the service:\n%s", said)
	}
	if logs := s.must(t, "logs", "shop").stdout; !strings.Contains(logs, " listens") {
		t.Errorf("deploy has ended before shop listens:\n%s", logs)
	}
	servesGreen()

	mistakes := map[string]string{
		`environment: {BIND: "127.0.0.1:8080"}`: "shop listens on 127.0.0.1:8080, not on 0.0.0.0",
	}
	if soaking() { // TestMainJob has a crash, TestServices runs out of memory, and a wrong port takes two minutes
		mistakes["environment: {FAIL: memory}, mem_limit: 64m"] = "shop ran out of memory"
		mistakes["environment: {FAIL: trace, BOOT: 6s}"] = "KeyError: STRIPE_KEY"
		mistakes[`environment: {BIND: ":3000"}`] = "shop listens on port 3000, not on port 8080"
	}
	for keys, cause := range mistakes {
		write(keys)
		r := s.run(t, "deploy")
		_, failure, _ := strings.Cut(r.stderr, "shop failed, so all of your services run as before")
		if r.code != 1 || !strings.Contains(failure, cause) || !strings.Contains(failure, "logs shop") {
			t.Errorf("%s: exit %d, want %q:\n%s", keys, r.code, cause, r.stderr)
		}
		if shop := serviceIn(s.status(t), "shop"); shop.Ready != 1 {
			t.Errorf("%s: deploy has ended before the old version is ready: %+v", keys, shop)
		}
		servesGreen()
	}
	s.write(t, "stacks/team.yaml", before)
	s.must(t, "deploy", "--yes")
}

// brokenReleases deploys versions without a check that start, but do not work.
func brokenReleases(t *testing.T, s *stack) {
	s.write(t, "stacks/jobs/Dockerfile", "FROM "+program.Shell(t)+"\nSTOPSIGNAL SIGKILL\n")
	write := func(api, jobs, more string) {
		const file = "services:\n  api: {build: ./web, ports: ['8080:8080'], environment: {%s}}\n" +
			"  jobs: {build: ./jobs, command: [sh, -c, '%s']}\n%s"
		s.write(t, "stacks/team.yaml", fmt.Sprintf(file, api, jobs, more))
	}
	const works = "sleep infinity"
	write("", works, "")
	s.must(t, "up", "--yes")

	s.step(t, "its published port does not open", func(t *testing.T, s *stack) {
		mistakes := map[string]string{`BIND: "127.0.0.1:8080"`: "api listens on 127.0.0.1:8080, not on 0.0.0.0, unlike its old version"}
		if soaking() { // it takes two minutes
			mistakes["BOOT: 1h"] = "api does not listen on port 8080, unlike its old version"
		}
		for variables, cause := range mistakes {
			write(variables, works, "")
			if r := s.run(t, "deploy", "--yes"); r.code != 1 || !strings.Contains(r.stderr, "run as before") || !strings.Contains(r.stderr, cause) {
				t.Errorf("%s: exit %d, want %q:\n%s", variables, r.code, cause, r.stderr)
			}
		}
	})

	s.step(t, "a worker crashes after the deploy", func(t *testing.T, s *stack) {
		write("", "sleep 20; exit 1", "")
		s.must(t, "deploy", "--yes")
		s.waitStatus(t, "the release is rolled back", func(st api.Status) error {
			if st.Rollback == nil || !st.Settled || serviceIn(st, "jobs").Ready != 1 {
				return fmt.Errorf("rollback %+v, problems %q", st.Rollback, st.Problems)
			}
			return nil
		})
		for command, want := range map[string]string{"status": "jobs failed after the deploy of release", "history": "(jobs failed after the deploy)"} {
			got := s.run(t, command).stdout
			if note(t, "%s printed:\n%s", command, got); !strings.Contains(got, want) {
				t.Errorf("%s lacks %q", command, want)
			}
		}
	})

	s.step(t, "a new service answers with status 500", func(t *testing.T, s *stack) {
		const site = "  site: {build: ./web, expose: [8080], x-devctl: {host: site.example.test}, environment: {%s}}\n"
		write("", works, fmt.Sprintf(site, "BROKEN: all"))
		r := s.run(t, "deploy", "--yes")
		if note(t, "deploy printed:\n%s", r.stderr); r.code != 1 || !strings.Contains(r.stderr, "site answers GET / with status 500") {
			t.Errorf("exit %d", r.code)
		}
		write("", works, fmt.Sprintf(site, "WARM_UP: 3s"))
		s.must(t, "deploy", "--yes")
	})
}
