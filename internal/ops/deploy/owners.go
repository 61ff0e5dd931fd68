package deploy

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
	"devctl/stacks"
)

// Checkout describes the folder from which an app is deployed.
type Checkout struct {
	Repository owner.Repository
	Named      bool // it has a stacks.AppFile
	Attended   bool // a user runs the command in a terminal, so it is not a job of CI
}

// head returns the commit that the services come from. The images of another stack may come from any.
func (own Services) head() api.Commit {
	if own.From != nil {
		return api.Commit{}
	}
	return own.commit()
}

// checkOwner refuses to replace or remove what another repository has deployed, and a spec for other processors.
// It needs no Compose files.
func (own Services) checkOwner(spec *stacks.Spec, now api.Assigned) error {
	if err := spec.CheckArchitecture(now.Deployment); err != nil {
		return err
	}
	if now.Deployment == nil || spec.App != "" {
		return nil
	}
	if err := own.checkProject(spec.Stack, now); err != nil {
		return err
	}
	return own.Removal.check(spec.Stack, own.droppedApps(spec, now), owner.ParseCommit(now.Commit))
}

// droppedApps returns the running apps that a deployment of the spec would remove.
func (own Services) droppedApps(spec *stacks.Spec, now api.Assigned) []string {
	if len(own.Only) > 0 || own.operator {
		return nil
	}
	return owner.Dropped(now.Deployment, spec.AppList())
}

// checkProject refuses to change the services that another project has deployed, unless TakeOver is set.
func (own Services) checkProject(stack string, now api.Assigned) error {
	if own.TakeOver || now.Project == "" || now.Project == own.ProjectName {
		return nil
	}
	apps := now.Deployment.Apps
	running := append(namesOf(apps.Only("", now.Deployment.Services)), apps.Names...)
	if len(running) == 0 {
		return nil
	}
	err := fmt.Errorf("stack %q runs %s of the project %q, and Pulumi.yaml here names the project %q, nothing was changed",
		stack, strings.Join(running, ", "), now.Project, own.ProjectName)
	return ops.WithNext(err, "to run both apps, add a NAME to devctl:apps in that project's spec, and use %s here; "+
		"to replace its services with these, add --take-over to %s or %s", "deploy --app NAME", "deploy", "up")
}

// checkCheckout refuses to replace an app with the services of another repository, unless TakeOver is set.
func (own Services) checkCheckout(spec *stacks.Spec, now api.Assigned, wanted []api.Service) error {
	if spec.App == "" || own.TakeOver || now.Deployment == nil {
		return nil
	}
	running := now.Deployment.Apps.Only(spec.App, now.Deployment.Services)
	if len(own.Only) > 0 { // the others stay
		wanted = append(slices.Clone(wanted), lists.Filter(running, func(s api.Service) bool { return !hasService(wanted, s.Name) })...)
	}
	wanted = now.Deployment.Apps.Only(spec.App, wanted)
	if !own.Checkout.takesOver(owner.Repository(now.Repository), running, wanted) {
		return nil
	}
	what := strings.Join(slices.Concat(namesOf(running), api.Hosts(running)), ", ")
	err := fmt.Errorf("app %s already runs on stack %q (%s), and this folder seems to be another repository, "+
		"so nothing was changed", spec.App, spec.Stack, what)
	return ops.WithNext(err, "to run both, let the stack's owner add another name to "+stacks.AppsKey+
		"; if this is the same app or replaces it, run %s", "deploy --take-over")
}

// takesOver reports whether the checkout seems to be of another app than the running one. A job of CI may lack both
// the AppFile and git, so it is only refused if something else differs too.
func (c Checkout) takesOver(last owner.Repository, running, wanted []api.Service) bool {
	sameRemote, otherRemote := c.Repository.Remotes(last)
	if len(running) == 0 || sameRemote {
		return false
	}
	keepsNone := func(before, after []string) bool {
		return len(before) > 0 && len(lists.Without(before, after)) == len(before)
	}
	unlike := keepsNone(api.Hosts(running), api.Hosts(wanted)) || keepsNone(namesOf(running), namesOf(wanted))
	switch {
	case c.Repository.Same(last): // two apps from one starter have the same first commit
		return unlike && (otherRemote || !c.Named)
	case c.Named:
		return unlike && c.Repository.Differs(last)
	}
	return unlike || c.Repository.Differs(last) || c.Attended
}

func namesOf(services []api.Service) []string {
	return lists.Map(services, func(s api.Service) string { return s.Name })
}
