package reach

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/services/routes"
	"devctl/internal/ops"
)

// answerPatience is how long more answers may take to show whether a service is failing.
const answerPatience = 6 * time.Second

// Failing returns a problem for each service whose hosts answer nearly all requests with an error. It returns an error for
// those that have only answered their node with status 500. It only waits for more answers while the latest ones are errors.
// st is the latest status, and environment as for its method Within.
func Failing(ctx context.Context, stack ops.Stack, st api.Status, environment string) (problems []string, _ error) {
	undecided := func(s api.ServiceStatus) bool { return s.LastFailed || neverAnswered(s) }
	for range answerPatience / pause {
		if !slices.ContainsFunc(st.Within(environment).Services, undecided) || !stack.Pause(ctx, pause) {
			break
		}
		latest, err := stack.Status(ctx)
		if err != nil { // the deployment is done
			break
		}
		st = latest
	}

	var broken []api.ServiceStatus
	for _, s := range st.Within(environment).Services {
		if neverAnswered(s) {
			broken = append(broken, s)
		} else if s.Failing {
			problems = append(problems, routes.FailingProblem(s.Name, s.URLs).String())
		}
	}
	if len(broken) == 0 {
		return problems, nil
	}

	causes := lists.Map(broken, func(s api.ServiceStatus) string { return s.Pending.Cause })
	err := fmt.Errorf("deploy on stack %q: the new version runs, but %s", stack.Name, strings.Join(causes, ", and "))
	const next = "%s shows why. If that answer is intended, give the service a healthcheck or an x-devctl.check"
	return problems, ops.WithNext(err, next, "logs "+broken[0].Name)
}

// neverAnswered reports whether the front page of one of a service's instances has only had status 500.
func neverAnswered(s api.ServiceStatus) bool {
	return s.Pending != nil && s.Pending.Sub == api.SubError
}
