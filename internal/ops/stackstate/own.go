package stackstate

import (
	"context"
	"fmt"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/resources"
)

// maxForeign is how many resources of another program an error lists.
const maxForeign = 5

// CheckOwn refuses a state with resources of another Pulumi program. The engine would delete them, because devctl's
// program lacks them. Nothing overrides this check.
func CheckOwn(ctx context.Context, stack string, state Saved) error {
	if !state.Exists() {
		return nil
	}
	all, err := state.Resources(ctx)
	if err != nil {
		return err
	}
	foreign := lists.Filter(all, func(r engine.Resource) bool { return r.Foreign || !resources.Known(r.Type) })
	if len(foreign) == 0 {
		return nil
	}

	lines := lists.Map(foreign[:min(len(foreign), maxForeign)], func(r engine.Resource) string { return r.Type + " " + r.Name })
	if more := len(foreign) - len(lines); more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	err = fmt.Errorf("another Pulumi program has created resources of stack %q, so nothing was changed:\n  %s",
		stack, strings.Join(lines, "\n  "))
	return ops.WithNext(err, "run `pulumi up` in that program's directory, or `pulumi destroy` after "+
		"`devctl destroy --unprotect`; %s still deploys your services", "deploy")
}
