package web_test

import (
	"fmt"
	"slices"
	"time"

	"devctl/api"
)

const mib = 1 << 20

// stack is a state that the pages must show. TestConsole in test/e2e uses them with real controllers.
type stack struct {
	status       api.Status
	inventory    api.Inventory
	history      api.History
	appHistory   api.History
	alarms       api.Alarms
	redis        []api.RedisServerStatus
	backups      []api.Backup
	events       []api.Event
	journal      []api.JournalLine
	proxyJournal []api.JournalLine
	uptimes      map[string]api.Uptimes
	sizes        map[string]api.VolumeSizes
}

func emptyStack() *stack {
	s := &stack{status: api.Status{Settled: true, Deployed: "first"}}
	s.status.Add()
	s.status.Etcd = api.EtcdStatus{Members: 1, Healthy: 1, Leader: "main-1"}
	s.addNode(api.RoleMain, 1, "etcd", "devctl-controller")
	s.addNode(api.RoleWorker, 1, "haproxy")
	return s
}

func healthyStack() *stack {
	s, hourAgo := emptyStack(), time.Now().Add(-time.Hour)
	s.status.Etcd.Members, s.status.Etcd.Healthy = 3, 3
	s.status.Endpoint = api.EndpointStatus{Address: "198.18.0.10", Port: 7010, Holder: "worker-1"}
	for n := 2; n <= 3; n++ {
		s.addNode(api.RoleMain, n, "etcd", "devctl-controller")
		s.addNode(api.RoleWorker, n, "haproxy", "prometheus")
		s.addNode(api.RoleData, n-1, "redis-1")
	}
	s.addServices(hourAgo)
	s.addData(hourAgo)
	s.alarms = api.Alarms{Enabled: true, Rules: []string{"NodeDown", "CrashLoop"}, Receivers: []string{"mail"}}
	s.events = []api.Event{{Seq: 1, Time: hourAgo, Level: "info", Node: "worker-1", Message: "worker-1 has joined"}}
	s.events = append(s.events, api.Event{Seq: 2, Time: hourAgo, Level: "info", Message: "services-proxy.service is updated", Detail: true})
	for n := range 80 {
		s.log(fmt.Sprintf("app-shop-1-654e8d[7]: GET /shop/item/%d \x1b[32m200\x1b[0m", n))
	}
	for _, text := range []string{
		"[NOTICE] (1) : Reloading HAProxy", "request shop.example.com 200 GET /<b>cart</b> 4012 ms from 192.0.2.1",
		"request shop.example.com left out 7 more slow or failed requests in 10 s", "request a.example.org 500 GET / 2 ms from 192.0.2.1",
	} {
		s.proxyJournal = append(s.proxyJournal, api.JournalLine{Node: "worker-1", Time: time.Now(), Text: "services-proxy[7]: " + text})
	}
	return s
}

func (s *stack) addServices(at time.Time) {
	s.status.Services = []api.ServiceStatus{
		{Name: "report", Trigger: &api.Trigger{Schedule: "0 3 * * *"}, Last: &api.RunResult{Ended: at}, LastSuccess: at, NextRun: at.Add(24 * time.Hour)},
		{Name: "shop", Instances: 3, Ready: 3, URLs: []string{"https://shop.example.com"}},
		{Name: "wiki", Instances: 1, Ready: 1, Ports: []api.ServicePort{{Target: 80, Published: 8080}, {Target: 22, Published: 2222}}, Closed: []string{"2222"}},
	}
	s.inventory.Services = []api.ServiceOutline{
		{Name: "shop", Image: "shop:2", Memory: 256 * mib, Postgres: "orders"}, {Name: "wiki", Image: "wiki:1"},
	}
	s.addInstances("shop", "worker-1", "worker-2", "worker-3")
	s.addInstances("wiki", "worker-2")
	killed := api.Exit{Time: at, Cause: "ran out of memory after 5m0s"}
	s.uptimes = map[string]api.Uptimes{"worker-2": {"app-wiki-1.service": {Started: at, Restarts: 3, LastExit: killed}}}
	s.history = api.History{Deployed: "first", Services: api.ServiceVersions{"shop": "2", "wiki": "1"}}
	s.history.Releases = []api.Release{
		{Number: 1, Time: at.Add(-time.Hour), Services: api.ServiceVersions{"shop": "1"}},
		{Number: 2, Time: at, Services: s.history.Services, Changes: []api.ServiceChange{
			{Service: "shop", Action: "changes", Details: []string{"image: shop:1 → shop:2"}}, {Service: "wiki", Action: "adds"},
		}},
	}
	s.history.Releases[0].Commit.Hash = "9b1d77c0e5a3"
	s.history.Releases[0].RollbackChanges = []api.ServiceChange{
		{Service: "shop", Action: "changes", Details: []string{"image: shop:2 → shop:1"}}, {Service: "wiki", Action: "removes"},
	}
	s.history.Releases[1].Source = api.Source{User: "ci", Caller: "runner on build-7", Commit: api.Commit{Hash: "4f9c2e1ab07d"}}
}

