package alarms

import (
	"fmt"
	"time"

	"devctl/api"
)

// firing returns a query for the alarms of a rule. labels are those of the rule's results.
func (r Rule) firing(labels string) string {
	return fmt.Sprintf(`max by (%s) (ALERTS{alertname=%q, alertstate="firing"})`, labels, r.Name)
}

// held keeps the alarms of a rule while there is no quorum. The controllers then report nothing, which does not mean that all is well.
func (r Rule) held(labels string) Rule {
	r.Expr = fmt.Sprintf(`(%s) or (%s unless on() devctl_planned_work)`, r.Expr, r.firing(labels))
	return r
}

// patient is held for a rule that raises no new alarms during planned work. Those that already fire continue.
func (r Rule) patient(labels string) Rule {
	r.Expr = fmt.Sprintf(`(%[1]s unless on() devctl_planned_work == 1) or (%[1]s and on (%s) %s)`, r.Expr, labels, r.firing(labels))
	return r.held(labels)
}

// builtIn are the rules of every stack. Each controller reports the whole stack, so rules aggregate over them.
var builtIn = []Rule{
	Rule{Name: "NodeDown", Severity: api.SeverityCritical,
		Expr:    `max by (node, role, zone, address) (devctl_node_lost)`,
		Summary: "{{ $labels.node }} went down"}.held("node, role, zone, address"),
	Rule{Name: "QuorumAtRisk", Severity: api.SeverityCritical, For: time.Minute,
		Expr: `max(devctl_etcd_members_healthy) < count(max by (node) (devctl_node_up{role="main"}))` +
			` <= count(max by (node) (devctl_node_up{role="main"})) / 2 + 1`,
		Summary: "A member of etcd is missing, and the loss of another one stops all repairs"}.patient(""),
	{Name: "QuorumLost", Severity: api.SeverityCritical, For: time.Minute,
		// The only main node gets time for a planned replacement.
		Expr:    `absent(devctl_etcd_quorum == 1) unless on() max(max_over_time(devctl_etcd_members[10m])) == 1`,
		Summary: "No controller has a quorum, so the stack cannot repair itself"},
	Rule{Name: "NoReplica", Severity: api.SeverityWarning, For: 5 * time.Minute,
		Expr:    `max by (kind, name) (devctl_data_replicas) == 0 and on (kind, name) devctl_data_replicas_wanted > 0`,
		Summary: "{{ $labels.kind }} {{ $labels.name }} has no replica in sync"}.patient("kind, name"),
	Rule{Name: "NoPrimary", Severity: api.SeverityCritical, For: 5 * time.Minute,
		Expr:    `max by (kind, name) (devctl_data_primary_up) == 0`,
		Summary: "{{ $labels.kind }} {{ $labels.name }} has no primary"}.patient("kind, name"),
	{Name: "DiskNearlyFull", Severity: api.SeverityWarning, For: 2 * time.Minute,
		Expr:    `max by (node, disk) (devctl_node_disk_used_bytes / devctl_node_disk_size_bytes) > 0.85`,
		Summary: "The {{ $labels.disk }} disk of {{ $labels.node }} is {{ $value | humanizePercentage }} full"},
	{Name: "MemoryNearlyFull", Severity: api.SeverityWarning, For: 2 * time.Minute,
		Expr:    `max by (node) (devctl_node_memory_used_bytes / devctl_node_memory_size_bytes) > 0.9`,
		Summary: "{{ $labels.node }} uses {{ $value | humanizePercentage }} of its memory"},
	{Name: "RedisNearlyFull", Severity: api.SeverityWarning, For: time.Minute,
		Expr: `max by (server) (devctl_redis_memory_used_bytes{server!=""} / (devctl_redis_memory_limit_bytes > 0)` +
			` unless devctl_redis_evicts == 1) > 0.9`,
		Summary: "Redis server {{ $labels.server }} uses {{ $value | humanizePercentage }} of its memory"},
	{Name: "ShardNearlyFull", Severity: api.SeverityWarning, For: 2 * time.Minute,
		Expr:    `max by (shard) (devctl_redis_memory_used_bytes{shard!=""} / (devctl_redis_memory_limit_bytes > 0)) > 0.9`,
		Summary: "Redis shard {{ $labels.shard }} uses {{ $value | humanizePercentage }} of its memory"},
	{Name: "CrashLoop", Severity: api.SeverityWarning, For: 5 * time.Minute,
		// Restarts that end soon, as while a database starts, leave the short range before the alarm fires.
		Expr: `max by (node, unit, service) (increase(devctl_unit_restarts_total[10m]) >= 3` +
			` and increase(devctl_unit_restarts_total[3m]) > 0)`,
		Summary: "{{ $labels.unit }} on {{ $labels.node }} keeps crashing"},
	Rule{Name: "ServiceDown", Severity: api.SeverityCritical, For: 5 * time.Minute,
		Expr:    `max by (service) (devctl_service_instances_ready) == 0 and on (service) devctl_service_instances > 0`,
		Summary: "No instance of {{ $labels.service }} is ready"}.patient("service"),
	{Name: "Many5xx", Severity: api.SeverityWarning, For: 3 * time.Minute,
		Expr: `(sum by (service) (rate(devctl_proxy_responses_total{code="5xx"}[1m])) > 0.1)` +
			` / sum by (service) (rate(devctl_proxy_responses_total[1m])) > 0.05 unless on (service) devctl_service_instances == 0` +
			` unless on (service) (devctl_service_instances_ready == 0 and on() devctl_planned_work == 1` +
			` unless on (service) ALERTS{alertname="Many5xx", alertstate="firing"})`,
		Summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.service }} fail"},
	Rule{Name: "BackupOld", Severity: api.SeverityWarning, For: 15 * time.Minute,
		Expr: `max by (kind, name) (time() - devctl_backup_timestamp_seconds > 2 * devctl_backup_interval_seconds` +
			` or (devctl_backup_failed == 1 unless (devctl_backup_timestamp_seconds and devctl_backup_interval_seconds)))`,
		Summary: "The {{ $labels.kind }} backup{{ with $labels.name }} of {{ . }}{{ end }} is overdue"}.held("kind, name"),
	Rule{Name: "CertificateExpiring", Severity: api.SeverityWarning, For: 15 * time.Minute,
		Expr: `max by (kind, name) (devctl_certificate_expiry_timestamp_seconds) - time() < 14 * 86400` +
			` unless on (kind, name) devctl_certificate_expiry_timestamp_seconds - time() > devctl_certificate_lifetime_seconds / 4`,
		Summary: "The certificate of {{ $labels.name }} has less than 14 days left"}.held("kind, name"),
	Rule{Name: "UpdatesOverdue", Severity: api.SeverityWarning, For: 5 * time.Minute,
		Expr:    `max by (name, reason) (devctl_updates_overdue)`,
		Summary: "{{ $labels.name }} {{ $labels.reason }}; `devctl status` says what to do"}.held("name, reason"),
	Rule{Name: "MetricsMissing", Severity: api.SeverityWarning, For: 5 * time.Minute,
		Expr:    `max by (node) (up{job="devctl-node"}) == 0 and on (node) devctl_node_up == 1`,
		Summary: "{{ $labels.node }} runs but gives no metrics, so its alarms cannot fire"}.patient("node"),
	{Name: "ReloadFails", Severity: api.SeverityWarning, For: 2 * time.Minute,
		Expr: `min by (job) (prometheus_config_last_reload_successful{job="devctl-prometheus"}` +
			` or alertmanager_config_last_reload_successful{job="devctl-alertmanager"}) == 0`,
		Summary: "{{ $labels.job }} has refused its new configuration, and uses the old one"},
	{Name: "RuleFails", Severity: api.SeverityWarning, For: time.Minute,
		Expr: `max by (rule) (label_replace(increase(prometheus_rule_evaluation_failures_total{job="devctl-prometheus"}[5m]),` +
			` "rule", "$1", "rule_group", ".*;(.*)")) > 0`,
		Summary: "The rule {{ $labels.rule }} fails; `devctl logs prometheus` says why"},
	{Name: "DeliveryFails", Severity: api.SeverityWarning, For: time.Minute,
		Expr:    `max by (integration) (increase(alertmanager_notifications_failed_total{job="devctl-alertmanager"}[5m])) > 0`,
		Summary: "Messages by {{ $labels.integration }} fail; `devctl logs alertmanager` says why"},
}

// logRules are the rules of a stack that ships its logs.
var logRules = []Rule{
	Rule{Name: "LogsNotSent", Severity: api.SeverityWarning, For: time.Minute, // a new sender starts with older lines
		Expr:    `max by (node) (devctl_logs_backlog_seconds) > 540`,
		Summary: "{{ $labels.node }} is over ten minutes behind with its logs; `devctl status` says why"}.held("node"),
	{Name: "LogsLost", Severity: api.SeverityWarning,
		Expr:    `max by (node) (increase(devctl_logs_lost_total[15m])) > 0`,
		Summary: "Log lines of {{ $labels.node }} are lost; `devctl status` says how many"},
}
