package provision

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/ops"
)

// Age is what is known about the release that a stack runs.
type Age struct {
	// Build is as in the stack's outputs. It is empty with an access file, in the state of an early release, and if
	// a user's own program has created the stack.
	Build    string
	HasState bool
	// Controllers are those that answer.
	Controllers []api.Health
	// Status is that of the last release's controllers. Its outdated nodes are marked if only a roll replaces them.
	Status api.Status
}

func (a Age) release() string {
	release, _, _ := strings.Cut(a.Build, " ")
	return release
}

// NeedsControllers reports whether the state leaves open if the stack can be upgraded.
func (a Age) NeedsControllers() bool { return a.Build == "" || a.OfLastRelease() }

// NeedsStatus reports whether only controllers of the last release answer. A newer one shows that the upgrade has begun,
// and then it must be able to finish.
func (a Age) NeedsStatus() bool {
	isOther := func(c api.Health) bool { return c.Version != version.Last }
	return len(a.Controllers) > 0 && !slices.ContainsFunc(a.Controllers, isOther)
}

// OfLastRelease reports whether the last release has made the last update.
func (a Age) OfLastRelease() bool { return a.release() == version.Last }

// Check refuses a stack that is older than the last release, or has not finished its upgrade to it.
func (a Age) Check(stack string) error {
	why := a.obstacle()
	if why == "" {
		return nil
	}

	err := fmt.Errorf("nothing was changed: devctl %s needs a stack that has finished its upgrade to %s, but stack %q %s",
		version.Version, version.Last, stack, why)
	next := "install devctl " + version.Last + " (commit " + version.LastCommit + ") and run %s with it, on a cloud also %s and %s again; " +
		"or run %s and %s with the stack's own release, and %s with this one. `devctl docs upgrade` has the steps"
	if !a.HasState {
		next = "ask an admin to " + next
	}
	return ops.WithNext(err, next, "up", "roll", "up", "backup save", "destroy", "recover")
}

// obstacle says what is too old, or returns "".
func (a Age) obstacle() string {
	if a.Build != "" && version.Before(a.release(), version.Last) {
		return "runs devctl " + a.release()
	}
	if a.HasState && a.Build == "" && len(a.Controllers) == 0 {
		return "has a state that names no release, and its controllers do not respond"
	}

	for _, c := range a.Controllers {
		if version.Before(c.Version, version.Last) {
			return fmt.Sprintf("runs devctl %s on %s", c.Version, c.Node)
		}
	}

	// The status has no versions. Controllers name their own, and an update replaces all workers.
	// If another release may have written the configurations, outdated nodes may wait for the roll to this one.
	unrolled := ops.NamesOf(a.Status.Nodes, func(n api.NodeStatus) bool { return n.Outdated && n.Role == api.RoleData })
	if len(unrolled) > 0 && a.OfLastRelease() {
		return "has an older machine configuration on " + strings.Join(unrolled, ", ")
	}
	return ""
}
