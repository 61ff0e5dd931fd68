package alarms

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/program"
)

// monitored returns a deployment with alarms.
func monitored() api.Target {
	d := api.Target{Stack: "team", Settings: map[string]json.RawMessage{}}
	set(d, api.SettingMonitoring, true)
	return d
}

func set[T any](d api.Target, key string, value T) { d.Settings[key], _ = json.Marshal(value) }

func write(t *testing.T, dir, name, text string) (path string) {
	t.Helper()
	path = filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// scraped starts the series that shows that Prometheus stores samples.
const scraped = `      - {series: 'up{job="devctl"}', values: `

func TestRules(t *testing.T) {
	t.Parallel()
	d, dir := monitored(), t.TempDir()
	for _, key := range []string{settingPing, settingChat, settingWebhook} {
		set(d, key, true)
	}
	set(d, SettingRules, []Rule{{
		Name: "Own", Expr: "queue # a comment\n> 5", Severity: "warning", Summary: `"{{ $labels.name }}": {{ $value }} ${secret:redis-app} \ #`,
	}, {
		Name: "QueueLong", Expr: "max by (queue) (jobs_waiting) > 1000", For: time.Minute, Severity: "critical", Summary: "{{ $value }} wait",
	}, {
		Name: "Busy", Expr: "threads > 10", Severity: "warning",
	}})
	if strings.Contains(Rules(d.Deployment), "${") {
		t.Error("the agent would put a secret into the rules")
	}
	cases, err := os.ReadFile("testdata/cases.yml")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range queries {
		if !strings.Contains(string(cases), "- alertname: "+r.Name+"\n") {
			t.Errorf("%s fires in no case", r.Name)
		}
	}

	parts := strings.SplitAfter(string(cases), "input_series:\n")
	for i := 1; i < len(parts); i++ {
		if !strings.HasPrefix(parts[i], scraped) {
			parts[i] = scraped + "1x60}\n" + parts[i]
		}
	}
	write(t, dir, "rules.yml", Rules(d.Deployment))
	program.Must(t, "promtool", "test", "rules", write(t, dir, "cases.yml", strings.Join(parts, "")))
}

func TestOwnRuleReplacesBuiltIn(t *testing.T) {
	t.Parallel()
	d := monitored()
	set(d, SettingRules, []Rule{{Name: "DiskNearlyFull", Expr: "own_disk > 1", Severity: "critical"}})
	if text := Rules(d.Deployment); strings.Contains(text, string(api.CodeDiskFull)) || !strings.Contains(text, "own_disk") {
		t.Errorf("the rules are:\n%s", text)
	}
	program.Must(t, "promtool", "check", "rules", write(t, t.TempDir(), "rules.yml", Rules(d.Deployment)))
}
