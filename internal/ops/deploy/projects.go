package deploy

import (
	"fmt"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
)

// checkProject refuses to change the services that another project has deployed, unless TakeOver is set.
func (own Services) checkProject(stack string, now api.Assigned) error {
	if own.TakeOver || now.Project == "" || now.Project == own.ProjectName {
		return nil
	}
	if now.Deployment == nil || len(now.Deployment.Services) == 0 {
		return nil
	}
	running := lists.Map(now.Deployment.Services, func(s api.Service) string { return s.Name })
	err := fmt.Errorf("stack %q runs %s of the project %q, and Pulumi.yaml here names the project %q, nothing was changed",
		stack, strings.Join(running, ", "), now.Project, own.ProjectName)
	return ops.WithNext(err, "to run both apps, add NAME=PATH/compose.yaml to devctl:services in that project's spec, "+
		"and deploy from there; to replace its services with these, add --take-over to %s or %s", "deploy", "up")
}

// sayRemoved names each running service that a deployment lacks.
func (d Deploy) sayRemoved(now api.Assigned, wanted []api.Service) {
	if now.Deployment == nil {
		return
	}
	for _, s := range now.Deployment.Services {
		if !hasService(wanted, s.Name) {
			d.Stack.Say("Removing service %s, because the Compose files do not have it. Its data stays.", s.Name)
		}
	}
}
