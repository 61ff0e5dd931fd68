package alarms

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
)

// builtInRule fires for conditions, for the results of its Expr, or for both. Its Summary is only for the latter.
type builtInRule struct {
	Rule
	codes  []api.Code // of the conditions that raise it, with their own messages
	rest   bool       // instead of codes: all that no other rule has
	covers []api.Code // of the conditions whose cause Expr finds by itself
	labels string     // tell its alarms apart

	// held keeps its alarms while there is no quorum. The controllers then report nothing, which does not mean that all is well.
	// Rules with conditions are always held.
	held bool
	// patient raises no new alarms during planned work.
	patient bool
	// yields are operands of PromQL's "unless" for which it raises no new alarms either.
	yields []string
	// linger keeps an alarm whose cause comes and goes.
	linger time.Duration
}

// lastReported is the summary of an alarm that is held, and whose message only the controllers know.
const lastReported = "No controller has reported that it has ended; see why: devctl status"

// complete returns the rule as Prometheus gets it.
func (r builtInRule) complete() Rule {
	conditions := r.conditions()
	if conditions != "" {
		r.Summary = "{{ with $labels." + labelMessage + " }}{{ . }}{{ else }}" + cmp.Or(r.Summary, lastReported) + "{{ end }}"
	}
	found := r.either(conditions, r.Expr)
	firing := fmt.Sprintf(`max by (%s) (ALERTS{alertname=%q, alertstate="firing"})`, r.labels, r.Name)

	r.Expr = found
	if r.patient {
		r.yields = append(slices.Clip(r.yields), "on() devctl_planned_work == 1")
	}
	if len(r.yields) > 0 { // alarms that already fire continue
		unless := fmt.Sprintf("(%s) unless %s", found, strings.Join(r.yields, " unless "))
		r.Expr = r.either(unless, fmt.Sprintf("(%s) and on (%s) %s", found, r.labels, firing))
	}
	if r.held || conditions != "" {
		r.Expr = r.either(r.Expr, firing+" unless on() devctl_planned_work")
	}
	return r.Rule
}

// either returns a query with one result for each alarm. It prefers that of first. One of the two may be empty.
func (r builtInRule) either(first, second string) string {
	if first == "" || second == "" {
		return first + second
	}
	return fmt.Sprintf("(%s) or on (%s) (%s)", first, r.labels, second)
}

// conditions returns the query for the rule's conditions, if it has any. It takes one message for each alarm, because two
// controllers may word the same condition differently, for example with its age.
func (r builtInRule) conditions() string {
	match, codes := "=~", r.codes
	if r.rest {
		match, codes = "!~", claimedCodes()
	}
	if len(codes) == 0 {
		return ""
	}

	var names []string
	for _, code := range codes {
		names = append(names, string(code))
	}
	withMessage := strings.TrimPrefix(r.labels+", "+labelMessage, ", ")
	const query = `topk by (%s) (1, max by (%s) (devctl_condition_info{code%s%q}))`
	return fmt.Sprintf(query, r.labels, withMessage, match, strings.Join(names, "|"))
}

// claimedCodes returns the codes that raise a rule of their own.
func claimedCodes() (out []api.Code) {
	for _, r := range builtIn {
		out = append(out, r.codes...)
	}
	return out
}

// isCovered reports whether a rule finds the cause of a condition by itself.
func isCovered(code api.Code) bool {
	return slices.ContainsFunc(slices.Concat(builtIn, logRules), func(r builtInRule) bool { return slices.Contains(r.covers, code) })
}

// pingQuery has a result unless none of these receivers can be reached. A failing receiver is tried all the time, if only with
// the alarm DeliveryFails.
func pingQuery(receivers int) string {
	const (
		of       = `{job="devctl-alertmanager", receiver_name!="ping"}`
		failures = "alertmanager_notification_requests_failed_total" + of
		failing  = "sum by (receiver_name) (increase(" + failures + "[5m])) > 0"
		working  = "sum by (receiver_name) (increase((alertmanager_notification_requests_total" + of + " - " + failures + ")[5m:30s])) > 0"
	)
	return fmt.Sprintf("vector(1) unless on() count(%s unless %s) >= %d", failing, working, receivers)
}
