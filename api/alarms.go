package api

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// Paths of alarms.
const (
	PathAlarms    = "/v1/alarms"          // GET → Alarms
	PathSilences  = "/v1/alarms/silences" // PUT SilenceRequest → Silence; DELETE ?id=ID → nothing
	PathTestAlarm = "/v1/alarms/test"     // POST → TestAlarmResponse
	PathGrown     = "/v1/alarms/grown"    // DELETE ?service=NAME → nothing
)

// Severities of alarms.
const (
	SeverityCritical = "critical"
	SeverityWarning  = "warning"
)

// Labels tell the alarms of one rule apart, for example by node.
type Labels map[string]string

// String returns the labels as NAME=VALUE, sorted and with spaces between them.
func (l Labels) String() string {
	var pairs []string
	for name, value := range l {
		pairs = append(pairs, name+"="+value)
	}
	slices.Sort(pairs)
	return strings.Join(pairs, " ")
}

// Alarm is a rule whose condition holds now.
type Alarm struct {
	ID       string    `json:"id"`   // stays the same while it fires
	Name     string    `json:"name"` // of its rule, for example NodeDown
	Severity string    `json:"severity"`
	Summary  string    `json:"summary"` // one sentence
	Labels   Labels    `json:"labels,omitempty"`
	Since    time.Time `json:"since"`
	Silenced bool      `json:"silenced,omitempty"`
}

// PastAlarm is an alarm that has resolved.
type PastAlarm struct {
	Alarm
	Until time.Time `json:"until"`
}

// Delivery counts the attempts of one Alertmanager to send a message to one receiver, since it has loaded its configuration.
type Delivery struct {
	From     string `json:"from"`     // the URL of the Alertmanager
	Receiver string `json:"receiver"` // a mail address, webhook or chat
	Accepted int    `json:"accepted"`
	Failed   int    `json:"failed"`
}

// Alarms is the response of GET /v1/alarms.
type Alarms struct {
	Enabled bool `json:"enabled"` // the stack has devctl:monitoring
	// Problem says why Firing and Silences are unknown.
	Problem   string    `json:"problem,omitempty"`
	Firing    []Alarm   `json:"firing"` // critical ones first
	Silences  []Silence `json:"silences"`
	Rules     []string  `json:"rules"`     // the names of all rules
	Receivers []string  `json:"receivers"` // mail, webhook or chat
	// Recent are up to 50 alarms that have resolved in the last week, the latest first.
	Recent     []PastAlarm `json:"recent,omitempty"`
	Deliveries []Delivery  `json:"deliveries,omitempty"`
	// Grown are the numbers of instances that alarms have given to services.
	Grown map[string]int `json:"grown,omitempty"`
}

// SilenceRequest is the body of PUT /v1/alarms/silences. It replaces a silence with the same name and labels.
type SilenceRequest struct {
	Name    string `json:"name"`
	Labels  Labels `json:"labels,omitempty"` // only alarms that have all of these
	Seconds int    `json:"seconds"`
	Comment string `json:"comment,omitempty"`
}

// Silence stops the messages and actions of alarms for a while.
type Silence struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Labels  Labels    `json:"labels,omitempty"`
	Until   time.Time `json:"until"`
	Comment string    `json:"comment,omitempty"`
}

// Selector returns the name and the labels, as commands take them.
func (s Silence) Selector() string { return strings.TrimSpace(s.Name + " " + s.Labels.String()) }

// TestAlarmResponse is the response of POST /v1/alarms/test.
type TestAlarmResponse struct {
	Receivers []string `json:"receivers"`
}

// AlarmTrigger says which alarms run a task.
type AlarmTrigger struct {
	Names    []string `json:"names"`
	Resolved bool     `json:"resolved,omitempty"` // it also runs when such an alarm ends
	Cooldown int      `json:"cooldown"`           // seconds until it runs again for the same name and labels
}

// AlarmChange is the start or the end of an alarm.
type AlarmChange struct {
	Alarm
	Resolved bool `json:"resolved,omitempty"`
}

// State returns firing or resolved.
func (c AlarmChange) State() string {
	if c.Resolved {
		return "resolved"
	}
	return "firing"
}

// Alarms returns the alarms that fire now.
func (c *Client) Alarms(ctx context.Context) (Alarms, error) {
	return c.ask[Alarms](ctx, "get alarms", http.MethodGet, PathAlarms, nil)
}

// Silence stops the messages and actions of alarms for a while.
func (c *Client) Silence(ctx context.Context, req SilenceRequest) (Silence, error) {
	return c.ask[Silence](ctx, "silence "+req.Name, http.MethodPut, PathSilences, req)
}

// EndSilence ends a silence early.
func (c *Client) EndSilence(ctx context.Context, id string) error {
	return wrap("end a silence", c.call(ctx, http.MethodDelete, PathSilences+"?id="+url.QueryEscape(id), nil, &struct{}{}))
}

// TestAlarm raises the alarm Test for a minute.
func (c *Client) TestAlarm(ctx context.Context) (TestAlarmResponse, error) {
	return c.ask[TestAlarmResponse](ctx, "send a test alarm", http.MethodPost, PathTestAlarm, struct{}{})
}

// Shrink removes the instances that alarms have added to a service.
func (c *Client) Shrink(ctx context.Context, service string) error {
	return wrap("shrink "+service, c.call(ctx, http.MethodDelete, PathGrown+"?service="+url.QueryEscape(service), nil, &struct{}{}))
}
