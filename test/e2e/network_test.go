package e2e

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/etcd/discovery"
	"devctl/internal/network/mesh"
	"devctl/test/poll"
)

// networksFile only declares the port of front. No service can leave the stack.
const networksFile = `x-devctl: {egress: []}
services:
  front:
    build: ./web
    ports: [{target: 8080, published: "80", app_protocol: http}]
    environment: {COLOUR: green}
    networks: [outer, inner]
    links: ["My_Store:store"]
    deploy: {replicas: 2, update_config: {order: start-first}}
  gate:
    build: ./web
    hostname: door
    extra_hosts: ["self.test:127.0.0.1"]
    dns_opt: [use-vc]
    read_only: true
    user: "1000"
    networks: [outer]
  My_Store:
    build: ./web
    networks: {inner: {aliases: [archive]}}
    deploy: {replicas: 2}
  visit:
    build: ./web
    command: get http://archive-2:8080/
    networks: [inner]
    x-devctl: {schedule: "0 3 1 1 *"}
networks: {outer: , inner: {internal: true}}
`

// prints waits until a command of devctl prints a text. The command may fail.
func (s *stack) prints(t *testing.T, want string, args ...string) {
	t.Helper()
	poll.Until(t, fmt.Sprint(args, " prints ", want), func() error {
		if r := s.run(t, args...); !strings.Contains(r.stdout+r.stderr, want) {
			return fmt.Errorf("exit %d: %s%s", r.code, r.stdout, r.stderr)
		}
		return nil
	})
}

// describeNetwork takes the file of a node's map, and prints its containers' processes, its routes and its rules.
// A route stays when its instance leaves the map, and no repair must bring that one back.
// The same holds for podman's chain for strict isolation, to which no rule leads.
const describeNetwork = `systemctl show --property=MainPID 'app-*.service' | sort
ip -4 route show table all | sort | while read -r route; do
	instance=$(echo "$route" | sed -nE 's/^(unreachable )?(198\.19\.1[0-9.]+)( .*)?$/\2/p')
	if [ -z "$instance" ] || grep -qF "\"$instance\"" %s; then echo "$route"; fi
done
{ nft list tables | grep devctl; iptables-save | grep -e '^-A.*NETAVARK' | grep -v '^-A NETAVARK_ISOLATION_3'; } | sort`