func (s *stack) addData(at time.Time) {
	s.status.Redis = api.RedisStatus{State: "ok", SlotsAssigned: 16384, Shards: []api.ShardStatus{{
		Slots: "0-16383", Primary: api.ShardMember{Node: "data-1", Address: fmt.Sprint("198.18.0.31:", api.RedisPort(1))},
		Replicas: []api.ShardMember{{Node: "data-2", InSync: true}},
	}}}
	cache := api.RedisServer{Name: "cache", Port: 30000, Memory: 64 * mib, Created: at}
	s.redis = []api.RedisServerStatus{{RedisServer: cache, State: api.ServerRunning, Node: "worker-1"}}
	s.addInstances(cache.Service(), "worker-1")
	s.status.Postgres = []api.PostgresServer{{
		Name: "orders", Port: 32000, Version: 17, Memory: 512 * mib, Created: at, Replicas: 1,
		Copies: []api.PostgresCopy{{Node: "worker-1", State: api.CopyPrimary}, {Node: "worker-2", State: api.CopyReplica}},
	}}
	s.addInstances(s.status.Postgres[0].Service(), "worker-1", "worker-2")
	s.status.PostgresBackups = []api.PostgresBackups{{Server: "orders", Ranges: []api.PostgresRange{{From: at, Until: time.Now()}}}}
	s.inventory.Volumes = []api.VolumeStatus{{Name: "articles", Node: "worker-2", Services: []string{"wiki"}}}
	s.sizes = map[string]api.VolumeSizes{"worker-2": {"articles": {Bytes: 7 * mib, Measured: at}}}
	s.status.Folders = []api.FolderStatus{{
		Name: "uploads", Files: 12, Bytes: 3 * mib,
		Copies: []api.CopyStatus{{Node: "worker-1", Responds: true, Complete: true, InSync: true}},
	}}
	s.backups = []api.Backup{{Name: "20260131-080000", Time: at, Keys: 12345, Size: 5 * mib, Volumes: 1}}
	s.backups[0].Parts = []api.BackupPart{
		{Name: "volume articles", Size: 4 * mib}, {Name: "Redis server cache", Size: mib}, {Name: "PostgreSQL server orders"},
		{Name: "volume pictures", Size: 125<<10 + 1}, {Name: "replicated volume uploads", Size: 3 * mib}, {Name: "certificates", Size: 900},
	}
	s.status.Backups = api.BackupStatus{Last: &s.backups[0], Snapshot: at}
}

func running(unit string) api.UnitStatus {
	return api.UnitStatus{Name: unit + ".service", Active: "active", Sub: "running"}
}

