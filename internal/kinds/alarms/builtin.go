package alarms

import (
	"time"

	"devctl/api"
)

const unlessPlanned = ` unless on() devctl_planned_work == 1`

// builtIn are the rules of every stack. Each controller reports the whole stack, so rules aggregate over them.
var builtIn = []Rule{
	{Name: "NodeDown", Severity: api.SeverityCritical,
		// Without a quorum, the controllers report no nodes. That must not resolve the alarm.
		Expr:    `max by (node, role, zone, address) (devctl_node_lost or (ALERTS{alertname="NodeDown"} unless on() devctl_planned_work))`,
		Summary: "{{ $labels.node }} went down"},
	{Name: "QuorumAtRisk", Severity: api.SeverityCritical, For: time.Minute,
		Expr: `max(devctl_etcd_members_healthy) < count(max by (node) (devctl_node_up{role="main"}))` +
			` <= count(max by (node) (devctl_node_up{role="main"})) / 2 + 1` + unlessPlanned,
		Summary: "Only {{ $value }} members of etcd work, and the loss of another one stops all repairs"},
	{Name: "QuorumLost", Severity: api.SeverityCritical, For: time.Minute,
		// The only main node gets time for a planned replacement.
		Expr:    `absent(devctl_etcd_quorum == 1) unless on() max(max_over_time(devctl_etcd_members[10m])) == 1`,
		Summary: "No controller has a quorum, so the stack cannot repair itself"},
	{Name: "NoReplica", Severity: api.SeverityWarning, For: 5 * time.Minute,
		Expr:    `max by (kind, name) (devctl_data_replicas) == 0 and on (kind, name) devctl_data_replicas_wanted > 0` + unlessPlanned,
		Summary: "{{ $labels.kind }} {{ $labels.name }} has no replica in sync"},
	{Name: "NoPrimary", Severity: api.SeverityCritical, For: 5 * time.Minute,
		Expr:    `max by (kind, name) (devctl_data_primary_up) == 0` + unlessPlanned,
		Summary: "{{ $labels.kind }} {{ $labels.name }} has no primary"},
	{Name: "DiskNearlyFull", Severity: api.SeverityWarning, For: 2 * time.Minute,
		Expr:    `max by (node, disk) (devctl_node_disk_used_bytes / devctl_node_disk_size_bytes) > 0.85`,
		Summary: "The {{ $labels.disk }} disk of {{ $labels.node }} is {{ $value | humanizePercentage }} full"},
	{Name: "MemoryNearlyFull", Severity: api.SeverityWarning, For: 2 * time.Minute,
		Expr:    `max by (node) (devctl_node_memory_used_bytes / devctl_node_memory_size_bytes) > 0.9`,
		Summary: "{{ $labels.node }} uses {{ $value | humanizePercentage }} of its memory"},
	{Name: "RedisNearlyFull", Severity: api.SeverityWarning, For: time.Minute,
		Expr:    `max by (server) (devctl_redis_memory_used_bytes{server!=""} / (devctl_redis_memory_limit_bytes > 0)) > 0.9`,
		Summary: "Redis server {{ $labels.server }} uses {{ $value | humanizePercentage }} of its memory"},
	{Name: "ShardNearlyFull", Severity: api.SeverityWarning, For: 2 * time.Minute,
		Expr:    `max by (shard) (devctl_redis_memory_used_bytes{shard!=""} / (devctl_redis_memory_limit_bytes > 0)) > 0.9`,
		Summary: "Redis shard {{ $labels.shard }} uses {{ $value | humanizePercentage }} of its memory"},
	{Name: "CrashLoop", Severity: api.SeverityWarning, For: 5 * time.Minute,
		// Restarts that end soon, as while a database starts, leave the short range before the alarm fires.
		Expr:    `max by (node, unit, service) (increase(devctl_unit_restarts_total[10m]) >= 3 and increase(devctl_unit_restarts_total[3m]) > 0)`,
		Summary: "{{ $labels.unit }} on {{ $labels.node }} keeps crashing"},
	{Name: "ServiceDown", Severity: api.SeverityCritical, For: 5 * time.Minute,
		Expr:    `max by (service) (devctl_service_instances_ready) == 0 and on (service) devctl_service_instances > 0` + unlessPlanned,
		Summary: "No instance of {{ $labels.service }} is ready"},
	{Name: "Many5xx", Severity: api.SeverityWarning, For: 3 * time.Minute,
		Expr: `(sum by (service) (rate(devctl_proxy_responses_total{code="5xx"}[1m])) > 0.1)` +
			` / sum by (service) (rate(devctl_proxy_responses_total[1m])) > 0.05 unless on (service) devctl_service_instances == 0` +
			` unless on (service) (devctl_service_instances_ready == 0 and on() devctl_planned_work == 1)`,
		Summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.service }} fail"},
	{Name: "BackupOld", Severity: api.SeverityWarning, For: 15 * time.Minute,
		Expr: `max by (kind, name) (time() - devctl_backup_timestamp_seconds > 2 * devctl_backup_interval_seconds` +
			` or (devctl_backup_failed == 1 unless (devctl_backup_timestamp_seconds and devctl_backup_interval_seconds)))`,
		Summary: "The {{ $labels.kind }} backup{{ with $labels.name }} of {{ . }}{{ end }} is overdue"},
	{Name: "CertificateExpiring", Severity: api.SeverityWarning, For: 15 * time.Minute,
		Expr:    `floor((max by (kind, name) (devctl_certificate_expiry_timestamp_seconds) - time()) / 86400) < 14`,
		Summary: "The certificate of {{ $labels.name }} has {{ $value }} days left"},
	{Name: "RuleFails", Severity: api.SeverityWarning, For: time.Minute,
		Expr:    `max by (rule) (label_replace(increase(prometheus_rule_evaluation_failures_total[5m]), "rule", "$1", "rule_group", ".*;(.*)")) > 0`,
		Summary: "The rule {{ $labels.rule }} fails; `devctl logs prometheus` says why"},
	{Name: "DeliveryFails", Severity: api.SeverityWarning, For: time.Minute,
		Expr:    `max by (integration) (increase(alertmanager_notifications_failed_total[5m])) > 0`,
		Summary: "Messages by {{ $labels.integration }} fail; `devctl logs alertmanager` says why"},
}
