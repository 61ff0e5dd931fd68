package e2e

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/test/poll"
	"devctl/test/program"
)

const (
	logsPassword = "only-for-the-receiver"
	logsReceiver = `volumes: {logs: }
services:
  victorialogs:
    build: ./victorialogs
    command: [-storageDataPath=/data, -httpAuth.username=devctl, -httpAuth.password=` + logsPassword + `]
    ports: ["9428:9428"]
    volumes: ["logs:/data"]
`
	logsCounter = "  counter: {build: ./counter, deploy: {mode: global}}\n"
	logsSetting = "  devctl:logs: {url: \"http://victorialogs:9428/insert/opentelemetry/v1/logs\"}\n"
)

// shipLogs lets an instance on each of two workers print numbered lines through all faults. VictoriaLogs must get each.
func shipLogs(t *testing.T, s *stack) {
	s.write(t, "stacks/victorialogs/Dockerfile", "FROM scratch\nCOPY program /\nENTRYPOINT [\"/program\"]\n")
	s.write(t, "stacks/counter/Dockerfile", s.read(t, "stacks/victorialogs/Dockerfile"))
	program.Must(t, "cp", program.Built(t, "victoria-logs"), filepath.Join(s.dir, "stacks/victorialogs/program"))
	compile(t, filepath.Join(s.dir, "stacks/counter/program"), "./testdata/counter")

	s.must(t, "drain", "worker-2") // the receiver's volume must be on the worker that stays
	s.write(t, "stacks/team.yaml", logsReceiver)
	s.editSpec(t, "config:\n", "config:\n"+logsSetting)
	s.upWithLogsPassword(t, "wrong-password")
	s.must(t, "drain", "worker-2", "--undo")
	s.write(t, "stacks/team.yaml", logsReceiver+logsCounter)
	s.must(t, "deploy", "--yes")

	s.awaitLogsNote(t, "victorialogs:9428 responds 401 Unauthorized")
	if r := s.run(t, "verify"); r.code == 0 || !strings.Contains(r.stdout+r.stderr, "responds 401") {
		t.Errorf("with a wrong token, verify exits with %d:\n%s%s", r.code, r.stdout, r.stderr)
	}
	if !strings.Contains(s.must(t, "metrics", "show").stdout, `devctl_logs_backlog_seconds{node="worker-2"}`) {
		t.Error("the metrics lack the backlog")
	}
	s.upWithLogsPassword(t, logsPassword)
	nodes := len(s.status(t).Nodes)
	st := s.healthy(t, nodes)
	secrets := s.secrets(t)

	for _, n := range st.Nodes {
		docker(t, "exec", n.ID, "systemctl", "kill", "--signal=KILL", "devctl-logs")
	}
	s.healthy(t, nodes, time.Now())

	s.must(t, "service", "stop", "victorialogs")
	outageEnds := time.After(time.Minute)
	s.awaitLogsNote(t, "the service has no ready instance")
	docker(t, "restart", "--time=60", node(t, st, "worker-2").ID)
	<-outageEnds
	s.must(t, "service", "start", "victorialogs")
	s.healthy(t, nodes, time.Now())

	s.withOneWorker(t)
	s.must(t, "up", "--yes")
	s.healthy(t, nodes-1)
	s.must(t, "service", "stop", "counter")

	poll.Until(t, "the receiver has each number", func() error { return checkNumbers(s.queryLogs("service.name:=counter")) })
	s.checkShippedLines(t, secrets)

	_, line, _ := strings.Cut(s.run(t, "verify").stdout, "search there for ")
	line, _, _ = strings.Cut(line, "\n")
	poll.Until(t, "the receiver has the line of verify", func() error {
		if found, err := s.queryLogs(line); len(found) != 1 {
			return fmt.Errorf("the search for %s finds %v: %w", line, found, err)
		}
		return nil
	})

	s.must(t, "deploy", "--as", "pr7", "--yes")
	poll.Until(t, "the first line of an environment has its name", func() error {
		if found, err := s.queryLogs("service.name:=counter deployment.environment.name:=pr7 long"); len(found) == 0 {
			return fmt.Errorf("the receiver does not have it: %w", err)
		}
		return nil
	})
}

func (s *stack) upWithLogsPassword(t *testing.T, password string) {
	t.Helper()
	token := base64.StdEncoding.EncodeToString([]byte("devctl:" + password))
	s.write(t, "logs.secrets", "logs-headers=Authorization=Basic "+token+"\n")
	s.must(t, "secrets", "import", "logs.secrets")
	s.must(t, "up", "--yes")
}

