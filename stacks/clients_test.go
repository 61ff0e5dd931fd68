package stacks

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

const withAllPorts = awsSpec + "  devctl:nodes: {data: {disk: 20GiB}}\n  devctl:page: {}\n  devctl:mrRedis: {}\n"

func TestClientsOfEachPort(t *testing.T) {
	t.Parallel()
	s := specOfText(t, withAllPorts+`  devctl:endpoint:
    clientCidrs: [203.0.113.0/24]
    portCidrs:
      8080-8090: [0.0.0.0/0]
      10010/udp: [192.0.2.4/32]
      redis: [192.0.2.1/32]
      redisServers: [192.0.2.2/32]
      mrRedis: []`)
	web := api.Service{Ports: []api.ServicePort{{Published: 8080}, {Published: 10010}}}
	for n := range 21 {
		web.UDP = append(web.UDP, api.ServicePort{Published: 10000 + n})
	}
	s.Publish([]api.Service{web})
	var got []string
	for _, r := range s.Firewall() {
		if name, found := strings.CutSuffix(r.Name, "-from-clients"); found {
			got = append(got, fmt.Sprint(name, " ", r.Last, r.CIDRs))
		}
	}
	want := []string{
		"redis 7010 [192.0.2.1/32]", "shards 7103 [192.0.2.1/32]", "members 17212 [192.0.2.1/32]",
		"servers 31999 [192.0.2.2/32]",
		"port-8080 8080 [0.0.0.0/0]", "port-10010 10010 [203.0.113.0/24]",
		"port-8081 8081 [203.0.113.0/24]", // the page has moved into the website's range, but keeps its clients
		"udp-10000 10009 [203.0.113.0/24]", "udp-10010 10010 [192.0.2.4/32]", "udp-10011 10020 [203.0.113.0/24]",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("rules (-want +got):\n%s", diff)
	}
	wantProblems(t, append(s.OpenToAll(), s.UnusedPorts()...), "")
}

func TestWarningsAboutClients(t *testing.T) {
	t.Parallel()
	s := specOfText(t, withAllPorts+`  devctl:endpoint:
    clientCidrs: [0.0.0.0/0]
    portCidrs:
      redisServers: [0.0.0.0/1, 128.0.0.0/1]
      mrRedis: [10.0.0.0/8]
      80/udp: []
      8080: []`)
	s.Publish([]api.Service{{Ports: []api.ServicePort{{Published: 80}}}})
	wantProblems(t, append(s.OpenToAll(), s.UnusedPorts()...), `
f:9:18: devctl:endpoint.clientCidrs: the internet can reach the Redis Cluster: list its clients in devctl:endpoint.portCidrs.redis
f:11:7: devctl:endpoint.portCidrs.redisServers: the internet can reach the Redis servers on request: list its clients in devctl:endpoint.portCidrs.redisServers
f:9:18: devctl:endpoint.clientCidrs: the internet can reach the page, which creates Redis servers without a login: list its clients in devctl:endpoint.portCidrs.page
f:13:7: devctl:endpoint.portCidrs.80/udp: has no effect, because no service publishes this port: correct or remove it
f:14:7: devctl:endpoint.portCidrs.8080: has no effect, because no service publishes this port: for devctl:page, use the key page`)
	wantProblems(t, specOfText(t, awsSpec+"  devctl:redis: {shards: 0}\n  devctl:endpoint: {clientCidrs: [0.0.0.0/0]}").OpenToAll(), "")
}
