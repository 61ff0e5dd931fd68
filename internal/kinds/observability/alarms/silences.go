package alarms

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"time"

	"devctl/api"
)

// silence is a silence in Alertmanager's API.
type silence struct {
	ID        string    `json:"id,omitempty"`
	Matchers  []matcher `json:"matchers"`
	StartsAt  time.Time `json:"startsAt"`
	EndsAt    time.Time `json:"endsAt"`
	CreatedBy string    `json:"createdBy"`
	Comment   string    `json:"comment"`
	Status    struct {
		State string `json:"state"`
	} `json:"status,omitzero"`
}

type matcher struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	IsRegex bool   `json:"isRegex"`
}

// silencer has the silences of the first Alertmanager that responds. That one passes changes on to the other.
type silencer struct {
	managers managers
	url      string
	all      []api.Silence
}

func (m managers) silencer(ctx context.Context) (silencer, error) {
	answers, live, err := m.callAll[[]silence](ctx, http.MethodGet, "silences", nil)
	if err != nil {
		return silencer{}, err
	}
	out := silencer{managers: m, url: live.urls[0]}
	for _, s := range answers[0] {
		if s.Status.State == "expired" {
			continue
		}
		labels := api.Labels{}
		for _, one := range s.Matchers {
			labels[one.Name] = one.Value
		}
		name := labels[labelName]
		delete(labels, labelName)
		out.all = append(out.all, api.Silence{ID: s.ID, Name: name, Labels: labels, Until: s.EndsAt, Comment: s.Comment})
	}
	return out, nil
}

// put adds a silence, or replaces the one for the same alarms. It returns the ID.
func (s silencer) put(ctx context.Context, wanted api.Silence, now time.Time) (string, error) {
	next := silence{StartsAt: now, EndsAt: wanted.Until, CreatedBy: "devctl", Comment: wanted.Comment}
	next.Matchers = []matcher{{Name: labelName, Value: wanted.Name}}
	for _, name := range slices.Sorted(maps.Keys(wanted.Labels)) {
		next.Matchers = append(next.Matchers, matcher{Name: name, Value: wanted.Labels[name]})
	}
	for _, old := range s.all {
		if old.Name == wanted.Name && maps.Equal(old.Labels, wanted.Labels) {
			next.ID = old.ID
		}
	}
	body, _ := json.Marshal(next) // it is plain data
	answer, err := s.managers.call[struct{ SilenceID string }](ctx, s.url, http.MethodPost, "silences", body)
	return answer.SilenceID, err
}

func (s silencer) end(ctx context.Context, one api.Silence) error {
	_, err := s.managers.call[struct{}](ctx, s.url, http.MethodDelete, "silence/"+one.ID, nil)
	return err
}
