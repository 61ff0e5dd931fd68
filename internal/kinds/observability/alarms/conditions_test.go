package alarms

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/metric"
	"devctl/test/program"
)

// quiet has the reason for each code that raises no alarm. Work in progress needs none: it gets another code if it fails or hangs.
var quiet = map[api.Code]string{
	api.CodeNothingDeployed:    "Prometheus does not run yet",
	api.CodeNoQuorum:           "no controller can report it, so QuorumLost has a query",
	api.CodeRolledBack:         "the command that has deployed fails, and the services run as before",
	api.CodeNodeDrained:        "a user has asked for it",
	api.CodeDropping:           "a user has asked for it, and the clients return if the backup fails",
	api.CodeServiceStopped:     "a user has asked for it",
	api.CodeBackupOldDump:      "a user has stopped the service, and BackupFailed fires if it is down for another reason",
	api.CodeUpdateSourceFailed: "a mirror may be offline for a day, and UpdatesOverdue follows",
	api.CodeMemoryKill:         "a service recovers from one kill, and OutOfMemory follows the third",
	api.CodeStopKilled:         "the command that has stopped it warns, and its successor runs",
	api.CodeBalancerUnproven:   "a load balancer can work without health checks",
	api.CodeHTTPSStaging:       "the spec has chosen this issuer",
	api.CodeRedisBlocked:       "the slow command has ended",
	api.CodeRedisFailovers:     "the failovers have ended, and NoPrimary fires for one that does not",
}

// exported returns the series of a survey whose names have a prefix, with their values.
func exported(t *testing.T, v survey, prefix string) map[string]string {
	t.Helper()
	var set metric.Set
	v.addTo(set.Subject())

	var text strings.Builder
	if err := set.Write(&text); err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for line := range strings.Lines(text.String()) {
		if at := strings.LastIndex(line, " "); strings.HasPrefix(line, prefix) {
			out[line[:at]] = strings.TrimSpace(line[at:])
		}
	}
	return out
}

// seriesOf returns the series of devctl_condition_info for a status.
func seriesOf(t *testing.T, d api.Target, st api.Status) []string {
	t.Helper()
	return slices.Sorted(maps.Keys(exported(t, survey{target: d, status: st}, "devctl_condition_info")))
}

// ruleCases starts a file for promtool.
const ruleCases = "rule_files: [rules.yml]\nevaluation_interval: 4m\ntests:\n"

// ruleCase returns a case in which each survey lasts for 20 minutes. At the end of each, these alarms must fire, given
// as the labels of a sample.
func ruleCase(t *testing.T, name string, surveys []survey, want [][]string) string {
	t.Helper()
	text := fmt.Sprintf("  - name: %s\n    interval: 4m\n    input_series:\n%s1x99}\n", name, scraped)
	text += "      - {series: devctl_planned_work, values: 0x99}\n      - {series: devctl_etcd_quorum, values: 1x99}\n"

	all := lists.Map(surveys, func(v survey) map[string]string { return exported(t, v, "devctl_condition_") })
	var names []string
	for _, one := range all {
		names = lists.Union(names, slices.Collect(maps.Keys(one)))
	}
	for _, series := range names {
		values := lists.Map(all, func(one map[string]string) string { return strings.Repeat(cmp.Or(one[series], "stale")+" ", 5) })
		text += fmt.Sprintf("      - {series: %q, values: %s}\n", series, strings.Join(values, ""))
	}

	const firing = `count without (alertstate, severity, stack) (ALERTS{alertstate="firing", alertname!="Ping"})`
	text += "    promql_expr_test:\n"
	for i, alarms := range want {
		samples := lists.Map(alarms, func(labels string) string { return fmt.Sprintf("{labels: '{%s}', value: 1}", labels) })
		text += fmt.Sprintf("      - {expr: '%s', eval_time: %dm, exp_samples: [%s]}\n", firing, 20*i+16, strings.Join(samples, ", "))
	}
	return text
}

func runCases(t *testing.T, cases string) {
	t.Helper()
	dir := t.TempDir()
	write(t, dir, "rules.yml", Rules(monitored().Deployment))
	program.Must(t, "promtool", "test", "rules", write(t, dir, "cases.yml", ruleCases+cases))
}

// oneAlarm is a case for promtool: a condition lasts for 16 minutes, and raises exactly its alarm, which then resolves.
const oneAlarm = `  - name: %s
    interval: 4m
    input_series:
` + scraped + `1x7}
      - {series: devctl_planned_work, values: 0x7}
      - {series: devctl_etcd_quorum, values: 1x7}
      - {series: %q, values: 1x4 stale}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing", alertname!="Ping"})'
        eval_time: 16m
        exp_samples: [{labels: '{alertname="%s"}', value: 1}]
      - {expr: 'ALERTS{alertname!="Ping"}', eval_time: 24m}
`

