package deploy

import (
	"errors"
	"slices"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/api/secrettext"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
	"devctl/internal/planner"
	"devctl/stacks"
)

// errOtherShape refuses to move everything between workers and main nodes. The data would stay behind.
var errOtherShape = ops.WithNext(errors.New("devctl:nodes.worker.min cannot change to or from 0, nothing was changed"),
	"change the spec back, or create another stack: %s and %s move the data", "backup save", "recover")

// Compare compares a deployment of the stack's project with the current assignments.
func Compare(want api.Deployment, now api.Assigned) Redeployment {
	return compareFor(owner.Project, want, now.Environments, now)
}

// compareFor returns what one owner changes with a deployment and the wanted environments. All previews use it.
func compareFor(who owner.Owner, wish api.Deployment, environments []api.Environment, now api.Assigned) Redeployment {
	// Runs of services that end by themselves come and go without a deployment.
	now.Assignments = slices.DeleteFunc(slices.Clone(now.Assignments), api.Assignment.Once)
	now.Assignments = afterRetirements(now)
	next := now
	next.Environments = environments
	want := planner.NewTarget(wish, next)

	r := outline(who, want, now)
	r.Obstacles = planner.ObstaclesFor(who, want, now.Assignments, now.Worked)
	if now.Deployment != nil {
		r.Obstacles = planner.Added(r.Obstacles, planner.NewTarget(*now.Deployment, now), now.Assignments)
	}
	r.Operations = operationsFor(want, now)
	// With another devctl, each owner's units may change.
	if r.Shared && want.Images == now.Deployment.Images {
		pending := operationsFor(planner.NewTarget(*now.Deployment, now), now)
		r.Operations = withoutForeign(r.Operations, pending, ownersOf(want, now), who)
	}
	r.Losses = newLosses(want, now.Deployment)
	r.After = planner.Apply(r.Before, r.Operations)
	return r
}

// outline compares the services and the settings of one owner. It plans no units, so every deployment can afford it.
func outline(who owner.Owner, want api.Target, now api.Assigned) Redeployment {
	r := Redeployment{Owner: who, Before: now.Assignments, Databases: databases(now)}
	r.ServicesAfter = owner.In(want).Only(who, want.Services)
	r.SecretTexts = secrettext.Of(want.Services...)
	if now.Deployment != nil {
		r.compareWithRunning(want, now)
	}
	r.Runs = dueTasks(r.ServicesBefore, r.ServicesAfter, now)
	return r
}

// ownersOf returns the owners before and after a deployment. The services of a removed app are the project's change.
func ownersOf(want api.Target, now api.Assigned) owner.Directory {
	return owner.Directory{Apps: want.Apps, Environments: slices.Concat(want.Environments, now.Environments)}
}

// afterRetirements returns the assignments as they are when the retiring instances have stopped. A plan that is saved
// right after a deployment must still fit a few seconds later.
func afterRetirements(now api.Assigned) []api.Assignment {
	if now.Deployment == nil || !slices.ContainsFunc(now.Assignments, api.Assignment.Retires) {
		return now.Assignments
	}

	now.Assignments = slices.DeleteFunc(slices.Clone(now.Assignments), api.Assignment.Retires)
	running := planner.NewTarget(*now.Deployment, now)
	follows := func(op planner.Operation) bool {
		return op.Assignment.Service == api.ServiceProxy || op.Kind == planner.Delete && op.Assignment.Auxiliary
	}
	return planner.Apply(now.Assignments, lists.Filter(operationsFor(running, now), follows))
}

// compareWithRunning adds what runs before the deployment.
func (r *Redeployment) compareWithRunning(want api.Target, now api.Assigned) {
	running := planner.NewTarget(*now.Deployment, now)
	owners := ownersOf(want, now)
	r.Shared = owners.Shared()
	r.ServicesBefore = owners.Only(r.Owner, running.Services)
	r.SecretTexts = secrettext.OfComparison(running.Services, want.Services, r.ServicesAfter)
	r.RemovedApps = owner.Dropped(now.Deployment, want.Apps)
	if running.MainsWork() != want.MainsWork() {
		r.Incompatible = errOtherShape
	}
	r.EntranceBefore = entranceOf(*now.Deployment)
	r.EntranceAfter = entranceOf(want.Deployment)
	r.ValuesBefore = stacks.DeployedValues(*now.Deployment)
	r.ValuesAfter = stacks.DeployedValues(want.Deployment)
	r.SettingsBefore = stacks.ControllerSettings(*now.Deployment)
	r.SettingsAfter = stacks.ControllerSettings(want.Deployment)
}

// withoutForeign removes the operations that are pending anyway, unless they are those of the owner. Shared units, such
// as proxies, are the project's, but not while they follow the services of others.
func withoutForeign(ops, pending []planner.Operation, owners owner.Directory, who owner.Owner) []planner.Operation {
	foreign := func(op planner.Operation) bool { return owners.Foreign(who, op.Assignment.Unit) }
	ownsShared := who == owner.Project && !slices.ContainsFunc(pending, foreign)
	type change struct {
		kind             planner.Kind
		node, unit, hash string
	}
	changeOf := func(op planner.Operation) change {
		return change{op.Kind, op.Assignment.Node, op.Assignment.Unit, op.Assignment.Hash}
	}
	anyway := map[change]bool{}
	for _, op := range pending {
		_, ofService := owners.OfUnit(op.Assignment.Unit)
		anyway[changeOf(op)] = foreign(op) || !ofService && !ownsShared
	}
	return lists.Filter(ops, func(op planner.Operation) bool { return !anyway[changeOf(op)] })
}

// operationsFor returns the operations that lead to a deployment, and that a node notices.
func operationsFor(d api.Target, now api.Assigned) []planner.Operation {
	arrangeServers(&d)
	return slices.DeleteFunc(planner.Assignments(d, now.Assignments), planner.Operation.Notes)
}
