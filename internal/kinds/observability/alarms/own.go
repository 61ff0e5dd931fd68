package alarms

import (
	"fmt"
	"regexp"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// labelUnseen has the summary of a user's alarm while its data is missing. The rule removes the label again.
const labelUnseen = "unseen_by_devctl"

const (
	// sources is a recorded metric with the services whose metrics each rule of users reads.
	sources = "devctl_rule_source"
	// silentServices are those whose metrics are missing. Prometheus needs up to a minute to find a new instance.
	silentServices = `(` + silentInstances +
		` or (min_over_time(devctl_service_instances_ready[1m]) == 0 and devctl_service_instances > 0))`
)

// silentSources returns the query for the services that the rule has read, and whose metrics are missing now.
func (r Rule) silentSources() string {
	return fmt.Sprintf(`(%s{rule=%q} and on (service) %s)`, sources, r.Name, silentServices)
}

// holding returns a rule of users whose alarms do not end while their data is missing. An alarm that names an instance or a
// service only waits for that one. Any other waits for all services that the rule reads.
func (r Rule) holding() Rule {
	firing := fmt.Sprintf(`max without (alertname, alertstate) (ALERTS{alertname=%q, alertstate="firing"})`, r.Name)
	ofSource := fmt.Sprintf(`%s and on (service) %s`, firing, r.silentSources())
	ofAny := fmt.Sprintf(`%s unless on (service) %s{rule=%q} and on () %s`, firing, sources, r.Name, r.silentSources())
	held := fmt.Sprintf(`((%s) or (%s)) unless on (service, instance) up{job=%q} == 1`, ofSource, ofAny, api.JobServices)

	// The user's query may end with a comment.
	const query = "(%s\n) or ignoring (%s, %s, %s, %s) label_replace(%s, %[5]q, %[7]q, \"\", \"\")"
	r.Expr = fmt.Sprintf(query, r.Expr, labelName, labelSeverity, labelStack, labelUnseen, held, lastSeen)
	r.Summary = "{{ with $labels." + labelUnseen + " }}{{ . }}{{ else }}" + r.summary() + "{{ end }}"
	return r
}

// word matches what may be the name of a metric in a query. Functions and labels match too, but name no metric.
var word = regexp.MustCompile(`[A-Za-z_:][\w:.]*`)

// sourcesGroup returns the rules that record the sources. They remember a service for as long as its metrics are missing.
func sourcesGroup(own []Rule) string {
	if len(own) == 0 {
		return ""
	}

	text := "  - name: devctl sources\n    interval: 5s\n    rules:\n"
	for _, r := range own {
		names := lists.Without(lists.Union(word.FindAllString(r.Expr, -1)), []string{"up"}) // that is never missing
		read := fmt.Sprintf(`{__name__=~%q, job=%q}`, strings.Join(names, "|"), api.JobServices)
		query := fmt.Sprintf(`group by (service) (%s) or group by (service) %s`, read, r.silentSources())
		text += fmt.Sprintf("      - {record: %s, expr: %s, labels: {rule: %s}}\n", sources, quote(query), quote(r.Name))
	}
	return text
}