func TestEachCodeRaisesAnAlarmOrHasAReason(t *testing.T) {
	t.Parallel()
	var cases string
	for _, code := range api.Codes() {
		for _, cause := range code.Alarm().HiddenBy {
			if cause.Alarm().Rule.Name == "" || slices.Contains(cause.Alarm().HiddenBy, code) {
				t.Errorf("%s hides %s, and may raise no alarm itself", cause, code)
			}
		}

		c := code.Of("shop", "something is wrong")
		if quiet[code] != "" || c.Severity == api.SeverityProgress {
			continue
		}
		series := seriesOf(t, monitored(), api.Status{Conditions: api.Conditions{c}})
		if len(series) != 1 {
			t.Errorf("%s reaches no receiver: add it to api/codealarms.go, or give the reason in quiet", code)
			continue
		}
		cases += fmt.Sprintf(oneAlarm, code, series[0], code.Alarm().Rule.Name)
	}
	runCases(t, cases)
}

func TestManualHasEachAlarm(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range builtIn() {
		if !strings.Contains(string(manual), "`"+r.Name+"`") {
			t.Errorf("the manual lacks %s", r.Name)
		}
	}
}

func TestConditionsNameTheirApps(t *testing.T) {
	t.Parallel()
	cache, visitors := api.RedisServer{Name: "cache"}, api.RedisServer{Name: "guest"}
	visitors.Expires = visitors.Expires.AddDate(2000, 0, 0)
	d := monitored()
	d.Servers = []api.RedisServer{cache, visitors}
	d.Services = []api.Service{
		{Name: "shop-web", Postgres: "main/shop", Server: "cache", Volumes: []api.Volume{{Name: "shop.data"}}},
		{Name: "wiki-web", Postgres: "main/wiki"},
	}
	st := api.Status{Services: []api.ServiceStatus{{Name: "shop-web", App: "shop"}, {Name: "wiki-web", App: "wiki"}}}
	st.Backups.Gap = &api.BackupGap{Parts: []api.MissingPart{{Kind: "volume", Name: "shop.data"}}}

	note := api.CodeTaskFailed.Of("by-hand", "it failed")
	note.Severity = api.SeverityNote
	for _, c := range []struct {
		condition api.Condition
		want      string // empty for no alarm
	}{
		{api.CodePostgresConnections.Of("main", "full").WithNext("wait"), `app="shop,wiki",message="app shop, app wiki: full; wait"`},
		{api.CodeRedisFull.Of("cache", "full"), `app="shop",message="app shop: full; see what it affects: devctl status"`},
		{api.CodeInstanceFailing.Of(cache.Service(), "fails"), `kind="redis",name="cache"`},
		{api.CodeBackupIncomplete.Of("", "a part is missing"), `message="app shop: a part is missing`},
		{api.CodeServiceDown.Of("own", "%s", strings.Repeat("long\n", 500)).WithNext("look"), `long; look"`},
		{api.CodeServiceDown.Of("own", "down").WithNext("look; or rm %s", strings.Repeat("/x", maxNext)), `down; look"`},
		{api.CodeInstanceFailing.Of(visitors.Service(), "fails"), ""},
		{api.CodeRedisFull.Of("guest", "full"), ""},
		{api.CodeInstanceChanging.Of("shop-web", "starts"), ""},
		{note, ""},
	} {
		st.Conditions = api.Conditions{c.condition, c.condition.On("worker-2")}
		got := seriesOf(t, d, st)
		if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
			t.Errorf("%s of %s: got %q, want %q", c.condition.Code, c.condition.Subject, got, c.want)
		}
	}
}

func TestMetricNamesAreThoseOfTheCode(t *testing.T) {
	t.Parallel()
	literal := regexp.MustCompile(`"devctl_(\w*[a-z])"`)
	var found []string
	err := filepath.WalkDir("../../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, match := range literal.FindAllSubmatch(text, -1) {
			found = append(found, string(match[1]))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	found = lists.Without(lists.Union(found), []string{"sparing", "via"}) // a table of nftables, and a label
	if !slices.Equal(found, metricNames) {
		t.Errorf("metricNames must be sorted, lacks %q, and has too many: %q", lists.Without(found, metricNames), lists.Without(metricNames, found))
	}
}
