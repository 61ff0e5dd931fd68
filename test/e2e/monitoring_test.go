package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/units"
)

const (
	monitoredNodes    = 8
	monitoredServices = `services:
  web:
    build: web
    environment: {METRICS: ":9100"}
    ports: [{target: 8080, published: "8081", app_protocol: http}]
    x-devctl: {metrics: 9100}
`
)

// TestMonitoring reads the metrics of a stack in each way, also during faults.
func TestMonitoring(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2emonitoring", "198.18.146.0/24")
	s.editSpec(t, "config:\n", "config:\n  devctl:apps: [shop]\n  devctl:postgres: {}\n")
	s.serve(t, monitoredServices)
	inbox := s.withAlarms(t) // the receivers turn on the monitoring
	s.editSpec(t, alarmReceivers, alarmReceivers+fmt.Sprintf(mailReceiver, s.mailAddress()))
	s.must(t, "up", "--yes")
	s.must(t, "redis", "create", "cache")
	access := filepath.Join(s.dir, "viewer.json")
	s.must(t, "access", "grant", "prometheus", "--file", access)
	s.must(t, "--access", access, "metrics", "config", filepath.Join(s.dir, "scrape"))

	s.step(t, "commands show the metrics and the monitoring", monitoringIsShown)
	s.step(t, "both programs keep their own file systems", spaceIsReserved)
	s.step(t, "the stack's Prometheus and a team's own have everything", everythingIsScraped)
	inbox.steps(t, s)
	s.step(t, "Prometheus notices that there is no quorum", quorumIsMissed)
}

// prometheus is the API of one at a URL.
type prometheus struct {
	client *http.Client
	url    string
}

// finds waits until each query has a result.
func (p prometheus) finds(t *testing.T, queries ...string) {
	t.Helper()
	poll.Until(t, "Prometheus at "+p.url+" has the samples", func() error {
		var left, answers []string
		for _, query := range queries {
			var answer struct {
				Data struct{ Result []json.RawMessage }
			}
			text, err := fetch(p.client, p.url+"/api/v1/query?query="+url.QueryEscape(query))
			if err != nil || json.Unmarshal([]byte(text), &answer) != nil || len(answer.Data.Result) == 0 {
				left, answers = append(left, query), append(answers, fmt.Sprintf("%s: %s, %v", query, text, err))
			}
		}
		if queries = left; len(left) == 0 {
			return nil
		}
		down, _ := fetch(p.client, p.url+"/api/v1/query?query=up==0")
		return fmt.Errorf("%s\ndown: %s", strings.Join(answers, "\n"), down)
	})
}

// clientWith returns a client that shows a certificate of the stack.
func (s *stack) clientWith(t *testing.T, cert, key string) *http.Client {
	t.Helper()
	own, err := tls.X509KeyPair([]byte(cert), []byte(key))
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM([]byte(s.read(t, "scrape/ca.crt")))
	return &http.Client{Transport: &http.Transport{TLSClientConfig: config}, Timeout: time.Minute}
}

// prometheus returns the stack's own, as Grafana reaches it.
func (s *stack) prometheus(t *testing.T) prometheus {
	t.Helper()
	viewer := s.clientWith(t, s.read(t, "scrape/client.crt"), s.read(t, "scrape/client.key"))
	return prometheus{viewer, fmt.Sprintf("https://%s:%d%s", s.address(11), api.ControllerPort, api.PathPrometheus)}
}

const monitoringRow = "Prometheus 2/2, Alertmanager 2/2, on worker-1, worker-2"

// awaitMonitoring waits until Prometheus and Alertmanager run on both workers.
func (s *stack) awaitMonitoring(t *testing.T) {
	t.Helper()
	s.waitStatus(t, "the monitoring runs", func(st api.Status) error {
		if !slices.Contains(st.Kinds, api.KindStatus{Name: "metrics", Text: monitoringRow}) {
			return fmt.Errorf("got %v", st.Kinds)
		}
		return nil
	})
}

