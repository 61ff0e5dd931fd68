package containers_test

import (
	"encoding/json"
	"strings"
	"testing"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/kinds"
)

// TestRefusals sends what devctl itself never sends: services that would control their node, read the secrets of others or stop a
// controller.
func TestRefusals(t *testing.T) {
	t.Parallel()
	const usual = `{"name": "web", "image": "localhost/devctl-services/web:0123456789ab", "instances": 2, "ports": [{"target": 80, "published": 8080}]}`
	now := api.Deployment{
		Balancer: api.BalancerSpec{Port: 7010, StatsPort: 7020}, Page: &api.PageSpec{Port: 8000},
		Services: []api.Service{{Name: "web", CapAdd: []string{"NET_ADMIN"}, Volumes: []api.Volume{{Name: "old_redis"}}, Ports: []api.ServicePort{{Target: 80, Published: 8080}}}},
	}
	cloud := now
	cloud.Endpoint.Platform, cloud.Balancer.Shards = facts.AWS, 3
	for _, tc := range []struct {
		on      api.Deployment
		changed string // parts of the usual service
		want    string // part of the only refusal; "": there is none
	}{
		{now, `{}`, ""},
		{now, `{"environment": {"TOKEN": "${secret:app-web-TOKEN-0123}"}}`, ""},
		{now, `{"dns": ["fe80::1%\nExecStartPre=/bin/sh"]}`, "invalid name server"},
		{now, `{"capAdd": ["CAP_CHOWN", "setuid", "NET_ADMIN"]}`, ""},
		{now, `{"ports": [{"target": 80, "published": 8081}]}`, ""},
		{cloud, `{}`, ""},
		{cloud, `{"ports": [{"target": 80, "published": 8081}]}`, "new port 8081: an admin must run `devctl up`"},
		{cloud, `{"ports": [{"target": 80, "published": 7101}]}`, "publishes port 7101, as Redis does"},
		{now, `{"ports": [{"target": 80, "published": 7010}]}`, "publishes port 7010, as Redis does"},
		{now, `{"ports": [{"target": 80, "published": 8000}]}`, "publishes port 8000, as the page"},
		{now, `{"ports": [{"target": 80, "published": 26379}]}`, "publishes port 26379, as"},
		{cloud, `{"udp": [{"target": 53}]}`, "first UDP port"},
		{now, `{"udp": [{"target": 70000}]}`, "invalid port"},
		{now, `{"ports": [{"target": 0}]}`, "invalid port"},
		{now, `{"capAdd": ["SYS_ADMIN"]}`, "SYS_ADMIN, with which a program may control its worker"},
		{now, `{"image": "--privileged --volume=/:/host x:1"}`, "invalid image"},
		{now, `{"image": "localhost/devctl/redis:1"}`, "invalid image"},
		{now, `{"image": "devctl/redis:1"}`, "invalid image"},
		{now, `{"image": "x:1\nExecStartPre=/bin/sh"}`, "invalid image"},
		{now, `{"volumes": [{"name": "/etc", "target": "/host"}]}`, "invalid volume"},
		{now, `{"volumes": [{"name": "data", "target": "/data:dev"}]}`, "invalid volume"},
		{now, `{"volumes": [{"name": "old_redis", "target": "/data"}]}`, ""},
		{now, `{"volumes": [{"name": "cache_redis-2", "target": "/data"}]}`, "named like that of a Redis server"},
		{now, `{"files": [{"path": "/x:rw"}]}`, "invalid file"},
		{now, `{"files": [{"path": "/x", "content": "${secret:redis-check}"}]}`, "invalid file"},
		{now, `{"environment": {"X": "${secret-sha256:redis-check}"}}`, "invalid variable"},
		{now, `{"environment": {"X": "${secret:app-a${secret:redis-check}"}}`, "invalid variable"},
		{now, `{"environment": {"X": "${secret:app-hosts.tls-own-0123}"}}`, "invalid variable"},
		{now, `{"environment": {"X": "${secret:app-_redis}"}}`, "invalid variable"},
		{now, `{"environment": {"X": "1\nY=2"}}`, "invalid variable"},
		{now, `{"egress": ["10.0.0.0/8 }\nflush ruleset"]}`, "invalid range"},
		{now, `{"network": {"joins": {"x": ["a\n198.19.0.1 b"]}}}`, "invalid host name"},
		{now, `{"network": {"hostname": "a b"}}`, "invalid host name"},
		{now, `{"aliases": ["a\n198.19.0.1 b"]}`, "invalid alias"},
		{now, `{"instances": -1}`, "invalid instances"},
		{now, `{"instances": 9223372036854775807}`, "invalid instances"},
		{now, `{"instances": 6000, "ports": [{"target": 80}, {"target": 81}]}`, "12000 ports"},
		{now, `{"check": {"port": 80, "path": "@169.254.169.254/", "interval": 1000000000, "tolerance": 1}}`, "invalid check"},
		{now, `{"check": {"port": 80, "path": "/", "interval": 0, "tolerance": 1}}`, "invalid check"},
		{now, `{"instances": 0, "ports": [], "trigger": {"schedule": "TZ=x", "timeout": 1, "attempts": 1}}`, "invalid trigger"},
		{now, `{"name": "../x"}`, "invalid name"},
		{now, `{"name": "cache_redis"}`, "invalid name"},
	} {
		var s api.Service
		for _, text := range []string{usual, tc.changed} {
			if err := json.Unmarshal([]byte(text), &s); err != nil {
				t.Fatalf("%s: %v", text, err)
			}
		}
		got := kinds.Refusals(tc.on, []api.Service{s})
		if tc.want == "" && len(got) > 0 || tc.want != "" && (len(got) != 1 || !strings.Contains(got[0], tc.want)) {
			t.Errorf("%s: %q, want %q", tc.changed, got, tc.want)
		}
	}
	same := []api.Service{{Name: "web", Image: "x:1"}, {Name: "web", Image: "x:1"}}
	if got := kinds.Refusals(now, same); len(got) != 1 || !strings.Contains(got[0], "not in the order") {
		t.Errorf("two services with the same name: %q", got)
	}
}
