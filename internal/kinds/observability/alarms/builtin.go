package alarms

import (
	"slices"
	"time"

	"devctl/api"
)

const (
	// blindAlarm says that no other alarm can start or end.
	blindAlarm = "MonitoringBlind"
	crashAlarm = "CrashLoop"
)

// builtIn returns the rules of every stack: those that the codes of conditions declare, and the queries.
func builtIn() []builtInRule {
	all := slices.Clone(queries)
	for _, code := range api.Codes() {
		rule := code.Alarm().Rule
		if rule.Name == "" || code == api.CodeNoQuorum { // no controller can report that
			continue
		}

		at := slices.IndexFunc(all, func(r builtInRule) bool { return r.Name == rule.Name })
		if at < 0 {
			at = len(all)
			all = append(all, builtInRule{})
		}
		all[at].Name = rule.Name
		all[at].Severity = rule.Severity
		all[at].For = rule.Delay
		all[at].labels = rule.Labels
		all[at].codes = append(all[at].codes, code)
	}
	return all
}

// Parts of the queries.
const (
	// storing has a result while Prometheus stores samples. It ends sooner than a rate over a minute.
	storing = `count(count_over_time(up{job="devctl"}[25s]))`
	// reporting has a result while a controller reports the conditions.
	reporting = `devctl_planned_work`
	// silentAgents are the nodes that give no metrics.
	silentAgents = `up{job="devctl-node"} == 0`
	// silentInstances are the instances of services that should give metrics, and give none.
	silentInstances = `up{job="` + api.JobServices + `"} == 0`
	// temporary finds the services that raise no alarms, also while no controller reports them.
	temporary = `last_over_time(devctl_service_temporary[1h])`
)

