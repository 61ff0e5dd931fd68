package alarms

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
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

// labelMessage has the text of a condition. Rules move it into the summary, so that a new text is not a new alarm.
const labelMessage = "message"

// labelSubjects is only in an alarm that stands for many subjects.
const labelSubjects = "subjects"

// maxResults is how many alarms a rule of users may raise at once. With more, it fails.
const maxResults = 50

// rulesOf returns the built-in rules that users have not replaced, and their own.
func rulesOf(d api.Deployment) (kept []builtInRule, own []Rule) {
	own = kind.Value[[]Rule](d, SettingRules)
	return slices.DeleteFunc(builtIn(), func(r builtInRule) bool {
		return slices.ContainsFunc(own, func(other Rule) bool { return other.Name == r.Name })
	}), own
}

// allRules returns both kinds of rules, without their queries for conditions.
func allRules(d api.Deployment) []Rule {
	kept, own := rulesOf(d)
	return append(lists.Map(kept, func(r builtInRule) Rule { return r.Rule }), own...)
}

// Names returns the names of all alarms of a deployment, sorted.
func Names(d api.Deployment) []string {
	names := []string{testAlarm}
	for _, r := range allRules(d) {
		names = append(names, r.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Rules returns the rule file of Prometheus. Each rule has its own group, so a slow one does not delay the others.
func Rules(d api.Deployment) string {
	var b strings.Builder
	b.WriteString("groups:\n")
	b.WriteString(watchdog.group(d.Stack, 0, 0, ""))
	if kind.Value[bool](d, settingPing) {
		ping := Rule{Name: pingAlarm, Expr: pingQuery(len(receiversOf(d))), Severity: "none", Summary: "Alarms work"}
		b.WriteString(ping.group(d.Stack, 0, 0, ""))
	}

	kept, own := rulesOf(d)
	for _, r := range kept {
		b.WriteString(r.complete().group(d.Stack, 0, r.linger(), ", "+labelMessage+`: ""`))
	}
	for _, r := range own {
		b.WriteString(r.holding().group(d.Stack, maxResults, 0, ", "+labelUnseen+`: ""`))
	}
	b.WriteString(sourcesGroup(own))
	return b.String()
}

const groupText = `  - name: %[11]s
    interval: %.0[2]fs
    limit: %[3]d
    rules:
      - alert: %[1]s
        expr: %[4]s
        for: %.0[5]fs
        keep_firing_for: %.0[9]fs
        labels: {severity: %[6]s, stack: %[7]s%[10]s}
        annotations: {summary: %[8]s}
`

func (r Rule) summary() string { return cmp.Or(r.Summary, r.Name+" has the value {{ $value }}") }

// group returns the rule as a group. A rule that waits anyway is evaluated less often. A limit of 0 means none.
func (r Rule) group(stack string, limit int, linger time.Duration, moreLabels string) string {
	interval := 30 * time.Second
	switch {
	case r.For < time.Minute:
		interval = 5 * time.Second
	case r.For < 2*time.Minute:
		interval = 10 * time.Second
	}

	name := r.Name
	if r == watchdog { // the ping's group has its name
		name = "devctl watchdog"
	}
	return fmt.Sprintf(groupText, quote(r.Name), interval.Seconds(), limit, quote(r.Expr), r.For.Seconds(),
		quote(r.Severity), quote(stack), quote(r.summary()), linger.Seconds(), moreLabels, quote(name))
}
