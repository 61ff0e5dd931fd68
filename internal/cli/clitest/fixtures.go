package clitest

import (
	"fmt"
	"strings"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/stacks"
)

var Time = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

// Images returns image references that do not depend on the images' content.
func Images() *images.Set {
	var set images.Set
	for _, name := range []string{"etcd", "haproxy", "keepalived", "redis"} {
		set.Services = append(set.Services, images.Image{Name: name, Ref: "localhost/devctl/" + name + ":0123456789ab"})
	}
	return &set
}

// Outputs returns the outputs of a running stack.
func Outputs() *stacks.Outputs {
	return &stacks.Outputs{
		Controllers: []string{"198.18.0.11:9443", "198.18.0.12:9443", "198.18.0.13:9443"},
		CACert:      "ca", AdminCert: "cert", AdminKey: "admin-key-secret",
		Secrets: map[string]string{
			api.SecretRedisAdmin: "admin-secret", api.SecretRedisReplication: "copying-secret", api.SecretRedisCheck: "check-secret",
			api.SecretRedisApp: "app-secret", api.SecretStats: "stats-secret",
		},
		Endpoint: stacks.EndpointOutput{Address: "198.18.0.10", Port: 7010, Username: api.RedisUserApp},
		StatsURL: "http://198.18.0.10:7020/stats",
	}
}

// Status returns the status of a healthy stack.
func Status() api.Status {
	st := api.Status{
		Stack: "local", Healthy: true, Verdict: api.VerdictHealthy, Conditions: api.Conditions{}, Problems: []string{},
		Deployed: "rev1", Settled: true,
		Etcd: api.EtcdStatus{Members: 3, Healthy: 3, Leader: "main-2"},
		Redis: api.RedisStatus{State: "ok", SlotsAssigned: 16384, Primaries: 3, Replicas: 3, Shards: []api.ShardStatus{
			testShard("0-5460", "data-1", "a", "data-2", "b", 7101),
			testShard("5461-10922", "data-2", "b", "data-3", "c", 7102),
			testShard("10923-16383", "data-3", "c", "data-1", "a", 7103),
		}},
		Endpoint: api.EndpointStatus{Address: "198.18.0.10", Port: 7010, StatsURL: "http://198.18.0.10:7020/stats", Holder: "worker-1"},
		Backups: api.BackupStatus{
			Last:    &api.Backup{Name: "20261121T090000.000Z", Time: Time.Add(-3 * time.Hour), Keys: 12, Size: 5000},
			Checked: Time.Add(-3 * time.Hour), Snapshot: Time.Add(-4 * time.Minute),
		},
		Certificate: api.CertificateStatus{Owner: "data-1", Expires: Time.AddDate(0, 9, 0)},
	}
	units := map[api.Role][]string{
		api.RoleMain:   {"devctl-setup.service", "etcd.service", "devctl-controller.service", "devctl-agent.service"},
		api.RoleWorker: {"devctl-setup.service", "devctl-agent.service", "haproxy.service", "keepalived.service"},
		api.RoleData:   {"devctl-setup.service", "devctl-agent.service", "redis-1.service", "redis-2.service"},
	}
	first := map[api.Role]int{api.RoleMain: 11, api.RoleWorker: 21, api.RoleData: 101}
	for _, role := range api.Roles() {
		for i := range map[api.Role]int{api.RoleMain: 3, api.RoleWorker: 2, api.RoleData: 3}[role] {
			n := api.NodeStatus{
				Name: fmt.Sprintf("%s-%d", role, i+1), ID: fmt.Sprintf("%s%d0123456789abcdef", role, i+1), Role: role, Zone: string(rune('a' + i)),
				Address: fmt.Sprintf("198.18.0.%d", first[role]+i), State: "ready", LastHeartbeat: Time.Add(-2 * time.Second),
			}
			for _, name := range units[role] {
				n.Units = append(n.Units, api.UnitStatus{Name: name, Active: "active", Sub: "running"})
			}
			st.Nodes = append(st.Nodes, n)
		}
	}
	return st
}

func testShard(slots, primary, zone, replica, replicaZone string, port int) api.ShardStatus {
	at := map[string]string{"data-1": "198.18.0.101", "data-2": "198.18.0.102", "data-3": "198.18.0.103"}
	return api.ShardStatus{
		Slots:    slots,
		Primary:  api.ShardMember{Node: primary, Zone: zone, Address: fmt.Sprintf("%s:%d", at[primary], port), InSync: true},
		Replicas: []api.ShardMember{{Node: replica, Zone: replicaZone, Address: fmt.Sprintf("%s:%d", at[replica], port), InSync: true}},
	}
}

