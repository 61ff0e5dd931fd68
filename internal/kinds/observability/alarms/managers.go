package alarms

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/base/lists"
)

const (
	callTimeout = 2 * time.Second
	maxAnswer   = 16 << 20 // bytes
	maxLabels   = 600      // bytes, of one alarm
	maxMessage  = 600      // bytes, of its summary
	// warmUp is how long a new Alertmanager may lack alarms. Prometheus repeats them every 15 to 30 seconds.
	warmUp = 45 * time.Second
)

// managers is a client of the stack's Alertmanagers.
type managers struct {
	transport http.RoundTripper
	urls      []string
}

var errNoManager = errors.New("no Alertmanager responds")

// call sends a request to one Alertmanager.
func (m managers) call[T any](ctx context.Context, base, method, path string, body []byte) (answer T, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	header := http.Header{"Content-Type": {"application/json"}}
	request := nodecall.Request{Method: method, URL: base + "/api/v2/" + path, Header: header, Body: bytes.NewReader(body)}
	resp, err := request.Expect(ctx, m.transport, http.StatusOK)
	if err != nil {
		return answer, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err == nil && len(text) > 0 {
		err = json.Unmarshal(text, &answer)
	}
	return answer, err
}

// callAll sends a request to all at once. It returns the answers, and those who gave them. It only fails if there are none.
func (m managers) callAll[T any](ctx context.Context, method, path string, body []byte) (answers []T, from managers, err error) {
	all, errs := make([]T, len(m.urls)), make([]error, len(m.urls))
	var calls sync.WaitGroup
	for i, base := range m.urls {
		calls.Go(func() { all[i], errs[i] = m.call[T](ctx, base, method, path, body) })
	}
	calls.Wait()
	from.transport, err = m.transport, errNoManager
	for i, failure := range errs {
		if failure != nil {
			err = fmt.Errorf("%w: %w", errNoManager, failure)
			continue
		}
		answers, from.urls = append(answers, all[i]), append(from.urls, m.urls[i])
	}
	if len(answers) == 0 {
		return nil, from, err
	}
	return answers, from, nil
}

// alert is an alarm in Alertmanager's API.
type alert struct {
	Fingerprint string     `json:"fingerprint,omitempty"`
	Labels      api.Labels `json:"labels"`
	Annotations struct {
		Summary string `json:"summary"`
	} `json:"annotations"`
	StartsAt time.Time `json:"startsAt"`
	EndsAt   time.Time `json:"endsAt"`
	Status   struct {
		SilencedBy []string `json:"silencedBy"`
	} `json:"status,omitzero"`
}

// again returns the alert as Prometheus would send it.
func (a alert) again() alert {
	return alert{Labels: a.Labels, Annotations: a.Annotations, StartsAt: a.StartsAt, EndsAt: a.EndsAt}
}

// alarm translates an alert. Its texts may come from any service's metrics, and go into etcd, terminals and variables.
func (a alert) alarm() api.Alarm {
	out := api.Alarm{
		ID: a.Fingerprint, Name: oneLine(a.Labels[labelName]), Severity: oneLine(a.Labels[labelSeverity]), Labels: api.Labels{},
		Summary: shortLine(a.Annotations.Summary, maxMessage), Since: a.StartsAt, Silenced: len(a.Status.SilencedBy) > 0,
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(a.Labels)), func(name string) bool {
		return name == labelName || name == labelSeverity || name == labelStack || !labelPattern.MatchString(name)
	})
	slices.SortStableFunc(names, func(x, y string) int { return len(a.Labels[x]) - len(a.Labels[y]) })
	size := 0
	for _, name := range names {
		if size += len(name) + len(a.Labels[name]); size <= maxLabels {
			out.Labels[name] = oneLine(a.Labels[name])
		}
	}
	return out
}

func oneLine(text string) string { return shortLine(text, maxSummary) }

// shortLine cuts a text after some bytes, and replaces its control characters. It prefers the end of a clause, because
// half a command may do harm.
func shortLine(text string, limit int) string {
	if len(text) > limit {
		text = text[:limit]
		if whole, _, _ := strings.CutLast(text, "; "); whole != "" {
			text = whole
		}
	}
	text = strings.ToValidUTF8(text, "")
	return strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
}

// alerts returns those of all Alertmanagers, and who has responded.
func (m managers) alerts(ctx context.Context) ([]alert, managers, error) {
	answers, live, err := m.callAll[[]alert](ctx, http.MethodGet, "alerts", nil)
	return slices.Concat(answers...), live, err
}

// alarmsOf returns each alarm once, critical ones first.
func alarmsOf(all []alert) []api.Alarm {
	found := map[string]api.Alarm{}
	for _, a := range all {
		if a.Labels[labelName] != pingAlarm && !found[a.Fingerprint].Silenced {
			found[a.Fingerprint] = a.alarm()
		}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b api.Alarm) int {
		return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(a.Name, b.Name), a.Since.Compare(b.Since), cmp.Compare(a.ID, b.ID))
	})
}

// hear asks for the alarms. If a known one is missing, it finds out whether that means its end.
func (m managers) hear(ctx context.Context, known []api.Alarm) hearing {
	alerts, live, err := m.alerts(ctx)
	firing := alarmsOf(alerts)
	out := hearing{alerts: alerts, firing: firing, failed: err != nil, partial: true}
	missing := lists.Filter(known, func(a api.Alarm) bool { return indexOf(firing, a.ID) < 0 })
	if len(missing) == 0 {
		return out
	}

	type status struct {
		Started time.Time `json:"uptime"`
	}
	all, _, err := live.callAll[status](ctx, http.MethodGet, "status", nil)
	if err != nil { // without an answer, the alarm stays
		return out
	}

	started := slices.MinFunc(all, func(a, b status) int { return a.Started.Compare(b.Started) }).Started
	if out.partial = time.Since(started) <= warmUp; out.partial {
		out.forgotten = lists.Filter(missing, func(a api.Alarm) bool { return !a.Silenced && a.Since.Before(started) })
	}
	return out
}

// reminders returns alarms for Alertmanagers that have restarted, because these only resolve what they have.
func reminders(d api.Deployment, forgotten []api.Alarm, now time.Time) (out []alert) {
	for _, a := range forgotten {
		again := alert{StartsAt: a.Since, EndsAt: now.Add(lease)}
		again.Labels = api.Labels{labelName: a.Name, labelSeverity: a.Severity, labelStack: d.Stack}
		maps.Copy(again.Labels, a.Labels)
		again.Annotations.Summary = a.Summary
		out = append(out, again)
	}
	return out
}

// raise gives alarms to all, as Prometheus does.
func (m managers) raise(ctx context.Context, alerts ...alert) error {
	body, _ := json.Marshal(alerts) // it is plain data
	_, _, err := m.callAll[struct{}](ctx, http.MethodPost, "alerts", body)
	return err
}
