package stacks

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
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

		"{host: c.test}\n  devctl:login: {host: c.test}":    "hosts [c.test]",
		"{host: c.test}\n  devctl:login: {host: wiki.test}": "devctl:login.host: would let that service read",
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

// TestConsoleOnClouds checks that the console alone opens the front, and that only workers reach its port.
func TestConsoleOnClouds(t *testing.T) {
	t.Parallel()
	for _, provider := range []string{ProviderAWS, ProviderDigitalOcean} {
		spec := Spec{Provider: provider, Settings: map[string]any{api.SettingConsoleHost: new("console.example.com")}}
		spec.Endpoint.ClientCIDRs = []string{"203.0.113.0/24"}
		open := map[int]string{}
		for _, r := range spec.Firewall() {
			open[r.First] += fmt.Sprintf("%s from %s%s", r.Role, r.From, strings.Join(r.CIDRs, " "))
		}
		for port, want := range map[int]string{
			api.HTTPPort: "worker from 0.0.0.0/0", api.HTTPSPort: "worker from 203.0.113.0/24",
			api.LoginPort: "main from worker", api.ConsolePort: "main from worker",
		} {
			if open[port] != want {
				t.Errorf("%s opens port %d on %q, want %q", provider, port, open[port], want)
			}
		}
	}
}
