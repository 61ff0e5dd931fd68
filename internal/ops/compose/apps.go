package compose

import (
	"slices"

	"devctl/stacks"
)

// ServiceName returns the name in the stack of a service that a project's files call written.
func ServiceName(project, written string) string { return naming{scope: project}.stackName(written) }

// claim prepares services for a stack with apps. It notes their generated secrets, which another app would get with
// the same name. It also reports the owner's services that are named like those of an app.
func (l *reader) claim(all []Service, spec *stacks.Spec) {
	if len(spec.Apps) == 0 {
		return
	}
	for i, s := range all {
		if !spec.Deploys(s.Name) {
			l.report("services."+s.Name, "is named like the services of app %s in %s: rename one of the two", spec.AppList().Of(s.Name), stacks.AppsKey)
		}
		for _, used := range l.project.Services[s.Name].Secrets {
			secret := l.project.Secrets[used.Source]
			if bool(secret.External) && secret.Extensions[extensionKey] == nil && !slices.Contains(all[i].Claims.Secrets, used.Source) {
				all[i].Claims.Secrets = append(all[i].Claims.Secrets, used.Source)
			}
		}
	}
}
