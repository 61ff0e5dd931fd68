// Package owner says who has deployed a service: the stack's project, an app or an environment. Each service has one
// owner. Plans, previews and rollouts ask this package, so that no owner waits for the services of another.
package owner

import (
	"regexp"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Owner deploys some services together. It is comparable.
type Owner struct {
	App         string // also set for an environment of this app
	Environment string
}

// Project is the repository with the stack's spec. It also owns all that is not a service from a Compose file.
var Project Owner

// Temporary reports whether the owner is an environment. These have no history, so nothing is rolled back.
func (o Owner) Temporary() bool { return o.Environment != "" }

// OfStatus returns the owner of a service in a status.
func OfStatus(s api.ServiceStatus) Owner { return Owner{App: s.App, Environment: s.Environment} }

// Directory finds the owners of a stack's services. The zero value only knows the project.
type Directory struct {
	Apps         api.Apps
	Environments []api.Environment
}

// In returns the directory of a deployment.
func In(d api.Target) Directory { return Directory{Apps: d.Apps, Environments: d.Environments} }

// Shared reports whether the stack has other owners than its project.
func (d Directory) Shared() bool { return len(d.Apps.Names)+len(d.Environments) > 0 }

// Environment returns the owner for the name of an environment.
func (d Directory) Environment(name string) Owner {
	return Owner{App: d.Apps.Of(name + "-"), Environment: name}
}

// Of returns the owner of a service.
func (d Directory) Of(service string) Owner {
	for _, e := range d.Environments {
		if e.Has(service) {
			return d.Environment(e.Name)
		}
	}
	return Owner{App: d.Apps.Of(service)}
}

// Only returns the services of one owner.
func (d Directory) Only(who Owner, services []api.Service) []api.Service {
	return lists.Filter(services, func(s api.Service) bool { return d.Of(s.Name) == who })
}

// Others returns the services of all other owners.
func (d Directory) Others(who Owner, services []api.Service) []api.Service {
	return lists.Filter(services, func(s api.Service) bool { return d.Of(s.Name) != who })
}

// serviceUnit matches the units of a service: its instances, its runs, and those that load its images. The units of
// databases have an underscore in the place of the service's name.
var serviceUnit = regexp.MustCompile(`^(?:` +
	api.InstancePrefix + `([^_]+?)(?:-\d+(?:-[0-9a-f]{6})?|_run-\d+)|` +
	`devctl-image-([^_]+?)-[0-9a-f]{12}(?:` + api.EnvironmentTag + `)?(?:-files-.+)?` +
	`)\.service$`)

// ServiceOf returns the service that a unit belongs to. It returns "" for a unit that all owners use, such as a proxy
// or a database. It only needs the name, because a unit that stops has no assignment any longer.
func ServiceOf(unit string) string {
	match := serviceUnit.FindStringSubmatch(unit)
	if match == nil {
		return ""
	}
	return match[1] + match[2]
}

// OfUnit returns the owner of a unit, and whether that belongs to a service.
func (d Directory) OfUnit(unit string) (who Owner, isService bool) {
	service := ServiceOf(unit)
	return d.Of(service), service != ""
}

// Foreign reports whether a unit belongs to a service of another owner.
func (d Directory) Foreign(who Owner, unit string) bool {
	if !d.Shared() {
		return false
	}
	of, isService := d.OfUnit(unit)
	return isService && of != who
}

// Dropped returns the apps with services in the running deployment that the next list lacks. running may be nil.
func Dropped(running *api.Deployment, next api.Apps) []string {
	if running == nil {
		return nil
	}
	runs := func(app string) bool { return len(running.Apps.Only(app, running.Services)) > 0 }
	return lists.Filter(lists.Without(running.Apps.Names, next.Names), runs)
}
