package ops

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"devctl/api"
	"devctl/internal/kinds/plan"
)

// checkNotOvertaken refuses to replace services that another user has deployed since the preview of an update. It compares
// services and not revisions, because the update itself takes nodes out of the deployment.
func (d Deploy) checkNotOvertaken(ctx context.Context, now api.Assigned, want []api.Service) error {
	if d.previewed == nil || d.previewed.Deployment == nil || now.Deployment == nil {
		return nil
	}
	if running := now.Deployment.Services; sameServices(running, d.previewed.Deployment.Services) || sameServices(running, want) {
		return nil
	}
	st, err := d.Stack.Status(ctx)
	if err != nil {
		return err
	}
	if st.Rollback != nil && st.Rollback.Deployed == d.previewed.Deployed { // only the controllers have changed them
		return nil
	}
	return WithNext(fmt.Errorf("the machines of stack %q are updated, but nothing was deployed: another user has deployed services in the meantime", d.Spec.Stack),
		"%s shows who; get their changes, then run %s again", "logs devctl-controller", "up")
}

// sameServices reports whether two lists differ at most in the number of workers that run the global services, and in
// their origins, which older controllers drop.
func sameServices(a, b []api.Service) bool {
	encode := func(services []api.Service) []byte {
		text, _ := json.Marshal(plan.OnEachWorker(api.WithoutOrigins(services), nil)) // it is plain data
		return text
	}
	return len(a)+len(b) == 0 || bytes.Equal(encode(a), encode(b))
}
