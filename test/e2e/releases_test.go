package e2e

import (
	"crypto/x509"
	"strings"
	"testing"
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
