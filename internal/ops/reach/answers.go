package reach

import (
	"context"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/services/routes"
	"devctl/internal/ops"
)

// answerPatience is how long more answers may take to show whether a service is failing.
const answerPatience = 6 * time.Second

// Failing returns a problem for each service whose hosts answer nearly all requests with an error. It only waits for
// more answers while the latest ones are errors. st is the latest status, and environment as for its method Within.
func Failing(ctx context.Context, stack ops.Stack, st api.Status, environment string) (problems []string) {
	undecided := func(s api.ServiceStatus) bool { return s.LastFailed }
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
	for _, s := range st.Within(environment).Services {
		if s.Failing {
			problems = append(problems, routes.FailingProblem(s.Name, s.URLs).String())
		}
	}
	return problems
}
