package stacks

import (
	"fmt"
	"strings"
	"testing"

	"devctl/internal/kinds/observability/alarms"
)

func TestAlarms(t *testing.T) {
	t.Parallel()
	const on, mail = "  devctl:monitoring: {}\n", "{mail: {to: [a@b.test], from: c@b.test, server: 'b.test:587'"
	for _, c := range []struct{ base, value, want string }{
		{local, "{chat: {}}", "devctl:monitoring:true devctl:monitoring.days:15"},
		{local + "  devctl:monitoring: {days: 3}\n", "{chat: {}}", "devctl:monitoring.days:3"},
		{local, "{rules: [{name: A, expr: 'devctl_postgres_conections > 5'}]}", "did you mean devctl_postgres_connections?"},
		{local, `{rules: [{name: A, expr: 'rate({__name__="devctl_zzz"}[1m])'}]}`, `unknown metric "devctl_zzz"`},
		{local, `{rules: [{name: A, expr: 'devctl_node_up or {__name__=~"devctl_.*"} or orders'}]}`, "secrets []"},
		{local + on, "{}", "secrets []"},
		{local + on, mail + ", user: u}, chat: {}, ping: {}}", "secrets [alarms-mail-password alarms-chat-url alarms-ping-url]"},
		{local + on, mail + ", user: u, tls: false}}", "mail.tls: is false, must be true with a user"},
		{local + on, "{mail: {to: [a@b.test]}}", "mail.server: is missing"},
		{local + on, "{mail: {server: 'b.test:70000'}}", "must be HOST:PORT"},
		{awsSpec + on, mail + "}}", "add `587: [0.0.0.0/0]` to devctl:egress"},
		{awsSpec + on + "  devctl:egress: {587: [0.0.0.0/0]}\n", mail + "}}", "secrets []"},
		{local + on, "{webhook: 'https://b.test'}", "the URL is the secret alarms-webhook-url"},
		{local + on, "{rules: [{name: A, expr: up == 0, for: 2m}]}", `{"name":"A","expr":"up == 0","for":120000000000,"severity":"warning"}`},
		{local + on, "{rules: [{name: A, expr: 'rate(up) >'}]}", "rules[0].expr: is not valid PromQL"},
		{local + on, "{rules: [{name: A, expr: 'up[5m]'}]}", "returns a range vector"},
		{local + on, "{rules: [{name: A}]}", "rules[0].expr: is missing"},
		{local + on, "{rules: [{name: A, exp: up}]}", "did you mean expr?"},
		{local + on, "{rules: [{name: A, expr: up}, {name: A, expr: up}]}", "rules[1].name: is A, must be unique"},
		{local + on, "{rules: [{name: Ping, expr: up}]}", "devctl uses this one"},
		{local + on, "{rules: [{name: A, expr: up, summary: '{{ end }}'}]}", "must only have placeholders"},
		{local + on, "{rules: [{name: A, expr: up, summary: '{{{ $value }}'}]}", "must only have placeholders"},
		{local + on, "{rules: [up]}", "must be a mapping with the keys name, expr"},
		{local + on, "{rules: {name: A}}", "must be a list"},
		{local + on, "{growServices: [{alarm: Many5x, service: web, max: 3}]}", "did you mean Many5xx?"},
		{local + on, "{growServices: [{alarm: Many5xx, service: web}]}", "growServices[0].max: is missing"},
		{local + on, "{growRedis: [{server: a, max: 1GiB}]}", `{"alarm":"RedisNearlyFull","server":"a","by":67108864,"max":1073741824,`},
	} {
		spec, err := Parse("spec", []byte(c.base+"  devctl:alarms: "+c.value), "team")
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("secrets %s %s", spec.AlarmSecrets(), spec.kindSettings())
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", c.value, got, c.want)
		}
	}
}

func TestReceiverURLs(t *testing.T) {
	t.Parallel()
	secret, err := specOn(t, ProviderLocal).FindSecret(alarms.SecretChat)
	if err != nil {
		t.Fatal(err)
	}
	for url, valid := range map[string]bool{
		"https://chat.test/hooks/a-B_1?token=%2F&x=1": true, "http://user:pass@192.0.2.1:8080": true,
		"chat.test/hook": false, "https://": false, "https://chat.test/%zz": false, `https://chat.test/"`: false, "https://a.test/\nb: c": false,
	} {
		if problem := secret.Check(url); valid != (problem == "") {
			t.Errorf("%q: problem %q, want valid %v", url, problem, valid)
		}
	}
}
