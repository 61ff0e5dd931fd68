package deploy

import (
	"fmt"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
	"devctl/stacks"
)

// checkProject refuses to change the services that another project has deployed, unless TakeOver is set.
func (own Services) checkProject(stack string, now api.Assigned) error {
	if own.TakeOver || now.Project == "" || now.Project == own.ProjectName {
		return nil
	}
	if now.Deployment == nil {
		return nil
	}
	running := lists.Map(now.Deployment.Apps.Only("", now.Deployment.Services), func(s api.Service) string { return s.Name })
	if running = append(running, now.Deployment.Apps.Names...); len(running) == 0 {
		return nil
	}
	err := fmt.Errorf("stack %q runs %s of the project %q, and Pulumi.yaml here names the project %q, nothing was changed",
		stack, strings.Join(running, ", "), now.Project, own.ProjectName)
	return ops.WithNext(err, "to run both apps, add a NAME to devctl:apps in that project's spec, and use %s here; "+
		"to replace its services with these, add --take-over to %s or %s", "deploy --app NAME", "deploy", "up")
}

// sayRemoved names each running service that a deployment lacks.
func (d Deploy) sayRemoved(now api.Assigned, wanted []api.Service) {
	if now.Deployment == nil {
		return
	}
	for _, s := range now.Deployment.Services {
		switch app := now.Deployment.Apps.Of(s.Name); {
		case hasService(wanted, s.Name):
		case app != d.Spec.App:
			d.Stack.Say("Removing service %s, because %s no longer lists %s. Its data stays.", s.Name, stacks.AppsKey, app)
		default:
			d.Stack.Say("Removing service %s, because the Compose files do not have it. Its data stays.", s.Name)
		}
	}
}
