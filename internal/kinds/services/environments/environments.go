// Package environments runs a project once more on a stack, for a limited time. It gives the services their own names and
// data, and deletes that data in the end. Package containers runs them like all others.
package environments

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// Kind is the environments of a stack.
var Kind = kind.Kind{Units: discards, Keeper: newKeeper, Admission: kind.Admission{Obstacles: obstacles}}

// Key contains the environments.
const Key kind.Key[List] = kind.EnvironmentsKey

// List contains all environments, the oldest first.
type List []api.Environment

// AddTo implements kind.Part.
func (all List) AddTo(f *api.StackFacts) { f.Environments = all }

func (all List) index(name string) int {
	return slices.IndexFunc(all, func(e api.Environment) bool { return e.Name == name })
}

// With returns the list after a request, and the requested environment. One that exists keeps its data, and its
// stopped services stay stopped.
func (all List) With(req api.EnvironmentRequest, now time.Time) (List, api.Environment, error) {
	if err := all.check(req); err != nil {
		return nil, api.Environment{}, err
	}
	all = slices.Clone(all)
	if all.index(req.Name) < 0 {
		all = append(all, api.Environment{Name: req.Name, ID: strings.ToLower(rand.Text()[:8])})
	}
	e := &all[all.index(req.Name)]
	e.Expires = now.UTC().Truncate(time.Second).Add(time.Duration(req.Seconds) * time.Second)
	before := api.Deployment{Services: e.Services}
	e.Services = edited(isolate(*e, req.Services), func(s *api.Service) {
		if old := before.Service(s.Name); old != nil && !s.Trigger.Once() {
			s.Control = old.Control
		}
	})
	return all, *e, nil
}

func (all List) check(req api.EnvironmentRequest) error {
	const longest = int(api.MaxEnvironmentLife / time.Second)
	if err := api.CheckEnvironment(req.Name); err != nil {
		return kind.Refuse(http.StatusBadRequest, "", "%v", err)
	}
	switch at := all.index(req.Name); {
	case req.Seconds < 1 || req.Seconds > longest:
		return kind.Refuse(http.StatusBadRequest, "", "an environment lasts 1 to %d seconds, not %d", longest, req.Seconds)
	case at >= 0 && all[at].Removing:
		return kind.Refuse(http.StatusConflict, "Try again in a moment.", "the old one is still being removed")
	case at < 0 && len(all) >= api.MaxEnvironments:
		return kind.Refuse(http.StatusConflict, "`devctl env delete NAME` removes one.",
			"the stack already has %d environments", len(all))
	}
	return nil
}

// obstacles returns the services that would take a name or data of an environment to which they do not belong.
func obstacles(d api.Target, _ []api.Assignment) (out []string) {
	for _, e := range d.Environments {
		for _, s := range d.Services {
			if s.OfEnvironment == e.Name {
				continue
			}
			if e.Has(s.Name) {
				out = append(out, fmt.Sprintf("the name %s would belong to environment %s and to another service", s.Name, e.Name))
			}
			mounts := slices.ContainsFunc(s.Stored(), func(v api.Volume) bool { return e.Owns(v.Name) })
			if mounts || ownsDatabase(e, s) || e.Owns(s.Server) {
				out = append(out, fmt.Sprintf("%s would use data that is deleted with environment %s", s.Name, e.Name))
			}
		}
	}
	return out
}
