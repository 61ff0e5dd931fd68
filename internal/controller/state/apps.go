package state

import (
	"maps"

	"devctl/api"
)

// Of returns the state as one app sees it, or for "" as the stack's owner does. It then neither waits for the services
// of others, nor judges them. Deployment and Worked stay whole.
func (s State) Of(app string) State {
	s.app = &app
	return s
}

// App returns the argument of Of, or "".
func (s State) App() string {
	if s.app == nil {
		return ""
	}
	return *s.app
}

// Apps returns those of the deployment.
func (s State) Apps() api.Apps {
	if s.Deployment == nil {
		return api.Apps{}
	}
	return s.Deployment.Apps
}

// Parts returns a state for the owner and for each app.
func (s State) Parts() []State {
	parts := []State{s.Of("")}
	for _, app := range s.Apps().Names {
		parts = append(parts, s.Of(app))
	}
	return parts
}

// divided reports whether the state leaves out some services.
func (s State) divided() bool { return s.app != nil && len(s.Apps().Names) > 0 }

// Includes reports whether a service from a Compose file is one of the app.
func (s State) Includes(service string) bool { return !s.divided() || s.Apps().Of(service) == s.App() }

// Own returns the app's among some services.
func (s State) Own(services []api.Service) []api.Service {
	if !s.divided() {
		return services
	}
	return s.Apps().Only(s.App(), services)
}

// WithOwn returns all services after those of the app are replaced.
func (s State) WithOwn(own, all []api.Service) []api.Service {
	if !s.divided() {
		return own
	}
	return s.Apps().Merge(s.App(), own, all)
}

// Base returns the revision that the app knows the deployment by. It stays when another app deploys.
func (s State) Base() string {
	if !s.divided() {
		return s.Deployed
	}
	part := *s.Deployment
	if s.App() != "" { // nor does an app care about the owner's machines
		part = api.Deployment{Stack: s.App()}
	}
	part.Services = s.Own(s.Deployment.Services)
	return RevisionOf([]byte(Encode(part)))
}

// After returns the state with another deployment.
func (s State) After(d api.Deployment) State {
	s.Deployment, s.Deployed = &d, RevisionOf([]byte(Encode(d)))
	return s
}

// OwnWorked returns the app's part of Worked, or nil if that is unknown.
func (s State) OwnWorked() *Worked {
	if s.Worked == nil || !s.divided() {
		return s.Worked
	}
	own := &Worked{Services: s.Own(s.Worked.Services), Fallbacks: s.Own(s.Worked.Fallbacks), Undone: s.Worked.Undone}
	if s.App() != "" {
		own.Undone = s.Worked.UndoneOfApps[s.App()]
	}
	return own
}

// WithOwnWorked returns Worked after the app's part is replaced.
func (s State) WithOwnWorked(own Worked) Worked {
	if s.Worked == nil || !s.divided() {
		return own
	}
	all := Worked{
		Services: s.WithOwn(own.Services, s.Worked.Services), Fallbacks: s.WithOwn(own.Fallbacks, s.Worked.Fallbacks),
		Undone: s.Worked.Undone, UndoneOfApps: map[string]*api.Rollback{},
	}
	maps.Copy(all.UndoneOfApps, s.Worked.UndoneOfApps)
	if s.App() == "" {
		all.Undone = own.Undone
	} else {
		all.UndoneOfApps[s.App()] = own.Undone
	}
	maps.DeleteFunc(all.UndoneOfApps, func(app string, why *api.Rollback) bool { return why == nil || s.Apps().Of(why.Service) != app })
	return all
}
