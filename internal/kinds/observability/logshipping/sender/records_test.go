package sender

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/base/journald"
	"devctl/internal/kinds/observability/logshipping/otlp"
)

// parse returns the entry with these fields, as journalctl prints them.
func parse(t *testing.T, fields string) (e journald.Entry) {
	t.Helper()
	if err := json.Unmarshal([]byte(`{"__REALTIME_TIMESTAMP":"1000000",`+fields+"}"), &e); err != nil {
		t.Fatal(err)
	}
	return e
}

var labels = Labels{
	Stack: "prod", Node: "worker-1", Apps: []string{"wiki"},
	Previews: map[string]Preview{
		"pr7-web":           {Environment: "pr7", Service: "web"},
		"wiki-pr8-wiki-web": {Environment: "wiki-pr8", Service: "wiki-web"},
	},
}

func TestSources(t *testing.T) {
	t.Parallel()
	for program, want := range map[string]otlp.Source{
		"app-web-2":                     {Service: "web", Instance: "web-2"},
		"app-web-2-123456":              {Service: "web", Instance: "web-2"},
		"app-api-2-1-3fa92b":            {Service: "api-2", Instance: "api-2-1"},
		"app-report_run-1700000000":     {Service: "report", Instance: "report"},
		"app-shop_postgres-1":           {Service: "shop_postgres", Instance: "shop_postgres-1"},
		"app-wiki-web-1":                {Service: "wiki-web", Instance: "wiki-web-1", App: "wiki"},
		"app-pr7-web-1":                 {Service: "web", Instance: "pr7-web-1", Environment: "pr7"},
		"app-wiki-pr8-wiki-web-1":       {Service: "wiki-web", Instance: "wiki-pr8-wiki-web-1", App: "wiki", Environment: "wiki-pr8"},
		"devctl-agent":                  {Service: "devctl-agent", Instance: "devctl-agent"},
		"devctl-image-web-0123456789ab": {Service: "devctl-image", Instance: "devctl-image"},
	} {
		want.Stack = "prod"
		want.Node = "worker-1"
		got := labels.source(originOf(parse(t, `"SYSLOG_IDENTIFIER":"`+program+`"`)))
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", program, diff)
		}
	}
}

func TestRecords(t *testing.T) {
	t.Parallel()
	const container = `"SYSLOG_IDENTIFIER":"app-web-1","CONTAINER_ID":"1",`
	var entries []journald.Entry
	for _, fields := range []string{
		container + `"PRIORITY":"6","MESSAGE":"{\"level\":\"info\"}\n"`,
		container + `"PRIORITY":"3","MESSAGE":"cannot reach postgres://shop:s3cret@db:5432/shop or http://web:80/a@b\n"`,
		`"SYSLOG_IDENTIFIER":"systemd","UNIT":"app-web-1.service","PRIORITY":"4","MESSAGE":"failed"`,
		`"SYSLOG_IDENTIFIER":"ignition","_TRANSPORT":"stdout","PRIORITY":"6","MESSAGE":"GET https://b/k?X-Amz-Security-Token=a&Signature=b%3D: attempt #1"`,
		`"SYSLOG_IDENTIFIER":"devctl-logs","MESSAGE":"cannot send logs"`,
	} {
		entries = append(entries, parse(t, fields))
	}

	web := otlp.Source{Stack: "prod", Node: "worker-1", Service: "web", Instance: "web-1"}
	ignition := otlp.Source{Stack: "prod", Node: "worker-1", Service: "ignition", Instance: "ignition"}
	want := []otlp.Record{
		{Source: web, Time: time.Unix(1, 0), Stream: "stdout", Body: `{"level":"info"}`},
		{Source: web, Time: time.Unix(1, 1), Stream: "stderr", Body: "cannot reach postgres://shop:[secret]@db:5432/shop or http://web:80/a@b"},
		{Source: web, Time: time.Unix(1, 2), Severity: otlp.Warn, Program: "systemd", Body: "failed"},
		{Source: ignition, Time: time.Unix(1, 3), Body: "GET https://b/k?X-Amz-Security-Token=[secret]&Signature=[secret] attempt #1"},
	}
	if diff := cmp.Diff(want, labels.records(entries)); diff != "" {
		t.Errorf("records (-want +got):\n%s", diff)
	}
}
