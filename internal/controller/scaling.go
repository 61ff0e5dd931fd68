package controller

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/controller/autoscale"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/watch/alarms"
)

// scaling is what the leaders have decided because of the load. It only changes with a decision, not with a measurement.
type scaling struct {
	Services map[string]decision `json:"services,omitempty"`
	Workers  decision            `json:"workers,omitzero"` // its count is only set for growth
	Progress autoscale.Progress  `json:"progress,omitzero"`
	Floor    int                 `json:"floor,omitempty"`   // of the workers, from `devctl scale`
	Problem  string              `json:"problem,omitempty"` // why the load is not followed
}

type decision struct {
	Count   int       `json:"count,omitempty"`
	Message string    `json:"message,omitempty"`
	Time    time.Time `json:"time,omitzero"`
}

// scales reports whether something follows the load, or has left decisions behind.
func (s state) scales() bool {
	return s.deployment != nil && (s.deployment.Autoscale != nil || !reflect.DeepEqual(s.scaling, scaling{}) ||
		slices.ContainsFunc(s.deployment.Services, func(service api.Service) bool { return service.Autoscale != nil }))
}

// scaled returns the decisions in the form that the planner needs.
func (s state) scaled() api.Scaled {
	out := api.Scaled{Moves: s.scaling.Progress.Moves, Grown: alarms.Key.In(s.values).Grown}
	if len(s.scaling.Services) > 0 {
		out.Instances = map[string]int{}
	}
	for name, d := range s.scaling.Services {
		out.Instances[name] = d.Count
	}
	return out
}

// workerLimits returns the deployment's limits, with the floor as their minimum.
func (s state) workerLimits() api.Autoscale {
	limits := *s.deployment.Autoscale
	limits.Min = limits.Clamp(s.scaling.Floor)
	return limits
}

// scalingStatus returns the numbers that follow the load.
func (s state) scalingStatus() (out []api.Scaling) {
	if !s.scales() {
		return nil
	}
	add := func(service string, count int, limits api.Autoscale, last decision) {
		out = append(out, api.Scaling{Service: service, Count: count, Min: limits.Min, Max: limits.Max, Last: last.Message, Time: last.Time})
	}
	d := s.target()
	if d.Autoscale != nil {
		add("", len(d.ServiceWorkers()), s.workerLimits(), s.scaling.Workers)
	}
	for _, service := range d.Services {
		if service.Autoscale != nil {
			add(service.Name, service.Instances, *service.Autoscale, s.scaling.Services[service.Name])
		}
	}
	return out
}

// judgeScaling returns the last decisions, which become events, and the problem.
func (s state) judgeScaling() (out kind.Status) {
	add := func(service string, last decision) {
		if last.Message != "" {
			out.Lines = append(out.Lines, kind.Line{About: "scaling/" + service, Event: api.Event{Level: levelInfo, Message: last.Message}})
		}
	}
	add("", s.scaling.Workers)
	for _, service := range s.deployment.Services {
		add(service.Name, s.scaling.Services[service.Name])
	}
	if s.scaling.Problem != "" {
		out.Warnings = []string{s.scaling.Problem}
	}
	return out
}

// putFloor answers `devctl scale` for workers that follow the load. The next decision would undo a fixed number.
func (c *controller) putFloor(w http.ResponseWriter, r *http.Request, s state, count int) error {
	limits := *s.deployment.Autoscale
	if limits.Clamp(count) != count {
		return &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("the deployment allows %d to %d workers, not %d", limits.Min, limits.Max, count),
			Hint: "Change nodes.worker in the spec, then `devctl up`."}
	}
	err := update(r.Context(), c.etcd, discovery.ScalingKey, func(stored *scaling) error {
		if stored.Floor = count; count == limits.Min {
			stored.Floor = 0 // so that a lower minimum in the spec counts later
		}
		return nil
	})
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	c.record(r, "minimum number of workers set to %d", count)
	httpbody.WriteJSON(w, http.StatusOK, api.WorkersResponse{Before: len(new(s.target()).ServiceWorkers()), Ended: []string{}, Minimum: true})
	return nil
}