// TestNetwork checks names, undeclared ports and separate networks on two workers.
func TestNetwork(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2enetwork", "198.18.153.0/24")
	s.withoutRedis(t)
	s.withOneMain(t)
	s.serve(t, networksFile)
	s.must(t, "up", "--yes")
	gets := func(t *testing.T, from, host, want string) {
		t.Helper()
		s.prints(t, want, "exec", from, "--", "/app", "get", "http://"+host+":8080/")
	}
	names := func(t *testing.T, _ *stack) {
		for host, want := range map[string]string{"My_Store": "my-store-", "archive-1": "my-store-1 \n", "my-store-2": "my-store-2 \n", "door": "door \n"} {
			gets(t, "front-1", host, want)
		}
		gets(t, "gate", "self.test", "door \n")
		gets(t, "gate", "front-2", "front-2 green")
		gets(t, "front-2", "store", "my-store-")
	}
	apart := func(t *testing.T, s *stack) {
		gets(t, "gate", "my-store", "no such host")
		for _, name := range []string{"my-store", "my-store-1", "my-store-2"} {
			failure := s.run(t, "exec", "front-1", "--", "/app", "get", "http://"+name+":81/").stderr // it names the address
			address := regexp.MustCompile(`198\.19\.\d+\.\d+`).FindString(failure)
			gets(t, "front-1", address, "my-store-")
			gets(t, "gate", address, "connection refused")
		}
	}
	s.step(t, "names and undeclared ports work", names)
	s.step(t, "networks are apart", apart)
	s.step(t, "tasks and single commands have the networks of their services", func(t *testing.T, s *stack) {
		s.must(t, "run", "visit")
		s.prints(t, "front-1 green", "run", "gate", "--", "get", "http://front-1:8080/")
		s.prints(t, "no such host", "run", "gate", "--", "get", "http://archive:8080/")
	})
	s.step(t, "forward reaches an undeclared port", func(t *testing.T, s *stack) {
		forward := s.start(t, "forward", "gate", "0:8080")
		forward.saysOrEnds("Ctrl-C")
		waitForPage(t, "http://"+regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(forward.said.String()), "door \n")
	})
	s.step(t, "the processes that connect containers are killed", func(t *testing.T, s *stack) {
		for _, worker := range []string{"worker-1", "worker-2"} {
			docker(t, "exec", node(t, s.status(t), worker).ID, "systemctl", "kill", "--kill-who=main", "--signal=KILL", "devctl-network.service")
		}
		s.must(t, "exec", "front-1", "--", "/app", "get", "http://my-store-2:8080/")
	})
	s.step(t, "rules and routes that another program removes come back", func(t *testing.T, s *stack) {
		st := s.status(t)
		if said := fmt.Sprint(st.Nodes); strings.Contains(said, "restore") {
			t.Errorf("nodes report repairs, but nothing was removed: %s", said)
		}
		worker := home(t, st, "app-gate-1.service")
		sh := func(script string) string { return docker(t, "exec", worker.ID, "sh", "-ec", script) }
		listing := fmt.Sprintf(describeNetwork, mesh.MapFile)
		for _, fault := range []string{
			"nft flush ruleset",
			"iptables -t nat -F; iptables -F; ip route flush table all root 198.19.0.0/17; ip route flush root 198.19.128.0/17",
			"podman network reload app-gate-1",
		} {
			before := sh(listing)
			sh(fault)
			poll.Until(t, "the repair after "+fault, func() error {
				if diff := cmp.Diff(before, sh(listing)); diff != "" {
					return errors.New(diff)
				}
				return nil
			})
			names(t, s)
			for _, instance := range []string{"front-1", "front-2"} { // through the proxy, and the ports that podman publishes
				gets(t, "gate", "front", instance+" green")
			}
		}
		apart(t, s)
		s.waitChaosEvent(t, worker.Name+" has restored firewall rules")
		s.prints(t, worker.Name+" has restored routes", "status")
	})
	s.step(t, "a worker restarts", func(t *testing.T, s *stack) {
		docker(t, "restart", home(t, s.complete(t), "app-gate-1.service").ID)
		s.healthy(t, 3, time.Now())
		names(t, s)
		apart(t, s)
	})
	colour := "green"
	if soaking() { // TestServices does this with one network
		s.step(t, "no request fails during an update", func(t *testing.T, s *stack) {
			stop := load(t, "http://"+s.endpoint()+"/store/")
			s.write(t, "stacks/team.yaml", strings.Replace(networksFile, "green", "blue", 1))
			s.must(t, "deploy")
			stop()
			colour = "blue"
			gets(t, "gate", "front-2", "front-2 blue")
		})
	}
	s.step(t, "another project has the same names", func(t *testing.T, s *stack) {
		s.write(t, "stacks/shop.yaml", "x-devctl: {egress: []}\nservices: {gate: {build: ./web}, front: {build: ./web, environment: {COLOUR: red}}}")
		s.editSpec(t, "[team.yaml]", "[team.yaml, shop=shop.yaml]")
		s.must(t, "deploy")
		gets(t, "shop-gate", "front", "shop-front-1 red")
		gets(t, "gate", "front", " "+colour)
		gets(t, "shop-gate", "door", "no such host")
	})
	s.step(t, "the spec limits connections to the outside", func(t *testing.T, s *stack) {
		for _, worker := range []string{"worker-1", "worker-2"} { // the outside is an empty network at each node
			docker(t, "exec", node(t, s.status(t), worker).ID, "sh", "-ec",
				"ip link add outside up type veth peer name nowhere; ip link set nowhere up; ip address add 203.0.113.1/24 dev outside")
		}
		s.write(t, "stacks/shop.yaml", "services: {gate: {build: ./web}, front: {build: ./web, ports: [81:8080]}}")
		s.editSpec(t, "config:\n", "config:\n  devctl:egress: {8080: [203.0.113.7/32]}\n")
		s.must(t, "up", "--yes")
		gets(t, "shop-gate", "203.0.113.8", "connection refused")
		gets(t, "shop-gate", "203.0.113.7", "no route to host") // the node has tried
		gets(t, "shop-gate", "front", "shop-front-1")
		waitForPage(t, "http://"+s.endpoint()+":81/", "shop-front-1 \n")
	})
	s.step(t, "nodes fetch routes that are too large for a copy each", func(t *testing.T, s *stack) {
		s.write(t, "stacks/shop.yaml", "services: {front: {build: ./web, ports: ['8030-8080:8030-8080']}}")
		s.must(t, "deploy")
		waitForPage(t, "http://"+s.endpoint()+":8080/", "shop-front-1 \n")
		stored, err := s.etcd(t, s.pair(t, "main-1", "controller")).Get(t.Context(), discovery.SharedPrefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil || stored.Count == 0 {
			t.Errorf("etcd has no shared files: %v", err)
		}
	})
}

// zooKeeper runs the example, whose instances find each other by their names.
func zooKeeper(t *testing.T, s *stack) {
	s.copyExample(t, "zookeeper")
	s.write(t, "stacks/.env", "DEBIAN_IMAGE="+newestImage(t, "localhost/devctl/base"))
	s.must(t, "deploy")

	formed := func() error {
		r := s.run(t, "exec", "zk-1", "--", "bash", "-c", "for n in 1 2 3; do exec 3<>/dev/tcp/zk-$n/2181; echo srvr >&3; sed -n s/Mode://p <&3; done | sort")
		if !slices.Equal(strings.Fields(r.stdout), []string{"follower", "follower", "leader"}) {
			return fmt.Errorf("the servers say: %s%s", r.stdout, r.stderr)
		}
		return nil
	}
	client := func(server string, command ...string) []string {
		return append([]string{"exec", "zk-1", "--", "java", "org.apache.zookeeper.ZooKeeperMain", "-server", server}, command...)
	}
	poll.Until(t, "three servers have one leader", formed)
	s.must(t, client("zk:2181", "create", "/note", "still-here")...)

	st := s.complete(t)
	remove(t, node(t, st, "worker-1").ID, node(t, st, "worker-2").ID)
	s.healthy(t, 3, time.Now())
	poll.Until(t, "the cluster forms again on new machines", formed)
	s.prints(t, "still-here", client("zk-2:2181", "get", "/note")...)
}
