package stacks

import (
	"fmt"
	"strings"
	"testing"
)

func TestConsole(t *testing.T) {
	t.Parallel()
	const provider = "\n  devctl:login: {issuer: 'https://id.test', clientId: a, host: c.test}"
	for value, want := range map[string]string{
		"{host: c.test}": "hosts [c.test]",
		"{host: c.test, viewers: ['@example.com', 'group:Web team'], admins: [alice@example.com]}" + provider: "hosts [c.test]",
		"{}":                        "devctl:console.host: is missing",
		"{host: console}":           "must be a DNS name with a dot",
		"{host: c.test.}":           "must be c.test",
		"{host: controller.devctl}": "must not end in .devctl",
		"{host: 'https://c.test'}":  "must be a DNS name in lower case",
		"{host: c.test}" + provider: "admits no user",
		"{host: c.test, admins: [alice]}" + provider:  "items like alice@example.com",
		"{host: c.test, admins: [alice@example.com]}": "names users, which needs devctl:login",
	} {
		spec, err := Parse("spec", []byte("config:\n  devctl:provider: local\n  devctl:console: "+value), "team")
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint("hosts ", spec.Hosts())
		}
		if !strings.Contains(got, want) || strings.Count(got, "devctl:console") > 1 {
			t.Errorf("%s: %s, want only %s", value, got, want)
		}
	}
}