// awaitLogsNote waits until the status shows a backlog with this reason, which must not make the stack unhealthy.
func (s *stack) awaitLogsNote(t *testing.T, reason string) {
	t.Helper()
	s.waitStatus(t, "the status shows a backlog", func(st api.Status) error {
		shows := func(note string) bool { return strings.Contains(note, " behind: ") && strings.Contains(note, reason) }
		if !st.Healthy || !slices.ContainsFunc(st.Notes, shows) {
			return fmt.Errorf("healthy %v, problems %q", st.Healthy, st.Problems)
		}
		return nil
	})
}

// shippedLine is a line in VictoriaLogs.
type shippedLine struct {
	Message     string `json:"_msg"`
	Service     string `json:"service.name"`
	App         string `json:"service.namespace"`
	Environment string `json:"deployment.environment.name"`
	Instance    string `json:"service.instance.id"`
	Node        string `json:"host.name"`
	Stream      string `json:"log.iostream"`
}

func (s *stack) queryLogs(query string) (lines []shippedLine, err error) {
	const format = "http://devctl:%s@%s:9428/select/logsql/query?query=%s"
	client := http.Client{Timeout: poll.Limit, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get(s.atWorker(fmt.Sprintf(format, logsPassword, s.endpoint(), url.QueryEscape(query))))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, errors.New(resp.Status)
	}

	for decoder := json.NewDecoder(resp.Body); decoder.More(); {
		var line shippedLine
		if err := decoder.Decode(&line); err != nil {
			return nil, err
		}
		lines = append(lines, line)
	}

	return lines, nil
}

// checkNumbers requires all lines of each run of the counter, up to the one that it prints when it stops.
func checkNumbers(lines []shippedLine, err error) error {
	type run struct {
		node    string
		numbers map[int]bool
		total   int
	}
	runs := map[string]*run{}
	for _, line := range lines {
		var word, id string
		var number int
		if _, err := fmt.Sscan(line.Message, &word, &id, &number); err != nil || word != "number" && word != "total" {
			continue
		}

		if runs[id] == nil {
			runs[id] = &run{node: line.Node, numbers: map[int]bool{}}
		}
		if word == "total" {
			runs[id].total = number
		} else {
			runs[id].numbers[number] = true
		}
	}

	perNode := map[string]int{}
	for _, r := range runs {
		perNode[r.node]++
		if len(r.numbers) != r.total {
			err = errors.Join(err, fmt.Errorf("a run on %s has %d numbers, and the total %d", r.node, len(r.numbers), r.total))
		}
	}
	if perNode["worker-1"] < 1 || perNode["worker-2"] < 2 { // before and after its reboot
		err = errors.Join(err, fmt.Errorf("the runs by node are %v", perNode))
	}

	return err
}

// checkShippedLines checks the unusual lines of the counter, the lines of devctl itself, and that none has a secret.
func (s *stack) checkShippedLines(t *testing.T, secrets *needles) {
	t.Helper()
	all, err := s.queryLogs("*")
	if err != nil {
		t.Fatal(err)
	}
	note(t, "the receiver has %d lines", len(all))

	for _, message := range []string{
		"long " + strings.Repeat("ä", 50_000),
		"binary \uFFFD\x01 end",
		"signed https://bucket.example/key?Expires=1&Signature=[secret]",
	} {
		got, _ := lists.Find(all, func(l shippedLine) bool { return l.Message == message && l.Node == "worker-1" })
		want := shippedLine{message, "counter", s.name, s.name, got.Instance, "worker-1", "stdout"}
		if got != want || !strings.HasPrefix(got.Instance, "worker-1/counter-") {
			t.Errorf("the line %.40q has arrived as %.80q", message, got)
		}
	}

	for _, service := range []string{"devctl-controller", "etcd"} {
		if !slices.ContainsFunc(all, func(l shippedLine) bool { return l.Service == service && l.Node == "main-1" }) {
			t.Errorf("the receiver has no line of %s on main-1", service)
		}
	}

	text := strings.Join(lists.Map(all, func(l shippedLine) string { return l.Message }), "\n")
	if found := secrets.in([]byte(text)); len(found) > 0 {
		t.Errorf("the receiver has got %v", found)
	}
}
