package alarms

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/observability/logshipping"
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

func TestRules(t *testing.T) {
	t.Parallel()
	d, dir := monitored(), t.TempDir()
	for _, key := range []string{settingPing, settingChat, settingWebhook} {
		set(d, key, true)
	}
	set(d, logshipping.Setting, true)
	set(d, SettingRules, []Rule{{
		Name: "Own", Expr: "queue # a comment\n> 5", Severity: "warning", Summary: `"{{ $labels.name }}": {{ $value }} ${secret:redis-app} \ #`,
	}})
	if strings.Contains(Rules(d.Deployment), "${") {
		t.Error("the agent would put a secret into the rules")
	}
	cases, err := os.ReadFile("testdata/cases.yml")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range slices.Concat(builtIn, logRules) {
		if r.Expr != "" && !strings.Contains(string(cases), "- alertname: "+r.Name+"\n") {
			t.Errorf("%s fires in no case", r.Name)
		}
	}
	write(t, dir, "rules.yml", Rules(d.Deployment))
	program.Must(t, "promtool", "test", "rules", write(t, dir, "cases.yml", string(cases)))
}

func TestLogRulesNeedLogShipping(t *testing.T) {
	t.Parallel()
	if text := Rules(monitored().Deployment); strings.Contains(text, "devctl_logs") {
		t.Errorf("the rules are:\n%s", text)
	}
}

func TestOwnRuleReplacesBuiltIn(t *testing.T) {
	t.Parallel()
	d := monitored()
	set(d, SettingRules, []Rule{{Name: "DiskNearlyFull", Expr: "own_disk > 1", Severity: "critical"}})
	if text := Rules(d.Deployment); strings.Contains(text, "devctl_node_disk") || !strings.Contains(text, "own_disk") {
		t.Errorf("the rules are:\n%s", text)
	}
	program.Must(t, "promtool", "check", "rules", write(t, t.TempDir(), "rules.yml", Rules(d.Deployment)))
}