func (s *stack) addNode(role api.Role, number int, units ...string) {
	n := api.NodeStatus{
		Name: fmt.Sprintf("%s-%d", role, number), Role: role, Zone: "abc"[number-1 : number], State: api.NodeReady,
		Address: fmt.Sprint("198.18.0.", 11+len(s.status.Nodes)), LastHeartbeat: time.Now(),
	}
	for _, unit := range units {
		n.Units = append(n.Units, running(unit))
	}
	s.status.Nodes = append(s.status.Nodes, n)
}

func (s *stack) node(name string) *api.NodeStatus {
	return &s.status.Nodes[slices.IndexFunc(s.status.Nodes, func(n api.NodeStatus) bool { return n.Name == name })]
}

func (s *stack) addInstances(service string, nodes ...string) {
	for i, node := range nodes {
		unit := running(fmt.Sprintf("%s%s-%d", api.InstancePrefix, service, i+1))
		s.node(node).Units = append(s.node(node).Units, unit)
		s.inventory.Instances = append(s.inventory.Instances, api.InstanceStatus{Service: service, Node: node, Unit: unit.Name})
	}
}

func (s *stack) log(text string) {
	s.journal = append(s.journal, api.JournalLine{Node: "worker-1", Time: time.Now(), Text: text})
}

func ofUnit(code api.Code, subject, node string, u api.UnitStatus) api.Condition {
	c := code.Of(subject, "%s", u.On(node)).On(node)
	c.Unit = u.Name
	return c
}

// fail lets a healthy stack lose worker-2, and lets an instance crash.
func (s *stack) fail() {
	lost := *s.node("worker-2")
	lost.State, lost.Units = api.NodeMissing, nil
	s.status.Nodes = slices.DeleteFunc(s.status.Nodes, func(n api.NodeStatus) bool { return n.Name == lost.Name })
	s.status.Missing = []api.NodeStatus{lost}
	crashed := &s.node("worker-1").Units[1]
	crashed.Active, crashed.Sub, crashed.Message = "failed", "failed", "shop: out of memory"
	s.status.Add(
		api.CodeNodeMissing.Of("worker-2", "worker-2 stopped sending heartbeats"),
		ofUnit(api.CodeInstanceFailing, "shop", "worker-1", *crashed).WithNext("see why: devctl logs shop"),
		api.CodeServiceDown.Of("wiki", "service wiki is down: it has no ready instance"),
		api.CodePostgresIncomplete.Of("orders", "PostgreSQL server orders: it lacks a member"),
	)
	s.status.Services[1].Ready, s.status.Services[2].Ready = 1, 0
	s.status.Postgres[0].Copies[1].State = api.CopyDown
	s.status.Rollback = &api.Rollback{Unit: crashed.Name, Node: "worker-1", Log: crashed.Message}
	s.status.Backups.BackupProblem = "worker-2 does not respond"
	s.alarms.Firing = []api.Alarm{{
		ID: "1", Name: "NodeDown", Severity: api.SeverityCritical, Summary: "worker-2 is down",
		Labels: api.Labels{"node": "worker-2"}, Since: time.Now(),
	}}
	s.alarms.Silences = []api.Silence{{ID: "2", Name: "CrashLoop", Until: time.Now().Add(time.Hour), Comment: "shop has a leak"}}
	s.events = append(s.events, api.Event{Seq: 3, Time: time.Now(), Level: "error", Node: "worker-2", Message: "worker-2 is gone"})
}

// usage lets each node use a quarter of a processor, and each unit a twentieth.
func (s *stack) usage(uptime time.Duration) map[string]api.NodeUsage {
	all := map[string]api.NodeUsage{}
	for _, n := range s.status.Nodes {
		all[n.Name] = api.NodeUsage{
			CPU: uptime / 4, Memory: 700 * mib, Uptime: uptime, Processors: 2, MemorySize: 2048 * mib,
			Disks: []api.DiskUsage{{Size: 20480 * mib, Used: 4096 * mib}}, Units: map[string]api.Usage{},
		}
		for _, u := range n.Units {
			all[n.Name].Units[u.Name] = api.Usage{CPU: uptime / 20, Memory: 30 * mib}
		}
	}
	return all
}