// BrokenStatus returns the status of a stack that lost a node and has a unit that does not start.
func BrokenStatus() api.Status {
	st := Status()
	st.Settled = false
	crashed := api.CodeUnitFailing.Of("data-2", "redis-2.service on data-2 is activating (auto-restart)")
	crashed.Unit = "redis-2.service"
	st.Add(
		api.CodeNodeMissing.Of("data-3", "data-3 has been silent for 1m15s"),
		crashed,
		api.CodeClusterDown.Of("", "Redis has no replica of slots 5461-10922."),
	)
	missing := st.Nodes[7]
	missing.State, missing.Units, missing.LastHeartbeat = api.NodeMissing, []api.UnitStatus{}, Time.Add(-75*time.Second)
	st.Nodes, st.Missing = st.Nodes[:7], []api.NodeStatus{missing}
	st.Nodes[6].State = "degraded"
	st.Nodes[6].Units[3] = api.UnitStatus{Name: "redis-2.service", Active: "activating", Sub: "auto-restart",
		Message: "exit code 1\nFatal error, can't open config file\n"}
	st.Etcd.Healthy = 2
	st.Redis.State, st.Redis.Replicas = "fail", 1
	st.Redis.Shards[1].Replicas[0].InSync = false
	st.Redis.Shards[2].Primary = api.ShardMember{}
	st.Endpoint.Holder = ""
	return st
}

const nodesOfSpec = `  devctl:network: {cidr: 10.10.0.0/20}
  devctl:nodes:
    main: {count: 3}
    worker: {min: 2, max: 6}
    data: {count: 4}
  devctl:redis: {shards: 3, replicas: 1, maxmemory: 64MiB}
  devctl:sshKeys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBvTZPEJrTz2nUr9ZrCc8uE3o0rLq3DBk7gXqIhWb8Xn example1 ada@example.com"]
`

// ExampleSpecs are the original stacks by provider.
var ExampleSpecs = map[string]string{
	stacks.ProviderLocal: "config:\n  devctl:provider: local\n" + strings.Replace(nodesOfSpec, ", max: 6", "", 1),
	stacks.ProviderAWS: strings.NewReplacer(
		"10.10.0.0/20}", "10.10.0.0/20, zones: [eu-central-1a, eu-central-1b, eu-central-1c]}",
		"main: {count: 3", "main: {count: 3, machineType: c5.large",
		"data: {count: 4", "data: {count: 4, machineType: t3.medium",
		"max: 6", "max: 6, machineType: t3.small",
	).Replace("config:\n  devctl:provider: aws\n"+nodesOfSpec) + `  devctl:domain: aws.example.com
  devctl:aws: {region: eu-central-1, coreos: {release: 44.20260802.3.1}, volumes: {root: 16GiB, data: 32GiB}}
  devctl:endpoint: {clientCidrs: [203.0.113.0/24]}
  devctl:adminCidrs: [192.0.2.0/24]
`,
	stacks.ProviderDigitalOcean: strings.NewReplacer(
		"main: {count: 3", "main: {count: 3, machineType: c-2vcpu-4gb",
		"data: {count: 4", "data: {count: 4, machineType: s-2vcpu-4gb",
		"max: 6", "max: 6, machineType: s-1vcpu-2gb",
	).Replace("config:\n  devctl:provider: digitalocean\n"+nodesOfSpec) + `  devctl:domain: do.example.com
  devctl:digitalocean: {region: fra1, coreos: {url: "https://example.com/fedora-coreos-44.20260802.3.1-digitalocean.x86_64.qcow2.gz"}}
  devctl:endpoint: {clientCidrs: [203.0.113.0/24]}
  devctl:adminCidrs: [192.0.2.0/24]
`,
}

func (w *World) Spec(stack string) *stacks.Spec {
	w.T.Helper()
	project, err := stacks.FindProject(w.Dir)
	if err != nil {
		w.T.Fatal(err)
	}
	spec, err := project.Load(stack)
	if err != nil {
		w.T.Fatal(err)
	}
	return spec
}

// PaperImages returns the images of the nodes, with references that do not depend on their content.
func PaperImages() *images.Set {
	set := Images()
	set.Node = images.Image{Name: "node", Ref: "localhost/devctl/node:0123456789ab"}
	set.Store = "devctl-store-0123456789ab"
	set.Daemon = images.File{Name: "devctld", Data: []byte("a daemon")}
	return set
}

const (
	SecretValue = "s3cret-s3cret-s3cret"
	DoSpec      = `config:
  devctl:provider: digitalocean
  devctl:domain: do.example.com
  devctl:digitalocean:
    region: fra1
    coreos: {imageId: "123456789"}
  devctl:network: {cidr: 10.20.0.0/20}
  devctl:nodes: {data: {count: 6}}
  devctl:adminCidrs: [192.0.2.0/24]
  devctl:sshKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJ1eYvX8bXhbmLpkXVb3tnWpaVkE2xZkq2bJm7wqWJ7y admin@example.com]
`
)

func (w *World) OnDigitalOcean() *World {
	w.Write("stacks/Pulumi.prod.yaml", DoSpec)
	w.Environ["DEVCTL_STACK"] = "prod"
	return w
}

const AlphaSpec = `config:
  devctl:provider: local
  devctl:network: {cidr: 198.18.7.0/24}
  devctl:redis: {replicas: 0}
`
