package alarms

import (
	"time"

	"devctl/api"
)

// builtIn are the rules of every stack. Each controller reports the whole stack, so rules aggregate over them.
var builtIn = []builtInRule{
	// Nodes and the control plane. These must work without the controllers, or know which work is planned.
	{
		Rule: Rule{Name: "NodeDown", Severity: api.SeverityCritical,
			Expr:    `max by (node, role, zone, address) (devctl_node_lost)`,
			Summary: "{{ $labels.node }} went down; see what it affects: devctl status"},
		labels: "node, role, zone, address", held: true,
		covers: []api.Code{api.CodeNodeMissing, api.CodeServiceStranded},
	},
	{
		Rule: Rule{Name: "QuorumAtRisk", Severity: api.SeverityCritical, For: time.Minute,
			Expr: `max(devctl_etcd_members_healthy) < count(max by (node) (devctl_node_up{role="main"}))` +
				` <= count(max by (node) (devctl_node_up{role="main"})) / 2 + 1`,
			Summary: "A member of etcd is missing, and the loss of another one stops all repairs; see which: devctl status"},
		held: true, patient: true,
	},
	{
		Rule: Rule{Name: "QuorumLost", Severity: api.SeverityCritical, For: time.Minute,
			// The only main node gets time for a planned replacement.
			Expr:    `absent(devctl_etcd_quorum == 1) unless on() max(max_over_time(devctl_etcd_members[10m])) == 1`,
			Summary: "No controller has a quorum, so the stack cannot repair itself; see what to do: devctl status"},
		covers: []api.Code{api.CodeNoQuorum},
	},
	{
		Rule: Rule{Name: "DiskNearlyFull", Severity: api.SeverityWarning, For: 2 * time.Minute,
			Expr: `max by (node, disk) (devctl_node_disk_used_bytes / devctl_node_disk_size_bytes) > 0.85`,
			Summary: "The {{ $labels.disk }} disk of {{ $labels.node }} is {{ $value | humanizePercentage }} full; " +
				"free space, or enlarge the disk"},
		covers: []api.Code{api.CodeDiskFull},
	},
	{Rule: Rule{Name: "MemoryNearlyFull", Severity: api.SeverityWarning, For: 2 * time.Minute,
		Expr:    `max by (node) (devctl_node_memory_used_bytes / devctl_node_memory_size_bytes) > 0.9`,
		Summary: "{{ $labels.node }} uses {{ $value | humanizePercentage }} of its memory; see what takes it: devctl top"}},

	// Services and tasks.
	{
		Rule:   Rule{Name: "ServiceDown", Severity: api.SeverityCritical, For: 5 * time.Minute},
		codes:  []api.Code{api.CodeServiceDown},
		labels: "service, app", patient: true,
	},
	{
		Rule:    Rule{Name: "EndpointDown", Severity: api.SeverityCritical, For: 5 * time.Minute},
		codes:   []api.Code{api.CodeEndpointDown, api.CodeProxyDown},
		patient: true,
	},
	{
		Rule: Rule{Name: "Many5xx", Severity: api.SeverityWarning, For: 3 * time.Minute,
			Expr: `(sum by (service) (rate(devctl_proxy_responses_total{code="5xx"}[1m])) > 0.1)` +
				` / sum by (service) (rate(devctl_proxy_responses_total[1m])) > 0.05 unless on (service) devctl_service_instances == 0` +
				` unless on (service) ` + temporary,
			Summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.service }} fail; " +
				"see why: devctl logs {{ $labels.service }}"},
		codes:  []api.Code{api.CodeServiceErrors},
		labels: "service",
		yields: []string{`on (service) (devctl_service_instances_ready == 0 and on() devctl_planned_work == 1)`},
	},
	{Rule: Rule{Name: "CrashLoop", Severity: api.SeverityWarning, For: 5 * time.Minute,
		// Restarts that end soon, as while a database starts, leave the short range before the alarm fires.
		Expr: `max by (node, unit, service) (increase(devctl_unit_restarts_total[10m]) >= 3` +
			` and increase(devctl_unit_restarts_total[3m]) > 0) unless on (service) ` + temporary,
		Summary: "{{ $labels.unit }} on {{ $labels.node }} keeps crashing; see why: devctl logs {{ $labels.node }} {{ $labels.unit }}"}},
	{
		Rule:   Rule{Name: "ReleaseFailed", Severity: api.SeverityWarning},
		codes:  []api.Code{api.CodeReleaseFailed},
		labels: "service, app",
	},
	{
		Rule:   Rule{Name: "TaskFailed", Severity: api.SeverityWarning, For: time.Minute},
		codes:  []api.Code{api.CodeTaskFailed},
		labels: "service, app",
	},
	{
		Rule:   Rule{Name: "TaskOverdue", Severity: api.SeverityWarning, For: time.Minute},
		codes:  []api.Code{api.CodeTaskOverdue},
		labels: "service, app",
	},
	{
		Rule:   Rule{Name: "OutOfMemory", Severity: api.SeverityWarning, For: time.Minute},
		codes:  []api.Code{api.CodeOutOfMemory, api.CodePostgresOutOfMemory, api.CodeRedisOutOfMemory},
		labels: "service, kind, name, server, app",
	},
	{
		Rule:   Rule{Name: "ConnectionsNearlyFull", Severity: api.SeverityWarning, For: time.Minute},
		codes:  []api.Code{api.CodePostgresConnections, api.CodeRedisConnections, api.CodeProxyConnections},
		labels: "kind, name, node, unit, app",
		linger: time.Minute,
	},

	// Data.
	{
		Rule: Rule{Name: "NoPrimary", Severity: api.SeverityCritical, For: 5 * time.Minute,
			Expr:    `max by (kind, name) (devctl_data_primary_up{kind="redis-cluster"}) == 0`, // the status does not name the shard
			Summary: "{{ $labels.kind }} {{ $labels.name }} has no primary; see why: devctl status"},
		codes:  []api.Code{api.CodePostgresDown, api.CodeRedisDown},
		labels: "kind, name, app", patient: true,
		covers: []api.Code{api.CodeClusterDown},
	},
	{
		Rule: Rule{Name: "NoReplica", Severity: api.SeverityWarning, For: 5 * time.Minute,
			Expr:    `max by (kind, name) (devctl_data_replicas) == 0 and on (kind, name) devctl_data_replicas_wanted > 0`,
			Summary: "{{ $labels.kind }} {{ $labels.name }} has no replica in sync; see why: devctl status"},
		labels: "kind, name", held: true, patient: true,
	},
	{
		Rule:   Rule{Name: "VolumeLost", Severity: api.SeverityCritical, For: 5 * time.Minute},
		codes:  []api.Code{api.CodeVolumeLost},
		labels: "name, app",
	},
	{
		Rule: Rule{Name: "RedisNearlyFull", Severity: api.SeverityWarning, For: time.Minute,
			Expr: `max by (server) (devctl_redis_memory_used_bytes{server!=""} / (devctl_redis_memory_limit_bytes > 0)` +
				` unless devctl_redis_evicts == 1) > 0.9 unless on (server) ` + temporary,
			Summary: "Redis server {{ $labels.server }} uses {{ $value | humanizePercentage }} of its memory; " +
				"give it more: devctl redis update {{ $labels.server }} --memory SIZE"},
		codes:  []api.Code{api.CodeRedisFull},
		labels: "server",
	},
	{Rule: Rule{Name: "ShardNearlyFull", Severity: api.SeverityWarning, For: 2 * time.Minute,
		Expr:    `max by (shard) (devctl_redis_memory_used_bytes{shard!=""} / (devctl_redis_memory_limit_bytes > 0)) > 0.9`,
		Summary: "Redis shard {{ $labels.shard }} uses {{ $value | humanizePercentage }} of its memory; raise devctl:redis.maxmemory"}},
	{
		Rule:  Rule{Name: "BackupFailed", Severity: api.SeverityWarning, For: time.Minute},
		codes: []api.Code{api.CodeBackupFailed, api.CodeBackupIncomplete},
	},
	{
		Rule: Rule{Name: "BackupOld", Severity: api.SeverityWarning, For: 15 * time.Minute,
			Expr: `max by (kind, name) (time() - devctl_backup_timestamp_seconds > 2 * devctl_backup_interval_seconds` +
				` or (devctl_backup_failed == 1 unless (devctl_backup_timestamp_seconds and devctl_backup_interval_seconds)))`,
			Summary: "The {{ $labels.kind }} backup{{ with $labels.name }} of {{ . }}{{ end }} is overdue; see why: devctl status"},
		codes:  []api.Code{api.CodeBackupOverdue, api.CodePostgresBackupsBehind},
		labels: "kind, name",
	},

	// Deadlines.
	{
		Rule: Rule{Name: "CertificateExpiring", Severity: api.SeverityWarning, For: 15 * time.Minute,
			Expr: `max by (kind, name) (devctl_certificate_expiry_timestamp_seconds) - time() < 14 * 86400` +
				` unless on (kind, name) devctl_certificate_expiry_timestamp_seconds - time() > devctl_certificate_lifetime_seconds / 4`,
			Summary: "The certificate of {{ $labels.name }} has less than 14 days left; see why: devctl status"},
		codes:  []api.Code{api.CodeCertificateExpires, api.CodeHTTPSInvalid},
		labels: "kind, name",
	},
	{
		Rule: Rule{Name: "UpdatesOverdue", Severity: api.SeverityWarning, For: 5 * time.Minute,
			Expr:    `max by (name, reason) (devctl_updates_overdue)`, // a condition has no reason
			Summary: "{{ $labels.name }} {{ $labels.reason }}; see what to do: devctl status"},
		labels: "name, reason", held: true,
		covers: []api.Code{api.CodeUpdatesOverdue},
	},

	// All other conditions. It waits longest, and leaves their subjects to the alarms that say more.
	{
		Rule:   Rule{Name: "Degraded", Severity: api.SeverityWarning, For: 10 * time.Minute},
		rest:   true,
		labels: "code, service, kind, name, node, unit, app", patient: true,
		yields: []string{
			`on (service) ALERTS{alertstate="firing", alertname=~"ServiceDown|CrashLoop", service!=""}`,
			`on (node, unit) ALERTS{alertstate="firing", alertname="CrashLoop"}`,
			`on (kind, name) ALERTS{alertstate="firing", alertname=~"NoPrimary|NoReplica|CertificateExpiring"}`,
			`on (kind) ALERTS{alertstate="firing", alertname=~"NoPrimary|NoReplica", kind="redis-cluster"}`,
			`on (code) label_replace(ALERTS{alertstate="firing", alertname="QuorumAtRisk"},` +
				` "code", "` + string(api.CodeEtcdIncomplete) + `", "", "")`,
		},
	},

	// The monitoring itself.
	{
		Rule: Rule{Name: "MetricsMissing", Severity: api.SeverityWarning, For: 5 * time.Minute,
			Expr: `max by (node) (up{job="devctl-node"}) == 0 and on (node) devctl_node_up == 1`,
			Summary: "{{ $labels.node }} runs but gives no metrics, so its alarms cannot fire; " +
				"see why: devctl logs {{ $labels.node }} devctl-agent"},
		labels: "node", held: true, patient: true,
	},
	{Rule: Rule{Name: "ReloadFails", Severity: api.SeverityWarning, For: 2 * time.Minute,
		Expr: `min by (job) (prometheus_config_last_reload_successful{job="devctl-prometheus"}` +
			` or alertmanager_config_last_reload_successful{job="devctl-alertmanager"}) == 0`,
		Summary: "{{ $labels.job }} has refused its new configuration, and uses the old one; see why: devctl logs prometheus alertmanager"}},
	{Rule: Rule{Name: "RuleFails", Severity: api.SeverityWarning, For: time.Minute,
		Expr: `max by (rule) (label_replace(increase(prometheus_rule_evaluation_failures_total{job="devctl-prometheus"}[5m]),` +
			` "rule", "$1", "rule_group", ".*;(.*)")) > 0`,
		Summary: "The rule {{ $labels.rule }} fails; see why: devctl logs prometheus"}},
	{Rule: Rule{Name: "DeliveryFails", Severity: api.SeverityWarning, For: time.Minute,
		Expr:    `max by (integration, receiver_name) (increase(alertmanager_notifications_failed_total{job="devctl-alertmanager"}[5m])) > 0`,
		Summary: "Messages to {{ $labels.receiver_name }} fail; see why: devctl logs alertmanager"}},
}

// temporary finds the services that raise no alarms, also while no controller reports them.
const temporary = `last_over_time(devctl_service_temporary[1h])`

// logRules are the rules of a stack that ships its logs. The status also shows short delays and old gaps, which are no alarms.
var logRules = []builtInRule{
	{
		Rule: Rule{Name: "LogsNotSent", Severity: api.SeverityWarning, For: time.Minute, // a new sender starts with older lines
			Expr:    `max by (node) (devctl_logs_backlog_seconds) > 540`,
			Summary: "{{ $labels.node }} is over ten minutes behind with its logs; see why: devctl status"},
		labels: "node", held: true,
		covers: []api.Code{api.CodeLogsBehind},
	},
	{
		Rule: Rule{Name: "LogsLost", Severity: api.SeverityWarning,
			Expr:    `max by (node) (increase(devctl_logs_lost_total[15m])) > 0`,
			Summary: "Log lines of {{ $labels.node }} are lost; see how many: devctl status"},
		covers: []api.Code{api.CodeLogsLost},
	},
}
