package monitoring

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/liveness"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
	"devctl/test/poll"
	"devctl/test/program"
)

// deployment has a main node, and a worker in each of the zones.
func deployment(zones string) api.Target {
	d := api.Target{Deployment: api.Deployment{
		Stack: "test", Balancer: api.BalancerSpec{Instances: 2},
		Settings: map[string]json.RawMessage{api.SettingMonitoring: []byte("true")},
		Nodes:    []api.Identity{{Name: "main-1", Role: api.RoleMain, Address: "127.0.46.100"}},
	}}
	for i, zone := range zones {
		d.Nodes = append(d.Nodes, api.Identity{
			Name: fmt.Sprint(i + 1), Role: api.RoleWorker, Zone: string(zone), Address: fmt.Sprint("127.0.46.", i+1),
		})
	}
	return d
}

func stateOf(d api.Target) kind.State {
	return kind.State{
		Time: time.Now(), Deployment: &d.Deployment, Secrets: map[string]string{}, Sorted: func() (api.Target, []api.Assignment) { return d, nil },
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestHosts(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		zones, running, drained string
		elastic                 bool
		want                    string
	}{
		"no worker yet":              {},
		"one worker":                 {zones: "a", want: "1"},
		"one zone":                   {zones: "aaa", want: "12"},
		"two zones":                  {zones: "aab", want: "13"},
		"they stay":                  {zones: "abc", running: "23", want: "23"},
		"a second zone comes":        {zones: "aab", running: "12", want: "13"},
		"a drained worker stays":     {zones: "abc", running: "12", drained: "1", want: "12"},
		"a drained elastic one ends": {zones: "abc", running: "12", drained: "1", elastic: true, want: "23"},
	} {
		d, got := deployment(tc.zones), ""
		if d.Drained = strings.Fields(tc.drained); tc.elastic {
			d.Workers = &api.ElasticWorkers{}
		}
		var current []api.Assignment
		for _, node := range tc.running {
			current = append(current, api.Assignment{Node: string(node), Unit: api.PrometheusUnit})
		}
		for _, n := range hosts(d, current) {
			got += n.Name
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestOff(t *testing.T) {
	t.Parallel()
	d := deployment("ab")
	d.Settings = nil
	if len(place(d, nil))+len(ports(d.Deployment))+len(wantedImages(d.Deployment))+len(rights(api.RoleWorker, nil))+len(status(kind.View{Deployment: d.Deployment}).Rows) > 0 {
		t.Error("a stack without the key gets a part of the monitoring")
	}
}

func TestMemory(t *testing.T) {
	t.Parallel()
	d := deployment("ab")
	d.Settings[memorySetting] = fmt.Append(nil, 512<<20)
	for instances, want := range map[int]int64{0: 5000, 2: 5000, 64: 1024} {
		d.Services = []api.Service{{Instances: instances, Metrics: api.ServiceMetrics{Port: 80}}, {Instances: 100}}
		if got := sampleLimit(d); got != want {
			t.Errorf("%d instances get %d samples each, want %d", instances, got, want)
		}
	}
	v := kind.View{Deployment: d.Deployment, Nodes: kind.Nodes{{Identity: d.Nodes[1], Memory: 1 << 30}, {Identity: d.Nodes[2], Memory: 2 << 30}}}
	if got := crowded(v, []string{"1", "2"}); len(got) != 1 || !strings.Contains(got[0].String(), "704 of the 1024 MiB") {
		t.Errorf("got %q, want a warning about the small worker", got)
	}
}

// leader signs with a new CA, and stores nothing.
func leader() kind.Leader {
	store := func(context.Context, string, func([]byte) ([]byte, error)) error { return nil }
	return kind.Leader{
		Authority: must(pki.NewAuthority("test", time.Now())), Controller: kind.Controller{Log: slog.New(slog.DiscardHandler), Store: store},
	}
}

func TestCertificate(t *testing.T) {
	t.Parallel()
	first, last := leader(), ""
	for _, step := range []struct {
		name, zones string
		leader      kind.Leader
		days        int
		issues      bool
	}{
		{"the first pass", "a", first, 0, true}, {"the next pass", "a", first, 1, false}, {"another host", "ab", first, 1, true},
		{"near its end", "ab", first, 300, true}, {"another CA", "ab", leader(), 300, true},
	} {
		s := stateOf(deployment(step.zones))
		s.Time, s.Secrets[certificateSecret] = s.Time.AddDate(0, 0, step.days), last
		if _, err := keepCertificate(t.Context(), step.leader, s); err != nil || (s.Secrets[certificateSecret] != last) != step.issues {
			t.Errorf("%s: got %v, want a new certificate: %v", step.name, err, step.issues)
		}
		last = s.Secrets[certificateSecret]
	}
}

func write(t *testing.T, dir string, files ...File) {
	t.Helper()
	for _, f := range files {
		if err := os.WriteFile(filepath.Join(dir, f.Name), []byte(f.Content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOutsideFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write(t, dir, OutsideFiles(api.AccessFile{Stack: "no", Controllers: []string{"127.0.46.100:9443", "127.0.46.101:9443"}})...)
	program.Must(t, "promtool", "check", "config", filepath.Join(dir, OutsideConfig))
}

func TestPrometheusWithoutSamplesHangs(t *testing.T) {
	t.Parallel()
	dir, address := t.TempDir(), kind.HostPort("127.0.46.3", api.PrometheusPort)
	write(t, dir, File{Name: configFile})
	program.Start(t, "prometheus", "--config.file="+filepath.Join(dir, configFile), "--web.listen-address="+address,
		"--storage.tsdb.path="+filepath.Join(dir, "data"))

	own := client{url: "http://" + address, transport: &http.Transport{}}
	poll.Until(t, "Prometheus is ready", func() error { return own.ready(t.Context()) })
	if !liveness.Probe(own.stores).Silent(t.Context()) {
		t.Errorf("its agent would not restart it: %v", own.stores(t.Context()))
	}
}

// TestQueries runs the second of two Prometheus servers with its rendered files.
func TestQueries(t *testing.T) {
	t.Parallel()
	s, l, dir := stateOf(deployment("ab")), leader(), t.TempDir()
	must(keepCertificate(t.Context(), l, s))
	for _, n := range s.Deployment.Nodes {
		s.Nodes = append(s.Nodes, api.NodeRecord{Identity: n})
	}
	for _, u := range place(s.Sorted()) {
		s.Assignments = append(s.Assignments, u.Assignment)
	}
	here := strings.NewReplacer(
		api.ServicesDir+"/"+api.PrometheusUnit, dir, api.PKIDir, dir, "${secret:"+certificateSecret+"}", s.Secrets[certificateSecret],
		"client_allowed_sans", "#", // Debian 12's Prometheus is too old for it; TestMonitoring in test/e2e checks it
	)
	for _, f := range s.Assignments[3].Files {
		write(t, dir, File{filepath.Base(f.Path), here.Replace(f.Content)})
	}
	write(t, dir, File{"ca.crt", l.Authority.Cert})
	program.Start(t, "prometheus", "--config.file="+filepath.Join(dir, configFile), "--web.config.file="+filepath.Join(dir, webFile),
		"--web.listen-address="+kind.HostPort("127.0.46.2", api.PrometheusPort), "--storage.tsdb.path="+filepath.Join(dir, "data"))

	controller := must(l.Authority.Issue(pki.Profile{CommonName: "root", Client: true}, s.Time))
	nodes := &http.Transport{TLSClientConfig: must(pki.ClientTLS(l.Authority.Cert, controller))}
	relay := newKeeper(kind.Controller{
		Look:  func(context.Context) (kind.State, error) { return s, nil },
		Nodes: nodes,
	}).Routes[0].Handle
	ask := func(path, form, want string) error {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, api.PathPrometheus+path, strings.NewReader(form))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		if err := relay(w, r); !strings.Contains(fmt.Sprint(err, w.Code, w.Body), want) {
			return fmt.Errorf("%s: got %v, %d %s; want %s", path, err, w.Code, w.Body, want)
		}
		return nil
	}
	poll.Until(t, "Prometheus answers", func() error { return ask("/api/v1/query?query=6*7", "", `"42"`) })
	own := client{url: "https://" + kind.HostPort("127.0.46.2", api.PrometheusPort), transport: nodes}
	poll.Until(t, "it stores samples, also of controllers that are down", func() error { return own.stores(t.Context()) })
	for _, tc := range [][3]string{
		{"/api/v1/query", "query=6*7", `"42"`},
		{"/api/v1/query", "query=(", `400 {"status":"error"`},
		{"/api/v1/query", "query=" + strings.Repeat("1", maxQuery), "too large"},
		{"/api/v1/rules", "", `"alerting"`},
		{"/api/v1/label/job/values", "", "success"},
		{"/api/v1/admin/tsdb/delete_series", "", "is not a query"},
		{"/api/v1/query/../../../-/quit", "", "is not a query"},
	} {
		if err := ask(tc[0], tc[1], tc[2]); err != nil {
			t.Error(err)
		}
	}
}
