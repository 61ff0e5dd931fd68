# Cases for `promtool test rules`. Each series has one sample a minute. A case without `up` of a controller gets one.
rule_files: [rules.yml]
evaluation_interval: 1m
tests:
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
      - {series: 'devctl_etcd_quorum', values: 1x3 stale}
      - {series: 'devctl_etcd_members', values: 1x3 stale}
    alert_rule_test:
      - {alertname: QuorumLost, eval_time: 9m}
      - alertname: QuorumLost
        eval_time: 16m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical}
            exp_annotations: {summary: 'No controller has a quorum, so the stack cannot repair itself; see what to do: devctl status'}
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
      - {series: 'devctl_unit_restarts_total{node="worker-1",unit="d",service="down"}', values: 0+2x12}
      - {series: 'devctl_condition_held{service="down"}', values: 1x12}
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
      - {series: 'devctl_proxy_responses_total{service="down",code="5xx"}', values: 0+60x9}
      - {series: 'devctl_condition_held{service="down"}', values: 1x9}
      - {series: 'devctl_planned_work', values: 0x9}
    alert_rule_test:
      - {alertname: Many5xx, eval_time: 2m}
      - alertname: Many5xx
        eval_time: 6m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, service: web}
            exp_annotations: {summary: '25% of the requests to web fail; see why: devctl logs web'}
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
  - name: neither planned work nor the loss of the quorum ends an alarm
    interval: 1m
    input_series:
      - {series: 'devctl_condition_info{code="redis-down",kind="redis",name="cache",message="cache is down"}', values: 1x9 stale}
      - {series: 'devctl_condition_held{code="redis-down",kind="redis",name="cache"}', values: 0x5 1x3 stale}
      - {series: 'devctl_planned_work', values: 0x9 stale _ 0}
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
            exp_annotations: {summary: 'No data shows that it has ended; see why: devctl status'}
      - {alertname: NoPrimary, eval_time: 12m}
  - name: an own alarm waits for the metrics of its service, and of no other
    interval: 1m
    input_series:
      - {series: 'jobs_waiting{job="devctl-service",service="jobs",instance="jobs-1",queue="mail"}', values: 2000x3 stale _x15 5x3}
      - {series: 'up{job="devctl-service",service="jobs",instance="jobs-1",node="a"}', values: 1x3 0x15 1x3}
      - {series: 'up{job="devctl-service",service="wiki",instance="wiki-1",node="a"}', values: 0x23}
      - {series: 'devctl_service_instances{service="jobs"}', values: 1x23}
      - {series: 'devctl_service_instances_ready{service="jobs"}', values: 1x23}
      - {series: 'devctl_service_instances{service="wiki"}', values: 1x23}
      - {series: 'devctl_service_instances_ready{service="wiki"}', values: 0x23}
    alert_rule_test:
      - alertname: QueueLong
        eval_time: 3m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical, queue: mail}
            exp_annotations: {summary: '2000 wait'}
      - alertname: QueueLong
        eval_time: 19m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical, queue: mail}
            exp_annotations: {summary: 'No data shows that it has ended; see why: devctl status'}
      - alertname: MetricsMissing
        eval_time: 10m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, service: jobs}
            exp_annotations:
              summary: 'jobs runs but gives no metrics, so its alarms can neither start nor end; check its x-devctl.metrics, and see: devctl logs jobs'
      - {alertname: QueueLong, eval_time: 20m}
      - {alertname: MetricsMissing, eval_time: 20m}
  - name: an own alarm waits for a service that is down, and ends when a user stops it
    interval: 1m
    input_series:
      - {series: 'jobs_waiting{job="devctl-service",service="jobs",instance="jobs-1",queue="mail"}', values: 2000x3 stale}
      - {series: 'up{job="devctl-service",service="jobs",instance="jobs-1"}', values: 1x3 stale}
      - {series: 'devctl_service_instances{service="jobs"}', values: 1x9 0x3}
      - {series: 'devctl_service_instances_ready{service="jobs"}', values: 1x3 0x9}
    alert_rule_test:
      - alertname: QueueLong
        eval_time: 9m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical, queue: mail}
            exp_annotations: {summary: 'No data shows that it has ended; see why: devctl status'}
      - {alertname: QueueLong, eval_time: 10m}
  - name: own alarms only wait for the instance that they name
    interval: 1m
    input_series:
      - {series: 'threads{job="devctl-service",service="web",instance="web-1"}', values: 20x2 stale}
      - {series: 'threads{job="devctl-service",service="web",instance="web-2"}', values: 20x2 1x5}
      - {series: 'threads{job="devctl-service",service="web",instance="web-3"}', values: 20x8}
      - {series: 'threads{job="devctl-service",service="wiki",instance="wiki-1"}', values: 20x2 1x5}
      - {series: 'up{job="devctl-service",service="web",instance="web-1"}', values: 1x2 0x5}
      - {series: 'up{job="devctl-service",service="web",instance="web-2"}', values: 1x8}
      - {series: 'up{job="devctl-service",service="web",instance="web-3"}', values: 1x8}
      - {series: 'up{job="devctl-service",service="wiki",instance="wiki-1"}', values: 1x8}
    alert_rule_test:
      - alertname: Busy
        eval_time: 8m
        exp_alerts:
          - exp_labels: {stack: team, severity: warning, job: devctl-service, service: web, instance: web-1}
            exp_annotations: {summary: 'No data shows that it has ended; see why: devctl status'}
          - exp_labels: {stack: team, severity: warning, job: devctl-service, service: web, instance: web-3}
            exp_annotations: {summary: 'Busy has the value 20'}
  - name: parts of the monitoring fail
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
  - name: the ping stops while both receivers fail
    interval: 1m
    input_series:
      - {series: 'alertmanager_notification_requests_total{job="devctl-alertmanager",receiver_name="chat"}', values: 0+4x20}
      - {series: 'alertmanager_notification_requests_failed_total{job="devctl-alertmanager",receiver_name="chat"}', values: 0+4x20}
      - {series: 'alertmanager_notification_requests_total{job="devctl-alertmanager",receiver_name="webhook"}', values: 0x5 4+4x14}
      - {series: 'alertmanager_notification_requests_failed_total{job="devctl-alertmanager",receiver_name="webhook"}', values: 0x5 4+4x5 24x8}
      - {series: 'alertmanager_notification_requests_total{job="devctl-alertmanager",receiver_name="ping"}', values: 0+1x20}
      - {series: 'alertmanager_notification_requests_failed_total{job="devctl-alertmanager",receiver_name="ping"}', values: 0x20}
      - {series: 'devctl_etcd_quorum', values: 1x20}
      - {series: 'devctl_planned_work', values: 0x20}
    promql_expr_test:
      - {expr: &pings 'count(ALERTS{alertname="Ping", severity="none"})', eval_time: 4m, exp_samples: &one [{labels: '{}', value: 1}]}
      - {expr: *pings, eval_time: 9m}
      - {expr: *pings, eval_time: 13m, exp_samples: *one}
  - name: the controllers report no conditions
    interval: 1m
    input_series:
      - {series: 'devctl_etcd_quorum', values: 1x20}
      - {series: 'devctl_planned_work', values: 0x2 stale _x9 0x5}
    alert_rule_test:
      - alertname: MonitoringBlind
        eval_time: 9m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical}
            exp_annotations:
              summary: 'The controllers cannot read the stack''s state in time, so most alarms can neither start nor end; see why: devctl logs devctl-controller'
    promql_expr_test:
      - {expr: *pings, eval_time: 2m, exp_samples: *one}
      - {expr: *pings, eval_time: 10m}
      - {expr: *pings, eval_time: 15m, exp_samples: *one}
  - name: no sample is stored, so the ping stops, and no alarm starts or ends
    interval: 1m
    input_series:
      - {series: 'up{job="devctl"}', values: 1x9}
      - {series: 'devctl_etcd_quorum', values: 1x9}
      - {series: 'devctl_planned_work', values: 0x9}
      - {series: 'devctl_condition_info{code="disk-full",node="a",disk="system",message="full"}', values: 1x9}
      - {series: 'devctl_proxy_responses_total{service="web",code="5xx"}', values: 0+60x9}
    promql_expr_test:
      - {expr: *pings, eval_time: 9m, exp_samples: *one}
      - {expr: 'ALERTS{alertname="Ping"}', eval_time: 11m}
      - expr: 'count by (alertname) (ALERTS)'
        eval_time: 30m
        exp_samples: [{labels: '{alertname="DiskNearlyFull"}', value: 1}, {labels: '{alertname="Many5xx"}', value: 1}]
  - name: the alarms of a node last while it is silent
    interval: 1m
    input_series:
      - {series: 'devctl_planned_work', values: 0x20}
      - {series: 'devctl_node_up{node="a"}', values: 1x4 0x9 1x5}
      - {series: 'up{job="devctl-node",node="a"}', values: 1x4 0x9 1x5}
      - {series: 'devctl_condition_info{code="disk-full",node="a",disk="system",message="full"}', values: 1x4 stale}
      - {series: 'devctl_node_memory_used_bytes{node="a"}', values: 95x4 stale _x8 10x5}
      - {series: 'devctl_node_memory_size_bytes{node="a"}', values: 100x4 stale _x8 100x5}
    promql_expr_test:
      - {expr: 'count(ALERTS{node="a", alertstate="firing"})', eval_time: 14m, exp_samples: [{labels: '{}', value: 2}]}
      - {expr: 'ALERTS{node="a"}', eval_time: 18m}
  - name: a cause that comes and goes hides nothing
    interval: 1m
    input_series:
      - {series: 'devctl_planned_work', values: 0x20}
      - {series: 'devctl_condition_info{code="service-down",service="web",message="down"}', values: 1x9}
      - {series: 'devctl_condition_held{code="service-down",service="web"}', values: 0 1 1 0 1 1 0 1 1 0}
      - {series: 'devctl_condition_info{code="service-down",service="wiki",message="down"}', values: 1x9}
      - {series: 'devctl_condition_held{code="service-down",service="wiki"}', values: 0 1x8}
    alert_rule_test:
      - alertname: ServiceDown
        eval_time: 8m
        exp_alerts:
          - exp_labels: {stack: team, severity: critical, service: web}
            exp_annotations: {summary: down}
