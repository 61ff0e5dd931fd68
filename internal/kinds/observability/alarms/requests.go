package alarms

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/kinds/kind"
)

const (
	maxSilence  = 365 * 24 * 60 * 60 // seconds
	maxSilences = 200
)

var labelPattern = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// unreachable is not the status 503, after which clients would try the other controllers in vain.
func unreachable(cause error) error {
	return kind.Refuse(http.StatusConflict, "`devctl status` shows whether Alertmanager runs.", "%s", cause)
}

// look returns the state of a stack that has alarms.
func (k *keeper) look(r *http.Request) (kind.State, error) {
	s, err := k.Look(r.Context())
	if err != nil {
		return s, k.Unavailable(r.Context(), err)
	}
	if !enabled(s.Deployment) {
		return s, kind.Refuse(http.StatusConflict, "Add a receiver to "+Setting+" in the spec, and run `devctl up`.", "alarms are off")
	}
	return s, nil
}

func (k *keeper) getAlarms(w http.ResponseWriter, r *http.Request, s kind.State) error {
	out := api.Alarms{Firing: []api.Alarm{}, Silences: []api.Silence{}, Rules: []string{}, Receivers: []string{}}
	if out.Enabled = enabled(s.Deployment); out.Enabled {
		out.Rules, out.Receivers, out.Grown = Names(*s.Deployment), receivers(*s.Deployment), Key.In(s.Values).Grown
		out.Recent = Key.In(s.Values).Recent

		var silences silencer
		alerts, live, err := k.managers(s).alerts(r.Context())
		if err == nil {
			silences, err = live.silencer(r.Context())
		}
		if err == nil {
			out.Deliveries, err = live.deliveries(r.Context(), receiversOf(*s.Deployment))
		}
		if err != nil {
			out.Problem = err.Error()
		}
		out.Firing, out.Silences = append(out.Firing, alarmsOf(alerts)...), append(out.Silences, silences.all...)
	}
	return httpbody.OK(w, out)
}

func checkSilence(d api.Deployment, req api.SilenceRequest) error {
	errs := []error{CheckName(d, req.Name)}
	if req.Seconds < 1 || req.Seconds > maxSilence {
		errs = append(errs, errors.New("a silence must last between a second and a year"))
	}
	if req.Comment != oneLine(req.Comment) {
		errs = append(errs, fmt.Errorf("the comment must be one line of at most %d bytes", maxSummary))
	}
	if len(req.Labels.String()) > maxLabels {
		return errors.Join(append(errs, fmt.Errorf("the labels must have at most %d bytes", maxLabels))...)
	}
	for name, value := range req.Labels {
		if !labelPattern.MatchString(name) || name == labelName || value == "" || value != oneLine(value) {
			errs = append(errs, fmt.Errorf("invalid label %q, must be like node=worker-1", name+"="+value))
		}
	}
	return errors.Join(errs...)
}

func (k *keeper) putSilence(w http.ResponseWriter, r *http.Request, req api.SilenceRequest) error {
	s, err := k.look(r)
	if err != nil {
		return err
	}
	if err := checkSilence(*s.Deployment, req); err != nil {
		return kind.Refuse(http.StatusBadRequest, "", "%s", err)
	}
	silences, err := k.managers(s).silencer(r.Context())
	if err != nil {
		return unreachable(err)
	}
	if len(silences.all) >= maxSilences {
		return kind.Refuse(http.StatusConflict, "`devctl alarms unsilence NAME` ends some.", "the stack already has %d silences", maxSilences)
	}
	length := time.Duration(req.Seconds) * time.Second
	out := api.Silence{Name: req.Name, Labels: req.Labels, Until: s.Time.Add(length).UTC(), Comment: req.Comment}
	if out.ID, err = silences.put(r.Context(), out, s.Time); err != nil {
		return unreachable(err)
	}
	k.Record(r, "alarm %s silenced for %s", out.Selector(), length)
	return httpbody.OK(w, out)
}

func (k *keeper) deleteSilence(w http.ResponseWriter, r *http.Request) error {
	s, err := k.look(r)
	if err != nil {
		return err
	}
	silences, err := k.managers(s).silencer(r.Context())
	if err != nil {
		return unreachable(err)
	}
	id := r.URL.Query().Get("id")
	at := slices.IndexFunc(silences.all, func(one api.Silence) bool { return one.ID == id })
	if at < 0 {
		return kind.Refuse(http.StatusNotFound, "`devctl alarms` lists all.", "unknown silence %.64q", id)
	}
	if err := silences.end(r.Context(), silences.all[at]); err != nil {
		return unreachable(err)
	}
	k.Record(r, "silence of alarm %s ended", silences.all[at].Selector())
	return httpbody.OK(w, struct{}{})
}

func (k *keeper) postTest(w http.ResponseWriter, r *http.Request) error {
	s, err := k.look(r)
	if err != nil {
		return err
	}
	a := alert{StartsAt: s.Time, EndsAt: s.Time.Add(time.Minute), Labels: api.Labels{
		labelName: testAlarm, labelSeverity: api.SeverityWarning, labelStack: s.Deployment.Stack,
		"sent": s.Time.UTC().Format(time.RFC3339), // so each test is a new alarm
	}}
	a.Annotations.Summary = "This is a test, and nothing is wrong"
	if err := k.managers(s).raise(r.Context(), a); err != nil {
		return unreachable(err)
	}
	k.Record(r, "test alarm sent")
	return httpbody.OK(w, api.TestAlarmResponse{Receivers: receivers(*s.Deployment)})
}

func (k *keeper) deleteGrown(w http.ResponseWriter, r *http.Request) error {
	s, err := k.look(r)
	if err != nil {
		return err
	}
	service := r.URL.Query().Get("service")
	if Key.In(s.Values).Grown[service] == 0 {
		return kind.Refuse(http.StatusConflict, "`devctl alarms` lists those that have.", "service %.64q has not grown", service)
	}
	err = Key.Change(r.Context(), k.Store, func(stored *Record) { delete(stored.Grown, service) })
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	k.Record(r, "growth of %s undone", service)
	return httpbody.OK(w, struct{}{})
}
