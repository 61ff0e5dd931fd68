package state

import (
	"maps"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
)

// For returns the state as one owner sees it. It then neither waits for the services of others, nor judges them.
// Deployment and Worked stay whole.
func (s State) For(who owner.Owner) State {
	s.owner = &who
	return s
}

// Of is For with the name of an app, or with "" for the stack's project.
func (s State) Of(app string) State { return s.For(owner.Owner{App: app}) }

// Owner returns the argument of For, or the project.
func (s State) Owner() owner.Owner {
	if s.owner == nil {
		return owner.Project
	}
	return *s.owner
}

// App returns the name of the owner's app, or "".
func (s State) App() string { return s.Owner().App }

// Owners says who has deployed each service.
func (s State) Owners() owner.Directory {
	return owner.Directory{Apps: s.Apps(), Environments: s.Environments()}
}

// Foreign reports whether a unit belongs to a service of another owner. For the whole stack, these are the environments.
func (s State) Foreign(unit string) bool {
	owners := s.Owners()
	if s.owner != nil || !owners.Shared() {
		return owners.Foreign(s.Owner(), unit)
	}
	who, _ := owners.OfUnit(unit)
	return who.Temporary()
}

// Wanted returns the services that the owner has deployed. For the whole stack, these are all outside environments.
func (s State) Wanted() []api.Service {
	if !s.Owner().Temporary() {
		return s.Own(s.Deployment.OwnServices())
	}
	e, _ := lists.Find(s.Environments(), func(e api.Environment) bool { return e.Name == s.Owner().Environment })
	return e.Services
}

// Service returns a service of any owner, or nil.
func (s State) Service(name string) *api.Service {
	found := s.Deployment.Service(name)
	for _, e := range s.Environments() {
		if found == nil {
			found = (&api.Deployment{Services: e.Services}).Service(name)
		}
	}
	return found
}

// Apps returns those of the deployment.
func (s State) Apps() api.Apps {
	if s.Deployment == nil {
		return api.Apps{}
	}
	return s.Deployment.Apps
}

// Parts returns a state for the project and for each app.
func (s State) Parts() []State {
	parts := []State{s.Of("")}
	for _, app := range s.Apps().Names {
		parts = append(parts, s.Of(app))
	}
	return parts
}

// divided reports whether the state leaves out some services.
func (s State) divided() bool { return s.owner != nil && len(s.Apps().Names) > 0 }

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
	own.Watches = maps.Clone(s.Worked.Watches)
	maps.DeleteFunc(own.Watches, func(service string, _ Watch) bool { return s.Apps().Of(service) != s.App() })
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

	all.Watches = Watches{}
	maps.Copy(all.Watches, s.Worked.Watches)
	maps.DeleteFunc(all.Watches, func(service string, _ Watch) bool { return s.Apps().Of(service) == s.App() })
	maps.Copy(all.Watches, own.Watches)

	maps.Copy(all.UndoneOfApps, s.Worked.UndoneOfApps)
	if s.App() == "" {
		all.Undone = own.Undone
	} else {
		all.UndoneOfApps[s.App()] = own.Undone
	}
	maps.DeleteFunc(all.UndoneOfApps, func(app string, why *api.Rollback) bool { return why == nil || s.Apps().Of(why.Service) != app })
	return all
}
