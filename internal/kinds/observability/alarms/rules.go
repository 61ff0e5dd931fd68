package alarms

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/observability/logshipping"
)

// Alarms that do not mean trouble.
const (
	pingAlarm = "Ping" // always fires, and only goes to the ping's URL
	testAlarm = "Test"
)

// Labels of all alarms.
const (
	labelName     = "alertname"
	labelSeverity = "severity"
	labelStack    = "stack"
)

// maxResults is how many alarms a rule of users may raise at once. With more, it fails.
const maxResults = 50

// rulesOf returns the built-in rules that users have not replaced, and their own.
func rulesOf(d api.Deployment) (kept, own []Rule) {
	own = kind.Value[[]Rule](d, SettingRules)
	kept = slices.Clone(builtIn)
	if logshipping.On(d) {
		kept = append(kept, logRules...)
	}

	return slices.DeleteFunc(kept, func(r Rule) bool {
		return slices.ContainsFunc(own, func(other Rule) bool { return other.Name == r.Name })
	}), own
}

// Names returns the names of all alarms of a deployment, sorted.
func Names(d api.Deployment) []string {
	names := []string{testAlarm}
	for _, r := range slices.Concat(rulesOf(d)) {
		names = append(names, r.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Rules returns the rule file of Prometheus. Each rule has its own group, so a slow one does not delay the others.
func Rules(d api.Deployment) string {
	kept, own := rulesOf(d)
	if kind.Value[bool](d, settingPing) {
		kept = append(kept, Rule{Name: pingAlarm, Expr: "vector(1)", Severity: "none", Summary: "Alarms work"})
	}
	var b strings.Builder
	b.WriteString("groups:\n")
	for _, r := range kept {
		b.WriteString(r.group(d.Stack, 0))
	}
	for _, r := range own {
		b.WriteString(r.group(d.Stack, maxResults))
	}
	return b.String()
}

const groupText = `  - name: %[1]s
    interval: %.0[2]fs
    limit: %[3]d
    rules:
      - alert: %[1]s
        expr: %[4]s
        for: %.0[5]fs
        labels: {severity: %[6]s, stack: %[7]s}
        annotations: {summary: %[8]s}
`

// group returns the rule as a group. A rule that waits anyway is evaluated less often. A limit of 0 means none.
func (r Rule) group(stack string, limit int) string {
	interval := min(max(r.For/4, 5*time.Second), 30*time.Second)
	summary := cmp.Or(r.Summary, r.Name+" has the value {{ $value }}")
	return fmt.Sprintf(groupText, quote(r.Name), interval.Seconds(), limit, quote(r.Expr), r.For.Seconds(),
		quote(r.Severity), quote(stack), quote(summary))
}