func monitoringIsShown(t *testing.T, s *stack) {
	s.healthy(t, monitoredNodes)
	s.awaitMonitoring(t)
	for command, want := range map[string]string{"status": monitoringRow, "logs prometheus": "Server is ready"} {
		if r := s.must(t, strings.Fields(command)...); !strings.Contains(r.stdout, want) {
			t.Errorf("%s: got %+v, want %q", command, r, want)
		}
	}
	for _, of := range []string{"", "main-1", "worker-1", "data-1"} {
		lint := exec.Command("promtool", "check", "metrics")
		lint.Stdin = strings.NewReader(s.must(t, strings.Fields("metrics show "+of)...).stdout)
		if out, err := lint.CombinedOutput(); err != nil {
			t.Errorf("promtool refuses the metrics of %q: %v\n%s", of, err, out)
		}
	}
	for port := api.PrometheusPort; port <= api.AlertmanagerPort; port++ {
		_, err := fetch(s.prometheus(t).client, fmt.Sprintf("https://%s:%d/-/ready", s.address(21), port))
		if err == nil {
			t.Errorf("port %d accepts the certificate of a viewer", port)
		}
	}
	s.unchanged(t)
}

// spaceIsReserved restarts the agent first, because its mount namespace must not keep the file systems.
func spaceIsReserved(t *testing.T, s *stack) {
	worker := node(t, s.complete(t), "worker-2").ID
	docker(t, "exec", worker, "systemctl", "restart", units.AgentName)

	for _, unit := range []string{api.PrometheusUnit, api.AlertmanagerUnit} {
		kept := units.Data(unit) + "/kept"
		docker(t, "exec", worker, "touch", kept)
		docker(t, "exec", worker, "systemctl", "restart", unit)
		docker(t, "exec", worker, "mountpoint", units.Data(unit))
		docker(t, "exec", worker, "rm", kept)
	}
	s.awaitMonitoring(t)
}

func everythingIsScraped(t *testing.T, s *stack) {
	const outside = "127.0.146.1:9090"
	program.Start(t, "prometheus", "--config.file="+filepath.Join(s.dir, "scrape", "prometheus.yml"),
		"--web.listen-address="+outside, "--storage.tsdb.path="+t.TempDir())
	s.must(t, "redis", "send", "SET", "greeting", "hello")
	poll.Until(t, "web answers", func() error {
		_, err := fetch(http.DefaultClient, "http://"+s.address(21)+":8081/")
		return err
	})
	for _, p := range []prometheus{s.prometheus(t), {http.DefaultClient, "http://" + outside}} {
		p.finds(t,
			fmt.Sprint(`count(up{job="devctl-node"} == 1) == `, monitoredNodes),
			`orders_total{service="web"} == 7 and on() count(devctl_etcd_quorum == 1) == 3`,
			`devctl_node_disk_used_bytes{node="main-1", zone="a"} < devctl_node_disk_size_bytes`,
			`devctl_unit_memory_bytes{service="web"} > 0 and devctl_unit_restarts_total`,
			`devctl_proxy_responses_total{service="web", code="2xx"} > 0`,
			`devctl_proxy_sessions_total{service="devctl/redis"}`,
			`sum(devctl_redis_keys{shard!=""}) == 2`,
			`devctl_redis_memory_used_bytes{server="cache"} < devctl_redis_memory_limit_bytes`,
			`devctl_data_replicas{kind="redis-cluster"} == 1`, `devctl_data_primary_up{name="cache"} == 1`,
			`devctl_backup_timestamp_seconds{kind="etcd"}`, `devctl_certificate_expiry_timestamp_seconds{name="endpoint"} > time()`,
		)
	}
	s.prometheus(t).finds(t, `count(alertmanager_cluster_members == 2) == 2`, `min(up) == 1`, `absent(devctl_unit_unmeasured)`)
}

func quorumIsMissed(t *testing.T, s *stack) {
	st := s.complete(t)
	file := func(name string) string {
		return docker(t, "exec", node(t, st, "main-3").ID, "cat", api.NodePKIDir+"/"+name)
	}
	controller := s.clientWith(t, file("controller.crt"), file("controller.key"))
	direct := prometheus{controller, fmt.Sprintf("https://%s:%d", s.address(21), api.PrometheusPort)}
	paused := []string{"devctl-" + s.name + "-supervisor", node(t, st, "main-1").ID, node(t, st, "main-2").ID}
	pause(t, paused...)
	direct.finds(t, `devctl_etcd_quorum{instance="main-3"} == 0`, `ALERTS{alertname="QuorumLost"}`)
	direct.finds(t, fmt.Sprint(`timestamp(devctl_redis_keys) > `, time.Now().Unix()))
	docker(t, append([]string{"unpause"}, paused...)...)
	s.healthy(t, monitoredNodes, time.Now())
}
