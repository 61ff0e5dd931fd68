package alarms

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// twoServers has web and its PostgreSQL server shop on node a, and wiki and the PostgreSQL server docs on node b.
func twoServers(conditions ...api.Condition) survey {
	v := survey{target: monitored(), state: kind.State{Time: time.Unix(1e9, 0)}}
	v.target.Services = []api.Service{{Name: "web", Postgres: "shop/shop"}, {Name: "wiki"}}
	v.status.Services = []api.ServiceStatus{{Name: "web"}, {Name: "wiki"}}
	v.status.Conditions = conditions

	v.record.Nodes = map[string]presence{}
	for node, services := range map[string][]string{"a": {"web", "shop_postgres"}, "b": {"wiki", "docs_postgres"}} {
		id := api.Identity{Name: node, Role: api.RoleMain, Zone: "z", Address: "10.0.0.1"}
		v.record.Nodes[node] = presence{Identity: id}
		v.state.Nodes = append(v.state.Nodes, api.NodeRecord{Identity: id})
		for _, service := range services {
			v.state.Assignments = append(v.state.Assignments, api.Assignment{Node: node, Service: service})
		}
	}
	return v
}

// withFree returns the survey with some free MiB of 10 GiB on the disks of all nodes.
func (v survey) withFree(free int64) survey {
	for i := range v.state.Nodes {
		v.state.Nodes[i].FullDisks = []api.FullDisk{{Size: 10 << 30, Free: free << 20}}
	}
	return v
}

// withA returns the survey after a change of what the leader knows about node a.
func (v survey) withA(change func(p *presence, now time.Time)) survey {
	p := v.record.Nodes["a"]
	change(&p, v.state.Time)
	v.record.Nodes["a"] = p
	return v
}

func fullDisk() api.Conditions {
	disk := api.CodeDiskFull.Of("a", "the disk of a is full").WithNext("drop a table")
	disk.Part = "system"
	return api.Conditions{
		disk,
		api.CodePostgresDown.Of("shop", "shop has no primary").WithNext("restore it"),
		api.CodeServiceDown.Of("web", "web is down"),
		api.CodeServiceErrors.Of("web", "web fails"),
		api.CodeInstanceFailing.Of("web", "web-1 fails").On("a"),
		api.CodePostgresBackupsBehind.Of("shop", "its backups fail"),
		api.CodeSnapshotFailed.Of("", "no space"),
	}
}

func unissued(count int) (out api.Conditions) {
	for i := range count {
		out = append(out, api.CodeHTTPSUnissued.Of(fmt.Sprint("h", i), "no certificate").WithNext("ca.test is down"))
	}
	return out
}

