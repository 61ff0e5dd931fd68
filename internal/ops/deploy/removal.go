package deploy

import (
	"fmt"
	"strings"

	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
	"devctl/stacks"
)

// Removal says whether a command may remove the running apps that its spec does not list. The zero value removes none.
type Removal struct {
	Possible bool     // only up removes apps, because it asks
	Named    []string // the user wants these removed in any case
	Unasked  bool     // the user answers no question, because of --yes or a saved plan

	// Predates reports whether the checkout has nothing newer than a commit. It is nil outside a project.
	Predates func(owner.Commit) bool
}

// Shown is what a preview or a saved plan has told the user.
type Shown struct{ RemovedApps []string }

// check refuses to remove apps with a spec that may be older than they are. last is the commit of the last deployment.
func (r Removal) check(stack string, dropped []string, last owner.Commit) error {
	dropped = lists.Without(dropped, r.Named)
	if len(dropped) == 0 {
		return nil
	}

	const text = "stack %q runs %s from another repository, but %s here does not list that%s, so nothing was changed"
	names := strings.Join(dropped, ", ")
	switch {
	case !r.Possible:
		err := fmt.Errorf(text, stack, names, stacks.AppsKey, "")
		return ops.WithNext(err, "if this is an older branch, merge the latest spec; to remove "+names+", run %s",
			removeCommand(dropped))
	case r.Unasked && r.Predates != nil && r.Predates(last):
		err := fmt.Errorf(text, stack, names, stacks.AppsKey, ", and this commit does not follow the deployed "+last.Short())
		return ops.WithNext(err, "use the latest commit; to remove "+names+" anyway, run %s", removeCommand(dropped))
	}
	return nil
}

// checkShown refuses a removal that the approved preview lacked. It may not have reached the controllers, or the app
// may have started since.
func (r Removal) checkShown(stack string, dropped []string, shown *Shown) error {
	if shown == nil {
		return nil
	}
	unseen := lists.Without(lists.Without(dropped, r.Named), shown.RemovedApps)
	if len(unseen) == 0 {
		return nil
	}
	const text = "nothing was deployed on stack %q: this would remove %s, which the preview has not shown"
	err := fmt.Errorf(text, stack, strings.Join(unseen, ", "))
	return ops.WithNext(err, "list it in "+stacks.AppsKey+" again; to remove it, run %s", removeCommand(unseen))
}

func removeCommand(apps []string) string { return "up --remove-app " + strings.Join(apps, ",") }
