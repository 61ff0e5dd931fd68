# Cases for `promtool test rules`. Each series has one sample a minute.
rule_files: [rules.yml]
evaluation_interval: 1m
tests:
  - name: a node is lost, and then the quorum for a while
    interval: 1m
    input_series:
      - {series: 'devctl_node_lost{node="data-1",instance="main-1"}', values: _ 1 1 stale}
      - {series: 'devctl_node_lost{node="data-1",instance="main-2"}', values: _ 1 1 stale}
      - {series: 'devctl_planned_work', values: 0 0 0 stale _ 0}
    alert_rule_test:
      - {alertname: NodeDown, eval_time: 0m}
      - alertname: NodeDown
        eval_time: 1m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical, node: data-1}
            exp_annotations: {summary: 'data-1 went down; see what it affects: devctl status'}
      - alertname: NodeDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical, node: data-1}
            exp_annotations: {summary: 'data-1 went down; see what it affects: devctl status'}
      - {alertname: NodeDown, eval_time: 5m}
  - name: one of three members is away, first as planned
    interval: 1m
    input_series:
      - {series: 'devctl_node_up{role="main",node="main-1"}', values: 1x20}
      - {series: 'devctl_node_up{role="main",node="main-2"}', values: 1x20}
      - {series: 'devctl_node_up{role="main",node="main-3"}', values: 1x20}
      - {series: 'devctl_etcd_members_healthy', values: 2x9 3}
      - {series: 'devctl_planned_work', values: 1x4 0x9}
    alert_rule_test:
      - {alertname: QuorumAtRisk, eval_time: 4m}
      - alertname: QuorumAtRisk
        eval_time: 7m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical}
            exp_annotations: {summary: 'A member of etcd is missing, and the loss of another one stops all repairs; see which: devctl status'}
      - {alertname: QuorumAtRisk, eval_time: 10m}
  - name: five members can lose one
    interval: 1m
    input_series:
      - {series: 'devctl_node_up{role="main",node="main-1"}', values: 1x20}
      - {series: 'devctl_node_up{role="main",node="main-2"}', values: 1x20}
      - {series: 'devctl_node_up{role="main",node="main-3"}', values: 1x20}
      - {series: 'devctl_node_up{role="main",node="main-4"}', values: 1x20}
      - {series: 'devctl_node_up{role="main",node="main-5"}', values: 1x20}
      - {series: 'devctl_etcd_members_healthy', values: 4x4 3x4}
    alert_rule_test:
      - {alertname: QuorumAtRisk, eval_time: 4m}
      - alertname: QuorumAtRisk
        eval_time: 7m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical}
            exp_annotations: {summary: 'A member of etcd is missing, and the loss of another one stops all repairs; see which: devctl status'}
  - name: the quorum is lost
    interval: 1m
    input_series:
      - {series: 'devctl_etcd_quorum{instance="main-1"}', values: 0x9}
      - {series: 'devctl_etcd_quorum{instance="main-2"}', values: 1x3 stale}
    alert_rule_test:
      - {alertname: QuorumLost, eval_time: 3m}
      - alertname: QuorumLost
        eval_time: 6m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical}
            exp_annotations: {summary: 'No controller has a quorum, so the stack cannot repair itself; see what to do: devctl status'}
  - name: the only main node does not return
    interval: 1m
    input_series:
      - {series: 'devctl_node_up{role="main",node="main-1"}', values: 1x20}
      - {series: 'devctl_etcd_quorum', values: 1x3 stale}
      - {series: 'devctl_etcd_members', values: 1x3 stale}
      - {series: 'devctl_etcd_members_healthy', values: 1x3 stale}
    alert_rule_test:
      - {alertname: QuorumAtRisk, eval_time: 3m}
      - {alertname: QuorumLost, eval_time: 9m}
      - alertname: QuorumLost
        eval_time: 16m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical}
            exp_annotations: {summary: 'No controller has a quorum, so the stack cannot repair itself; see what to do: devctl status'}
  - name: copies and instances are missing after planned work
    interval: 1m
    input_series:
      - {series: 'devctl_data_replicas{kind="postgres",name="shop"}', values: 0x20}
      - {series: 'devctl_data_replicas_wanted{kind="postgres",name="shop"}', values: 1x20}
      - {series: 'devctl_data_replicas{kind="redis",name="alone"}', values: 0x20}
      - {series: 'devctl_data_replicas_wanted{kind="redis",name="alone"}', values: 0x20}
      - {series: 'devctl_data_primary_up{kind="redis-cluster",name="2"}', values: 0x20}
      - {series: 'devctl_condition_info{code="service-down",service="web",message="web is down"}', values: 1x20}
      - {series: 'devctl_planned_work', values: 1x9 0x9}
    alert_rule_test:
      - {alertname: NoReplica, eval_time: 9m}
      - {alertname: NoPrimary, eval_time: 9m}
      - {alertname: ServiceDown, eval_time: 9m}
      - alertname: NoReplica
        eval_time: 16m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, kind: postgres, name: shop}
            exp_annotations: {summary: 'postgres shop has no replica in sync; see why: devctl status'}
      - alertname: NoPrimary
        eval_time: 16m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical, kind: redis-cluster, name: "2"}
            exp_annotations: {summary: 'redis-cluster 2 has no primary; see why: devctl status'}
      - alertname: ServiceDown
        eval_time: 16m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical, service: web}
            exp_annotations: {summary: 'web is down'}
  - name: DiskNearlyFull
    interval: 1m
    input_series:
      - {series: 'devctl_node_disk_used_bytes{node="data-1",disk="system"}', values: 80x4 95x4}
      - {series: 'devctl_node_disk_size_bytes{node="data-1",disk="system"}', values: 100x9}
    alert_rule_test:
      - {alertname: DiskNearlyFull, eval_time: 4m}
      - alertname: DiskNearlyFull
        eval_time: 8m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, node: "data-1", disk: "system"}
            exp_annotations: {summary: 'The system disk of data-1 is 95% full; free space, or enlarge the disk'}
  - name: MemoryNearlyFull
    interval: 1m
    input_series:
      - {series: 'devctl_node_memory_used_bytes{node="data-1"}', values: 80x4 95x4}
      - {series: 'devctl_node_memory_size_bytes{node="data-1"}', values: 100x9}
    alert_rule_test:
      - {alertname: MemoryNearlyFull, eval_time: 4m}
      - alertname: MemoryNearlyFull
        eval_time: 8m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, node: "data-1"}
            exp_annotations: {summary: 'data-1 uses 95% of its memory; see what takes it: devctl top'}
  - name: RedisNearlyFull
    interval: 1m
    input_series:
      - {series: 'devctl_redis_memory_used_bytes{server="cache"}', values: 80x4 95x4}
      - {series: 'devctl_redis_memory_limit_bytes{server="cache"}', values: 100x9}
      - {series: 'devctl_redis_memory_used_bytes{server="lru"}', values: 99x9}
      - {series: 'devctl_redis_memory_limit_bytes{server="lru"}', values: 100x9}
      - {series: 'devctl_redis_evicts{server="lru"}', values: 1x9}
      - {series: 'devctl_redis_memory_used_bytes{server="visitor"}', values: 99x9}
      - {series: 'devctl_redis_memory_limit_bytes{server="visitor"}', values: 100x9}
      - {series: 'devctl_service_temporary{server="visitor"}', values: 1 stale}
    alert_rule_test:
      - {alertname: RedisNearlyFull, eval_time: 4m}
      - alertname: RedisNearlyFull
        eval_time: 8m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, server: "cache"}
            exp_annotations: {summary: 'Redis server cache uses 95% of its memory; give it more: devctl redis update cache --memory SIZE'}
  - name: ShardNearlyFull
    interval: 1m
    input_series:
      - {series: 'devctl_redis_memory_used_bytes{shard="1"}', values: 80x4 95x4}
      - {series: 'devctl_redis_memory_limit_bytes{shard="1"}', values: 100x9}
    alert_rule_test:
      - {alertname: ShardNearlyFull, eval_time: 4m}
      - alertname: ShardNearlyFull
        eval_time: 8m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, shard: "1"}
            exp_annotations: {summary: 'Redis shard 1 uses 95% of its memory; raise devctl:redis.maxmemory'}
  - name: one unit keeps crashing, and another only at its start
    interval: 1m
    input_series:
      - {series: 'devctl_unit_restarts_total{node="worker-1",unit="a"}', values: 0+2x12}
      - {series: 'devctl_unit_restarts_total{node="worker-1",unit="b"}', values: 0 6x11}
      - {series: 'devctl_unit_restarts_total{node="worker-1",unit="c",service="preview"}', values: 0+2x12}
      - {series: 'devctl_service_temporary{service="preview"}', values: 1x12}
    alert_rule_test:
      - {alertname: CrashLoop, eval_time: 4m}
      - alertname: CrashLoop
        eval_time: 8m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, node: worker-1, unit: a}
            exp_annotations: {summary: 'a on worker-1 keeps crashing; see why: devctl logs worker-1 a'}
  - name: requests fail
    interval: 1m
    input_series:
      - {series: 'devctl_proxy_responses_total{service="web",code="5xx"}', values: 0+60x9}
      - {series: 'devctl_proxy_responses_total{service="web",code="2xx"}', values: 0+180x9}
      - {series: 'devctl_proxy_responses_total{service="busy",code="5xx"}', values: 0+60x9}
      - {series: 'devctl_proxy_responses_total{service="busy",code="2xx"}', values: 0+6000x9}
      - {series: 'devctl_proxy_responses_total{service="quiet",code="5xx"}', values: 0+1x9}
      - {series: 'devctl_proxy_responses_total{service="stopped",code="5xx"}', values: 0+60x9}
      - {series: 'devctl_service_instances{service="stopped"}', values: 0x9}
    alert_rule_test:
      - {alertname: Many5xx, eval_time: 2m}
      - alertname: Many5xx
        eval_time: 6m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, service: web}
            exp_annotations: {summary: '25% of the requests to web fail; see why: devctl logs web'}
  - name: backups stop
    interval: 1m
    input_series:
      - {series: 'devctl_backup_timestamp_seconds{kind="stack"}', values: 0x40}
      - {series: 'devctl_backup_interval_seconds{kind="stack"}', values: 600x40}
      - {series: 'devctl_backup_timestamp_seconds{kind="etcd"}', values: 0+60x40}
      - {series: 'devctl_backup_interval_seconds{kind="etcd"}', values: 600x40}
    alert_rule_test:
      - {alertname: BackupOld, eval_time: 30m}
      - alertname: BackupOld
        eval_time: 40m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, kind: stack}
            exp_annotations: {summary: 'The stack backup is overdue; see why: devctl status'}
  - name: the first backup never works
    interval: 1m
    input_series:
      - {series: 'devctl_backup_failed{kind="postgres",name="shop"}', values: 1x20}
    alert_rule_test:
      - alertname: BackupOld
        eval_time: 20m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, kind: postgres, name: shop}
            exp_annotations: {summary: 'The postgres backup of shop is overdue; see why: devctl status'}
  - name: a certificate is not renewed
    interval: 1m
    input_series:
      - {series: 'devctl_certificate_expiry_timestamp_seconds{kind="host",name="old.test"}', values: 864000x20}
      - {series: 'devctl_certificate_expiry_timestamp_seconds{kind="host",name="new.test"}', values: 2592000x20}
      - {series: 'devctl_certificate_lifetime_seconds{kind="host",name="old.test"}', values: 7776000x20}
      - {series: 'devctl_certificate_expiry_timestamp_seconds{kind="host",name="short.test"}', values: 172800x20}
      - {series: 'devctl_certificate_lifetime_seconds{kind="host",name="short.test"}', values: 518400x20}
    alert_rule_test:
      - alertname: CertificateExpiring
        eval_time: 20m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, kind: host, name: old.test}
            exp_annotations: {summary: 'The certificate of old.test has less than 14 days left; see why: devctl status'}
  - name: overdue updates
    interval: 1m
    input_series:
      - {series: 'devctl_updates_overdue{name="main-2",reason="needs a reboot"}', values: 1x10}
    alert_rule_test:
      - {alertname: UpdatesOverdue, eval_time: 3m}
      - alertname: UpdatesOverdue
        eval_time: 7m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, name: main-2, reason: needs a reboot}
            exp_annotations: {summary: 'main-2 needs a reboot; see what to do: devctl status'}
  - name: log shipping
    interval: 1m
    input_series:
      - {series: 'devctl_logs_backlog_seconds{node="worker-1"}', values: 1+60x20}
      - {series: 'devctl_logs_backlog_seconds{node="catches-up"}', values: 3600 0x19}
      - {series: 'devctl_logs_lost_total{node="worker-2"}', values: 0x4 70x30}
    alert_rule_test:
      - {alertname: LogsNotSent, eval_time: 9m}
      - alertname: LogsNotSent
        eval_time: 11m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, node: worker-1}
            exp_annotations: {summary: 'worker-1 is over ten minutes behind with its logs; see why: devctl status'}
      - alertname: LogsLost
        eval_time: 6m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, node: worker-2}
            exp_annotations: {summary: 'Log lines of worker-2 are lost; see how many: devctl status'}
      - {alertname: LogsLost, eval_time: 30m}
  - name: alarms themselves fail
    interval: 1m
    input_series:
      - {series: 'prometheus_rule_evaluation_failures_total{job="devctl-prometheus",rule_group="/etc/rules.yml;Own"}', values: 0x3 1+1x5}
      - {series: 'alertmanager_notifications_failed_total{job="devctl-alertmanager",integration="email",receiver_name="a@example.test"}', values: 0x3 1+1x5}
    alert_rule_test:
      - {alertname: RuleFails, eval_time: 3m}
      - {alertname: DeliveryFails, eval_time: 3m}
      - alertname: RuleFails
        eval_time: 6m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, rule: Own}
            exp_annotations: {summary: 'The rule Own fails; see why: devctl logs prometheus'}
      - alertname: DeliveryFails
        eval_time: 6m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, integration: email, receiver_name: a@example.test}
            exp_annotations: {summary: 'Messages to a@example.test fail; see why: devctl logs alertmanager'}
  - name: the text of users stays text
    interval: 1m
    input_series:
      - {series: 'queue{name="mail"}', values: 7x3}
    alert_rule_test:
      - alertname: Own
        eval_time: 1m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, name: mail}
            exp_annotations: {summary: '"mail": 7 ${secret:redis-app} \ #'}
      - alertname: Ping
        eval_time: 1m
        exp_alerts:
          - exp_labels: {stack: team, severity: none}
            exp_annotations: {summary: 'Alarms work'}
  - name: neither planned work nor the loss of the quorum ends an alarm
    interval: 1m
    input_series:
      - {series: 'devctl_condition_info{code="redis-down",kind="redis",name="cache",message="cache is down"}', values: 1x9 stale}
      - {series: 'devctl_planned_work', values: 0x7 1 1 stale _ 1}
    alert_rule_test:
      - alertname: NoPrimary
        eval_time: 9m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical, kind: redis, name: cache}
            exp_annotations: {summary: 'cache is down'}
      - alertname: NoPrimary
        eval_time: 11m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical, kind: redis, name: cache}
            exp_annotations: {summary: 'redis cache has no primary; see why: devctl status'}
      - {alertname: NoPrimary, eval_time: 12m}
  - name: monitoring is blind
    interval: 1m
    input_series:
      - {series: 'up{job="devctl-node",node="data-1"}', values: 0x9}
      - {series: 'up{job="devctl-node",node="data-2"}', values: 0x9}
      - {series: 'devctl_node_up{node="data-1"}', values: 1x9}
      - {series: 'devctl_node_up{node="data-2"}', values: 0x9}
      - {series: 'prometheus_config_last_reload_successful{job="devctl-prometheus"}', values: 1x9}
      - {series: 'alertmanager_config_last_reload_successful{job="devctl-alertmanager"}', values: 0x9}
    alert_rule_test:
      - alertname: MetricsMissing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, node: data-1}
            exp_annotations: {summary: 'data-1 runs but gives no metrics, so its alarms cannot fire; see why: devctl logs data-1 devctl-agent'}
      - alertname: ReloadFails
        eval_time: 6m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, job: devctl-alertmanager}
            exp_annotations: {summary: 'devctl-alertmanager has refused its new configuration, and uses the old one; see why: devctl logs prometheus alertmanager'}
  - name: a new message is not a new alarm, and the app is named
    interval: 1m
    input_series:
      - {series: 'devctl_planned_work', values: 1x9}
      - {series: 'devctl_condition_info{code="task-failed",service="shop-nightly",app="shop",message="first"}', values: 1 1 stale}
      - {series: 'devctl_condition_info{code="task-failed",service="shop-nightly",app="shop",message="{{ second }}"}', values: _ 1 1 stale}
    alert_rule_test:
      - alertname: TaskFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, service: shop-nightly, app: shop}
            exp_annotations: {summary: '{{ second }}'}
      - {alertname: TaskFailed, eval_time: 3m}
  - name: the instances of a service that is down raise no second alarm
    interval: 1m
    input_series:
      - {series: 'devctl_planned_work', values: 0x20}
      - {series: 'devctl_condition_info{code="service-down",service="web",message="web is down"}', values: 1x20}
      - {series: 'devctl_condition_info{code="instance-failing",service="web",message="web-1 fails"}', values: 1x20}
      - {series: 'devctl_condition_info{code="instance-failing",service="wiki",message="wiki-1 fails"}', values: 1x20}
    alert_rule_test:
      - alertname: Degraded
        eval_time: 20m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, code: instance-failing, service: wiki}
            exp_annotations: {summary: 'wiki-1 fails'}
  - name: the ping stops while both receivers fail
    interval: 1m
    input_series:
      - {series: 'alertmanager_notification_requests_total{job="devctl-alertmanager",receiver_name="chat"}', values: 0+4x20}
      - {series: 'alertmanager_notification_requests_failed_total{job="devctl-alertmanager",receiver_name="chat"}', values: 0+4x20}
      - {series: 'alertmanager_notification_requests_total{job="devctl-alertmanager",receiver_name="webhook"}', values: 0x5 4+4x14}
      - {series: 'alertmanager_notification_requests_failed_total{job="devctl-alertmanager",receiver_name="webhook"}', values: 0x5 4+4x5 24x8}
      - {series: 'alertmanager_notification_requests_total{job="devctl-alertmanager",receiver_name="ping"}', values: 0+1x20}
      - {series: 'alertmanager_notification_requests_failed_total{job="devctl-alertmanager",receiver_name="ping"}', values: 0x20}
    alert_rule_test:
      - alertname: Ping
        eval_time: 4m
        exp_alerts:
          - exp_labels: {stack: team, severity: none}
            exp_annotations: {summary: 'Alarms work'}
      - {alertname: Ping, eval_time: 9m}
      - alertname: Ping
        eval_time: 13m
        exp_alerts:
          - exp_labels: {stack: team, severity: none}
            exp_annotations: {summary: 'Alarms work'}
