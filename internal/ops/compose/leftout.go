package compose

import (
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
)

// Some tasks only run in environments, and some only on the stack itself.

// leftOut reports whether a service is not for the place for which the files are read. An environment shares the stack's
// mail server and may have a copy of its data, so schedules are off there by default.
func (l *reader) leftOut(service string) bool {
	e := l.extensionOf(service)
	switch {
	case l.vault.Environment == "":
		return e.Seed.value
	case e.Environments != nil:
		return !e.Environments.value
	}
	return e.Schedule != nil
}

// checkPlaces reports the keys seed and environments on services for which they do not work.
func (l *reader) checkPlaces(service string, e extension) {
	path := "services." + service + "." + extensionKey
	if e.Seed.value && l.triggered(service) {
		l.report(path+".seed", "runs a task once, so it does not work with schedule, watch or alarm")
	}
	if e.Environments != nil && e.Schedule == nil && e.Watch == nil {
		l.report(path+".environments", "only works with schedule or watch")
	}
}

// checked is service, but a service that is left out adds no secrets to the vault, and runs no commands for them.
func (l *reader) checked(s types.ServiceConfig) Service {
	if l.leftOut(s.Name) {
		vault, lacks := l.vault, l.lacks
		defer func() { l.vault, l.lacks = vault, lacks }()
		l.vault = &Vault{Offline: true, StackUnknown: true}
	}
	return l.service(s)
}

// withoutLeftOut removes those services, and the references to them.
func (l *reader) withoutLeftOut(all []Service) (kept []Service) {
	for _, s := range all {
		if l.leftOut(s.Name) {
			l.vault.LeftOut = append(l.vault.LeftOut, s.Name)
			continue
		}
		s.DependsOn = slices.DeleteFunc(s.DependsOn, func(on api.Dependency) bool { return l.leftOut(on.Service) })
		if s.Auth != nil {
			s.Auth.Callers = slices.DeleteFunc(s.Auth.Callers, l.leftOut)
		}
		kept = append(kept, s)
	}
	return kept
}
