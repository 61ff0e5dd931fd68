package ops

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/api/takeover"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/kinds/watch/chaos"
	"devctl/internal/ops/resources"
	"devctl/stacks"
)

// takeOver keeps the controllers from creating the machines that this update creates, and from raising alarms for those that it
// deletes. It only warns if they do not answer, because the update may be their repair.
func (u Update) takeOver(ctx context.Context) {
	spec := u.up.Previewer.Spec
	watched := spec.Settings[api.SettingMonitoring] != nil || spec.Settings[chaos.Setting] != nil
	var nodes []string
	for _, e := range u.events {
		changes := e.Op == engine.OpCreate || e.Op == engine.OpReplace || e.Op == engine.OpDelete && watched
		if changes && resources.TypeOf(e.Type).Part == driver.PartMachine {
			nodes = append(nodes, e.Name)
		}
	}
	if u.isNew || len(nodes) == 0 || !spec.ManagesMachines() && !watched {
		return
	}
	if err := u.up.Last.With(ctx, func(s Stack, _ *stacks.Outputs) error { return s.takeOver(ctx, nodes) }); err != nil && ctx.Err() == nil {
		u.up.Leftovers.Say("Cannot tell the controllers to leave %s to this update: %v", strings.Join(nodes, ", "), err)
	}
}

// takeOver tells the controllers that a command replaces or deletes the machines of these nodes.
func (s Stack) takeOver(ctx context.Context, nodes []string) error {
	st, err := ask(ctx, s.API.Status)
	if ids := machinesOf(st, nodes); err == nil && len(ids) > 0 {
		_, err = s.claim(ctx, ids)
	}
	return err
}

func machinesOf(st api.Status, nodes []string) (ids []string) {
	for _, n := range slices.Concat(st.Nodes, st.Missing) {
		if slices.Contains(nodes, n.Name) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// claim replaces the list of the machines that are taken over. A stack without a deployment has none.
func (s Stack) claim(ctx context.Context, ids []string) (claimed bool, err error) {
	now, err := ask(ctx, s.API.Assignments)
	if err != nil || now.Deployment == nil {
		return false, err
	}
	secrets := map[string]string{takeover.Secret: cmp.Or(strings.Join(ids, " "), "none")}
	req := api.DeployRequest{Deployment: *now.Deployment, Base: now.Deployed, Secrets: secrets}
	_, err = ask(ctx, func(ctx context.Context) (api.DeployResponse, error) { return s.API.Deploy(ctx, req) })
	return err == nil, err
}