// queries are the rules for what the controllers cannot know.
var queries = []builtInRule{
	{
		Rule: Rule{Name: "QuorumLost", Severity: api.SeverityCritical, For: time.Minute,
			// The only main node gets time for a planned replacement.
			Expr: `absent(devctl_etcd_quorum == 1) and on() ` + storing +
				` unless on() max(max_over_time(devctl_etcd_members[10m])) == 1`,
			Summary: "No controller has a quorum, so the stack cannot repair itself; see what to do: devctl status"},
	},

	// The counters of agents. Heartbeats leave them out, because each change would wake the leader.
	{
		Rule: Rule{Name: "MemoryNearlyFull", Severity: api.SeverityWarning, For: 2 * time.Minute,
			Expr:    `max by (node) (devctl_node_memory_used_bytes / devctl_node_memory_size_bytes) > 0.9`,
			Summary: "{{ $labels.node }} uses {{ $value | humanizePercentage }} of its memory; see what takes it: devctl top"},
		labels: "node",
		unseen: `and on (node) ` + silentAgents,
	},
	{
		Rule: Rule{Name: "ShardNearlyFull", Severity: api.SeverityWarning, For: 2 * time.Minute,
			Expr: `max by (shard) (devctl_redis_memory_used_bytes{shard!=""} / (devctl_redis_memory_limit_bytes > 0)) > 0.9`,
			Summary: "Redis shard {{ $labels.shard }} uses {{ $value | humanizePercentage }} of its memory; " +
				"raise devctl:redis.maxmemory"},
		labels: "shard",
		unseen: `unless on (shard) devctl_redis_memory_used_bytes and on() (devctl_unit_unmeasured or ` + silentAgents + `)`,
	},
	{
		Rule: Rule{Name: crashAlarm, Severity: api.SeverityWarning, For: 5 * time.Minute,
			// Restarts that end soon, as while a database starts, leave the short range before the alarm fires.
			Expr: `max by (node, unit, service) (increase(devctl_unit_restarts_total[10m]) >= 3` +
				` and increase(devctl_unit_restarts_total[3m]) > 0) unless on (service) ` + temporary,
			Summary: "{{ $labels.unit }} on {{ $labels.node }} keeps crashing; " +
				"see why: devctl logs {{ $labels.node }} {{ $labels.unit }}"},
		labels:    "node, unit, service",
		unseen:    `and on (node) ` + silentAgents,
		ofService: true,
	},
	{
		// Its condition only finds a service that fails nearly all requests. That code declares the rest of the rule.
		Rule: Rule{Name: api.CodeServiceErrors.Alarm().Rule.Name,
			Expr: `(sum by (service) (rate(devctl_proxy_responses_total{code="5xx"}[1m])) > 0.1)` +
				` / sum by (service) (rate(devctl_proxy_responses_total[1m])) > 0.05` +
				` unless on (service) devctl_service_instances == 0 unless on (service) ` + temporary,
			Summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.service }} fail; " +
				"see why: devctl logs {{ $labels.service }}"},
		unseen:    `unless on (service) devctl_proxy_responses_total and on() ` + silentAgents,
		ofService: true,
	},

	// The monitoring itself.
	{
		// The leader raises it too, while no Prometheus works.
		Rule: Rule{Name: blindAlarm, Severity: api.SeverityCritical, For: 5 * time.Minute,
			Expr: `absent(` + reporting + `) and on() devctl_etcd_quorum == 1`,
			Summary: "The controllers cannot read the stack's state in time, so most alarms can neither start nor end; " +
				"see why: devctl logs devctl-controller"},
		unseen: `unless on() ` + reporting,
	},
	{
		Rule: Rule{Name: "MetricsMissing", Severity: api.SeverityWarning, For: 5 * time.Minute,
			// A service that lacks an instance has its own alarm.
			Expr: `(max by (node) (` + silentAgents + `) and on (node) devctl_node_up == 1)` +
				` or (max by (service) (` + silentInstances + ` unless on (node) ` + silentAgents + `)` +
				` and on (service) devctl_service_instances_ready >= (devctl_service_instances > 0))`,
			Summary: "{{ with $labels.service }}{{ . }} runs but gives no metrics, so its alarms can neither start nor end; " +
				"check its x-devctl.metrics, and see: devctl logs {{ . }}" +
				"{{ else }}{{ $labels.node }} runs but gives no metrics, so its alarms cannot fire; " +
				"see why: devctl logs {{ $labels.node }} devctl-agent{{ end }}"},
		labels: "node, service",
		unseen: `and on (node, service) (` + silentAgents + ` or max by (service) (` + silentInstances + `))`,
	},
	{
		Rule: Rule{Name: "ReloadFails", Severity: api.SeverityWarning, For: 2 * time.Minute,
			Expr: `min by (job) (prometheus_config_last_reload_successful{job="devctl-prometheus"}` +
				` or alertmanager_config_last_reload_successful{job="devctl-alertmanager"}) == 0`,
			Summary: "{{ $labels.job }} has refused its new configuration, and uses the old one; " +
				"see why: devctl logs prometheus alertmanager"},
		labels: "job",
		unseen: `unless on (job) up == 1`,
	},
	{
		Rule: Rule{Name: "RuleFails", Severity: api.SeverityWarning, For: time.Minute,
			Expr: `max by (rule) (label_replace(increase(prometheus_rule_evaluation_failures_total{job="devctl-prometheus"}[5m]),` +
				` "rule", "$1", "rule_group", ".*;(.*)")) > 0`,
			Summary: "The rule {{ $labels.rule }} fails; see why: devctl logs prometheus"},
		labels: "rule",
	},
	{
		Rule: Rule{Name: "DeliveryFails", Severity: api.SeverityWarning, For: time.Minute,
			Expr: `max by (integration, receiver_name)` +
				` (increase(alertmanager_notifications_failed_total{job="devctl-alertmanager"}[5m])) > 0`,
			Summary: "Messages to {{ $labels.receiver_name }} fail; see why: devctl logs alertmanager"},
		labels: "integration, receiver_name",
	},
}
