package alarms

import (
	"fmt"
	"slices"
	"strings"

	"devctl/internal/base/suggest"
)

const metricPrefix = "devctl_"

// metricNames are those of all of devctl's metrics, without the prefix. A test compares them with the code that adds them.
var metricNames = strings.Fields(`
	backup_failed backup_interval_seconds backup_timestamp_seconds certificate_expiry_timestamp_seconds
	certificate_lifetime_seconds condition_held condition_info conditions controller_leader data_primary_up data_replicas data_replicas_wanted
	etcd_database_bytes etcd_member_up etcd_members etcd_members_healthy etcd_quorum etcd_quota_bytes logs_backlog_seconds
	logs_lost_total logs_sent_total node_cpu_seconds_total node_disk_size_bytes node_disk_used_bytes node_lost
	node_memory_size_bytes node_memory_used_bytes node_processors node_up planned_work postgres_commits_total
	postgres_connections postgres_connections_limit postgres_deadlocks_total postgres_primary postgres_replication_lag_seconds
	postgres_rollbacks_total postgres_size_bytes proxy_connections proxy_received_bytes_total proxy_responses_total
	proxy_sent_bytes_total proxy_sessions_total redis_clients redis_commands_total redis_evicted_keys_total redis_evicts
	redis_expired_keys_total redis_hits_total redis_keys redis_memory_limit_bytes redis_memory_used_bytes redis_misses_total
	redis_primary redis_rejected_connections_total rule_source service_instances service_instances_ready service_temporary stack_healthy
	stack_settled task_last_success_timestamp_seconds unit_cpu_seconds_total unit_memory_bytes unit_ready unit_restarts_total
	unit_unmeasured updates_overdue
`)

// CheckMetric refuses a name that no metric can have. Those of services cannot start as devctl's do.
func CheckMetric(name string) error {
	short, ours := strings.CutPrefix(name, metricPrefix)
	if !ours || slices.Contains(metricNames, short) {
		return nil
	}

	if near := suggest.Nearest(short, metricNames); near != "" {
		return fmt.Errorf("unknown metric %.80q: did you mean %s?", name, metricPrefix+near)
	}
	return fmt.Errorf("unknown metric %.80q: `devctl docs reference/metrics` lists all", name)
}
