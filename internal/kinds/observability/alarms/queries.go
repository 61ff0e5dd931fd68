package alarms

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
)

// builtInRule fires for conditions, or for the results of its Expr. Its Summary is only for the latter.
type builtInRule struct {
	Rule
	codes  []api.Code // of the conditions that raise it, with their own messages
	labels string     // tell its alarms apart

	// unseen selects those of its alarms for which Expr lacks the data. They do not end.
	unseen string
	// ofService starts no alarm for a service whose trouble has another one.
	ofService bool
}

// lastSeen is the summary of an alarm while its data is missing.
const lastSeen = "No data shows that it has ended; see why: devctl status"

// complete returns the rule as Prometheus gets it.
func (r builtInRule) complete() Rule {
	if len(r.codes) > 0 {
		r.labels = strings.TrimPrefix(r.labels+", "+labelSubjects, ", ")
	}
	firing := fmt.Sprintf(`max by (%s) (ALERTS{alertname=%q, alertstate="firing"})`, r.labels, r.Name)

	found := r.anyOf(r.conditions(), r.Expr)
	if held := r.held(); held != "" { // alarms that already fire continue
		found = r.anyOf(fmt.Sprintf("(%s) unless %s", found, held), fmt.Sprintf("(%s) and on (%s) %s", found, r.labels, firing))
	}

	unseen := lists.Map(r.gaps(), func(gap string) string { return firing + " " + gap })
	r.Expr = r.anyOf(found, fmt.Sprintf(`label_replace(%s, %q, %q, "", "")`, r.anyOf(unseen...), labelMessage, lastSeen))
	r.Summary = "{{ with $labels." + labelMessage + " }}{{ . }}{{ else }}" + r.Summary + "{{ end }}"
	return r.Rule
}

// anyOf returns a query with one result for each alarm, that of the first query which has one. It skips empty queries.
func (r builtInRule) anyOf(all ...string) string {
	all = lists.Without(all, []string{""})
	return "(" + strings.Join(all, ") or on ("+r.labels+") (") + ")"
}

// ofCodes returns the selector for the rule's conditions.
func (r builtInRule) ofCodes() string {
	return fmt.Sprintf("{code=~%q}", strings.Join(lists.Map(r.codes, func(c api.Code) string { return string(c) }), "|"))
}

// conditions returns the query for the rule's conditions, if it has any. It takes one message for each alarm, because two
// controllers may word the same condition differently, for example with its age.
func (r builtInRule) conditions() string {
	if len(r.codes) == 0 {
		return ""
	}
	return fmt.Sprintf(`topk by (%s) (1, max by (%[1]s, %s) (devctl_condition_info%s))`, r.labels, labelMessage, r.ofCodes())
}

// held returns the operands of "unless" for the alarms that must not start, or "". The reason must have lasted for a
// while: a cause that comes and goes raises no alarm itself, so it must not hide another.
func (r builtInRule) held() string {
	const query = `on (%s) min by (%[1]s) (min_over_time(devctl_condition_held%s[%.0fs])) == 1`
	lasted := max(r.For/2, 30*time.Second).Seconds()

	var all []string
	if len(r.codes) > 0 {
		all = append(all, fmt.Sprintf(query, r.labels, r.ofCodes(), lasted))
	}
	if r.ofService {
		all = append(all, fmt.Sprintf(query, "service", `{code=""}`, lasted))
	}
	return strings.Join(all, " unless ")
}

// gaps returns what selects the firing alarms whose data is missing.
func (r builtInRule) gaps() []string {
	all := []string{"unless on() " + storing, r.unseen}
	if len(r.codes) > 0 {
		all = append(all, "unless on() "+reporting, "and on (node) devctl_node_up == 0")
	}
	return lists.Without(all, []string{""})
}

// linger returns how long an alarm outlasts its cause. Numbers swing around their limits, and a new agent needs a moment
// to measure.
func (r builtInRule) linger() time.Duration {
	measured := slices.Contains(r.codes, api.CodeDiskFull) || slices.Contains(r.codes, api.CodeProxyConnections)
	if measured || r.ofService {
		return time.Minute
	}
	return 0
}

// pingQuery has a result while alarms work: the monitoring is not blind, and one of these receivers can be reached.
// A failing receiver is tried all the time, if only with the alarm DeliveryFails.
func pingQuery(receivers int) string {
	const (
		of       = `{job="devctl-alertmanager", receiver_name!="ping"}`
		failures = "alertmanager_notification_requests_failed_total" + of
		failing  = "sum by (receiver_name) (increase(" + failures + "[5m])) > 0"
		working  = "sum by (receiver_name) (increase((alertmanager_notification_requests_total" + of + " - " + failures + ")[5m:30s])) > 0"
		blind    = `ALERTS{alertname=~"QuorumLost|` + blindAlarm + `", alertstate="firing"}`
	)
	return fmt.Sprintf("%s unless on() %s unless on() count(%s unless %s) >= %d", Sight, blind, failing, working, receivers)
}