func TestOneCauseRaisesOneAlarm(t *testing.T) {
	t.Parallel()
	const (
		disk     = `alertname="DiskNearlyFull", node="a", disk="system"`
		shop     = `alertname="NoPrimary", kind="postgres", name="shop"`
		docs     = `alertname="NoPrimary", kind="postgres", name="docs"`
		nodeDown = `alertname="NodeDown", node="a", role="main", zone="z", address="10.0.0.1"`
		web      = `alertname="ServiceDown", service="web"`
		loop     = `alertname="LoopFailing", node="b", unit="u"`
		host     = `alertname="Degraded", code="https-unissued", kind="host", name="h0"`
		hosts    = `alertname="Degraded", code="https-unissued", subjects="many"`
	)
	lost := func(p *presence, now time.Time) { p.Lost = now }
	planned := func(p *presence, now time.Time) { p.Excused = now }
	returned := func(p *presence, now time.Time) { p.Back = now.Add(-time.Minute) }
	settled := func(p *presence, now time.Time) { p.Back = now.Add(-settleTime) }

	missing := api.CodeNodeMissing.Of("a", "a is silent")
	member := api.CodeEtcdIncomplete.Of("", "a is unhealthy").On("a")
	replica := api.CodeNoReplica.Of("shop", "no replica")
	incomplete := api.CodePostgresIncomplete.Of("shop", "a member lags")
	shopDown, docsDown := api.CodePostgresDown.Of("shop", "down"), api.CodePostgresDown.Of("docs", "down")
	webDown := api.CodeServiceDown.Of("web", "down")

	lastHost := twoServers(unissued(1)...)
	lastHost.record.Firing = []api.Alarm{{Name: "Degraded", Labels: api.Labels{"code": "https-unissued", labelSubjects: "many"}}}
	duringRoll := twoServers(api.CodeBackupIncomplete.Of("", "a node is away"))
	duringRoll.status.Backups.Gap = &api.BackupGap{Parts: []api.MissingPart{{Away: true}}}

	stuck := api.NodeRecord{Identity: api.Identity{Name: "b"}, FailingLoops: []api.FailingLoop{{Unit: "u", Text: "cannot write"}}}
	loopFails, loopIsHidden := twoServers(stuck.LoopConditions()...), twoServers(missing).withA(lost)
	loopFails.state.Nodes[0], loopIsHidden.state.Nodes[0] = stuck, stuck

	var cases string
	for name, c := range map[string]struct {
		steps []survey
		want  [][]string
	}{
		"a disk fills up": {
			steps: []survey{twoServers(fullDisk()[0]).withFree(1000), twoServers(fullDisk()...).withFree(0), twoServers()},
			want:  [][]string{{disk}, {disk, shop}, {}},
		},
		"a disk that has room explains nothing": {
			steps: []survey{twoServers(fullDisk()[0], replica).withFree(300)},
			want:  [][]string{{disk, `alertname="NoReplica", kind="postgres", name="shop"`}},
		},
		"a node with replicas is lost": {
			steps: []survey{twoServers(missing, member, replica, incomplete).withA(lost)},
			want:  [][]string{{nodeDown}},
		},
		"a lost node does not hide an outage": {
			steps: []survey{twoServers(missing, shopDown, webDown).withA(lost)},
			want:  [][]string{{nodeDown, shop}},
		},
		"a node has crashed and is back": {
			steps: []survey{twoServers().withA(lost)},
			want:  [][]string{{nodeDown}},
		},
		"planned work only holds back what it touches": {
			steps: []survey{
				twoServers(missing, member, shopDown, webDown, docsDown).withA(planned),
				twoServers(member, shopDown, webDown).withA(returned),
				twoServers(member, shopDown, webDown).withA(settled),
			},
			want: [][]string{{docs}, {}, {shop, `alertname="QuorumAtRisk"`}},
		},
		"a hidden loop starts no alarm, and ends none": {
			steps: []survey{loopIsHidden, loopFails, loopIsHidden, twoServers()},
			want:  [][]string{{nodeDown}, {loop}, {loop, nodeDown}, {}},
		},
		"a backup waits for a roll": {steps: []survey{duringRoll}, want: [][]string{{}}},
		"a later cause ends no alarm": {
			steps: []survey{twoServers(webDown), twoServers(webDown, shopDown)},
			want:  [][]string{{web}, {web, shop}},
		},
		"many hosts have one alarm until the last is well": {
			steps: []survey{twoServers(unissued(81)...), lastHost, twoServers()},
			want:  [][]string{{hosts}, {hosts, host}, {}},
		},
		"more hosts end no alarm": {
			steps: []survey{twoServers(unissued(1)...), twoServers(unissued(81)...)},
			want:  [][]string{{host}, {host, hosts}},
		},
	} {
		cases += ruleCase(t, name, c.steps, c.want)
	}
	runCases(t, cases)
}

func TestMessagesNameTheCause(t *testing.T) {
	t.Parallel()
	for want, v := range map[string]survey{
		"shop has no primary; the likely cause: the disk of a is full; also down: web; drop a table": twoServers(fullDisk()...).withFree(0),
		"81 hosts (h0, h1, h10 and 78 more), for example: no certificate; ca.test is down":           twoServers(unissued(81)...),
	} {
		got := slices.Collect(maps.Keys(exported(t, v, "devctl_condition_info")))
		if !strings.Contains(strings.Join(got, "\n"), `message="`+want+`"`) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestActionsGetEachSubject(t *testing.T) {
	t.Parallel()
	v := twoServers()
	for _, name := range strings.Fields("a b c d e") {
		v.status.Add(api.CodeRedisFull.Of(name, "full"))
	}
	set(v.target, SettingGrowRedis, []RedisGrowth{{Alarm: "RedisNearlyFull", Server: "a"}})

	got := exported(t, v, `devctl_condition_held{kind="redis"`)
	if len(got) != 5 || slices.Contains(slices.Collect(maps.Values(got)), "1") {
		t.Errorf("got %q", got)
	}
}

func TestRemoteStackWithoutReceiver(t *testing.T) {
	t.Parallel()
	for platform, rows := range map[api.Platform]int{api.PlatformLocal: 0, api.PlatformServers: 1, "aws": 1} {
		got := status(kind.View{Deployment: api.Deployment{Endpoint: api.EndpointSpec{Platform: platform}}}).Rows
		if len(got) != rows || rows > 0 && !strings.Contains(got[0].Text, "add a receiver") {
			t.Errorf("%s has the rows %+v", platform, got)
		}
	}
}
