package ops

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds"
	"devctl/internal/image/bundle"
	"devctl/internal/kinds/plan"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// Redeployment is how deploying a spec would change what the nodes run.
type Redeployment struct {
	Before, After []api.Assignment
	// Running is the answer of the controllers, or nil without one.
	Running *api.Assigned
	// Unknown is a clause that says why Before is unknown: "no controller answers". Nothing is compared then.
	Unknown string
	// Incompatible is set if the version of the controllers is the reason, or if they do not know a setting.
	Incompatible error
	// Unknowns are details that the comparison cannot know, one sentence each.
	Unknowns []string
	// Missing are the variables and files that this machine lacks. Their values are not compared.
	Missing []string
	// Unreadable is why the services are not compared, or nil.
	Unreadable error
	// ValuesBefore and ValuesAfter are the known keys of the spec. They are nil for the first deployment.
	ValuesBefore, ValuesAfter stacks.Values
	// Databases are those that the stack has, as SERVER/DATABASE.
	Databases []string
	// Recorded means that Before is the last deployment from this machine, which may be out of date.
	Recorded bool
	// ServicesBefore and ServicesAfter are the services from Compose files.
	ServicesBefore, ServicesAfter []api.Service
	// EntranceBefore and EntranceAfter are how clients connect. They are empty if unknown.
	EntranceBefore, EntranceAfter Entrance
	// SettingsBefore and SettingsAfter are the settings that only the controllers use, by their keys in the spec. They are empty for
	// the first deployment.
	SettingsBefore, SettingsAfter map[string]string

	Operations []plan.Operation
	Obstacles  []string         // why the controllers would refuse the deployment
	Outdated   []string         // nodes that run an older machine configuration than the stack's, and that up keeps
	Packages   []images.Package // those in the images that change
	Secrets    []string         // the stack's passwords, which a service may contain; they must not be shown
}

// Entrance is what clients must know to connect to the endpoint.
type Entrance struct {
	Address netip.Addr // not valid until a cloud has assigned it
	Port    int
	TLS     string // as in an api.BalancerSpec
}

func entranceOf(d api.Deployment) Entrance {
	address, _ := netip.ParseAddr(d.Endpoint.Address)
	return Entrance{address, d.Balancer.Port, d.Balancer.TLS}
}

// Check refuses a deployment that the controllers would refuse, before any machine changes.
func (r Redeployment) Check() error {
	if len(r.Obstacles) == 0 {
		return r.Incompatible
	}
	next := "undo the change in the spec, or destroy the stack and create it again"
	if len(r.Before) == 0 {
		next = "change the spec"
	}
	return WithNext(fmt.Errorf("the controllers would refuse the deployment, nothing was changed: %s", strings.Join(r.Obstacles, "; ")), next)
}

// checkConfirmed is Check for an update that was confirmed without a preview. Obstacles only stop it if it can lose data.
func (r Redeployment) checkConfirmed(spec *stacks.Spec, losses []Loss) error {
	if len(losses) == 0 && !clouds.Driver(spec.Provider).WorkerVolumes { // a local worker is not a loss, but may have volumes
		return r.Incompatible
	}
	return r.Check()
}

// Redeploy compares the spec's deployment with the assignments that the controllers report. It never fails. Without
// outputs, the stack is not up.
func (own Services) Redeploy(ctx context.Context, spec *stacks.Spec, refs api.ServiceImages, out *stacks.Outputs, connect func(*stacks.Outputs) (Stack, error)) (r Redeployment) {
	if out != nil {
		defer func() {
			r.Packages, r.Secrets = ChangedPackages(spec, out.Packages), slices.Collect(maps.Values(out.Secrets))
		}()
	}
	want := spec.Deployment(refs, out)
	compare := func(want api.Deployment, now api.Assigned) Redeployment {
		vault := vaultOf(out)
		services, unknowns, err := own.planned(ctx, spec, vault, now.Deployment)
		if err != nil {
			return Redeployment{Unknown: err.Error()}
		}
		_ = sign(services, spec, out, vault) // without an access key, up creates it
		if out != nil && now.Deployment != nil && spec.ManagesMachines() {
			want = spec.Deployment(refs, withAddresses(*out, now.Deployment))
		}
		if len(own.Only) > 0 && now.Deployment != nil {
			want = *now.Deployment
		}
		spec.AddServices(&want, services)
		return withinLimits(spec, want, now, unknowns).lacking(vault, nil)
	}
	if out == nil {
		return compare(withUnnamed(want), api.Assigned{})
	}
	stack, err := connect(out)
	if err != nil {
		return Redeployment{Unknown: err.Error()}
	}
	defer stack.API.Close()
	now, err := ask(ctx, stack.API.Assignments)
	refusal := &api.Error{}
	switch {
	case Refused(err, http.StatusNotFound):
		return Redeployment{Unknown: "the controllers run an older devctl"}
	case errors.As(err, &refusal) && refusal.Status == http.StatusUpgradeRequired:
		return Redeployment{Unknown: refusal.Message, Incompatible: fmt.Errorf("nothing was changed: %w", refusal)}
	case err != nil:
		return Redeployment{Unknown: "the controllers do not respond"}
	}
	r = compare(want, now)
	r.Running = &now
	if !clouds.Driver(spec.Provider).Rolls { // there, up replaces outdated nodes
		if st, err := ask(ctx, stack.API.Status); err == nil {
			MarkOutdated(&st, out.Configs)
			r.Outdated = Outdated(st.Nodes)
		}
		want.Services = r.ServicesAfter
		asked, cancel := context.WithTimeout(ctx, answerTimeout)
		defer cancel()
		if field := stack.API.UnknownField(asked, want); field != "" {
			r.Incompatible = fmt.Errorf("nothing was changed: %w", tooOld(spec.Stack, spec.Provider, field))
		}
	}
	return r
}

// tooOld refuses a deployment with a field that a controller does not know.
func tooOld(stack, provider, field string) error {
	err := fmt.Errorf("a main node of stack %q runs an older devctl, which does not know the setting %q", stack, field)
	if clouds.Driver(provider).Rolls {
		return WithNext(err, "%s replaces the main nodes first", "up")
	}
	return WithNext(err, "remove the setting and run %s, which says how to replace the main nodes. Then add the setting again", "up")
}

// RedeployServices is Redeploy for an operator, who only changes the stack's own services.
func (own Services) RedeployServices(ctx context.Context, spec *stacks.Spec, stack Stack) Redeployment {
	if err := checkOwn(spec); err != nil {
		return Redeployment{Unknown: err.Error()}
	}
	now, err := ask(ctx, stack.API.Services)
	if err != nil {
		return Redeployment{Unknown: err.Error()}
	}
	own.Buckets = bundle.Through(stack.API, own.Buckets)
	vault := remoteVault(ctx, stack)
	services, unknowns, err := own.planned(ctx, spec, vault, now.Deployment)
	if err != nil {
		return Redeployment{Unknown: err.Error()}
	}
	keepArchives(now, services)
	if now.Deployment == nil {
		return Redeployment{Obstacles: refusals(now, services)}
	}
	want := *now.Deployment
	want.Services = slices.Clone(services)
	for i := range services {
		services[i].Image = images.ServiceRef(services[i].Name, strings.Repeat("0", 12)) // it may get its name later
	}
	r := withinLimits(spec, want, now, unknowns).lacking(vault, nil)
	if r.Incompatible != nil {
		return r
	}
	// The controllers do not show the copies of shards to operators, so all of them seem to be new.
	r.After = slices.DeleteFunc(r.After, func(a api.Assignment) bool { return a.Shard > 0 })
	r.Operations = slices.DeleteFunc(r.Operations, func(op plan.Operation) bool { return op.Assignment.Shard > 0 })
	r.Obstacles = append(r.Obstacles, refusals(now, services)...)
	return r
}

// ChangedPackages compares the packages in a spec's images with those of the last update, as in its outputs.
func ChangedPackages(spec *stacks.Spec, last string) []images.Package {
	before, err := images.ParsePackages("the stack's outputs", last)
	if err != nil { // a newer devctl wrote them
		return nil
	}
	return spec.Packages.Since(before)
}

// RedeployOffline is Redeploy without the controllers. It compares with the deployment of another spec. Without
// one, it compares with nothing.
func (own Services) RedeployOffline(ctx context.Context, spec, base *stacks.Spec, refs, baseRefs api.ServiceImages) Redeployment {
	vault := &compose.Vault{Key: []byte(rand.Text()), Offline: true} // for both, so that the same secret has the same name
	vault.Partial = base != nil
	after, now := withUnnamed(spec.Deployment(refs, nil)), api.Assigned{}
	var unreadable error
	after.Services, unreadable = own.renderToCompare(ctx, spec, vault)
	spec.AddServices(&after, after.Services)
	if base != nil {
		before := withUnnamed(base.Deployment(baseRefs, nil))
		if unreadable == nil {
			before.Services, unreadable = own.renderToCompare(ctx, base, vault)
		}
		if unreadable != nil {
			before.Services, after.Services = nil, nil
		}
		vault.AssumeUnchanged(before.Services, after.Services) // a new worktree has no .env
		vault.AssumeUnchanged(after.Services, before.Services)
		base.AddServices(&before, before.Services)
		spec.AddServices(&after, after.Services)
		before.Postgres = postgreshost.Arrange(before)
		before.Servers = arrangeServers(before)
		now.Deployment, now.Postgres, now.Servers = &before, before.Postgres, before.Servers
		for _, op := range plan.Assignments(before, nil) {
			now.Assignments = append(now.Assignments, op.Assignment)
		}
	}
	r := withinLimits(spec, after, now, nil).lacking(vault, unreadable)
	if base != nil {
		r.ValuesBefore, r.ValuesAfter = base.Values(), spec.Values()
	}
	return r
}

// withinLimits is redeployment, unless the stack would grow too large. Planning such a stack could take very long.
func withinLimits(spec *stacks.Spec, want api.Deployment, now api.Assigned, unknowns []string) Redeployment {
	if err := checkGrowth(spec, now.Deployment, want); err != nil {
		return Redeployment{Unknown: "the stack is too large", Incompatible: err}
	}
	r := redeployment(want, now)
	r.Unknowns = unknowns
	return r
}

// lacking adds what this machine could not read. unreadable is why the services are left out, or nil.
func (r Redeployment) lacking(vault *compose.Vault, unreadable error) Redeployment {
	r.Missing, r.Unreadable = vault.Missing, unreadable
	if len(r.Missing) > 0 {
		r.Unknowns = append(r.Unknowns, "The values of "+strings.Join(r.Missing, ", ")+": this machine lacks them.")
	}
	if mistakes, ok := errors.AsType[*stacks.SpecError](unreadable); ok {
		for _, problem := range mistakes.Problems {
			r.Unknowns = append(r.Unknowns, fmt.Sprintf("What changes in your services: %s.", problem))
		}
	} else if unreadable != nil {
		r.Unknowns = append(r.Unknowns, fmt.Sprintf("What changes in your services: %s.", unreadable))
	}
	return r
}

// redeployment compares a deployment with the current assignments.
func redeployment(want api.Deployment, now api.Assigned) Redeployment {
	// Runs of services that end by themselves come and go without a deployment.
	before := slices.DeleteFunc(slices.Clone(now.Assignments), api.Assignment.Once)
	want.Scaled = now.Scaled
	want = plan.Expected(want.WithSpares(now.Spares), now.Live, now.Silent, before)
	want.Volumes, want.Folders, want.Servers, want.Passwords = now.Volumes, now.Folders, now.Servers, now.Passwords
	want.Sizes, want.Drained, want.ShardData, want.ShardUses = now.Sizes, now.Drained, now.ShardData, now.ShardUses
	want.Lost, want.Silent = now.Lost, slices.Clone(now.Lost)
	for _, n := range now.Silent {
		want.Silent = append(want.Silent, n.Name)
	}
	want.Postgres, want.Environments = now.Postgres, now.Environments
	want = want.WithEnvironments()
	r := Redeployment{Before: before, Obstacles: plan.Obstacles(want, before)}
	for _, server := range now.Postgres {
		for _, database := range server.Databases {
			r.Databases = append(r.Databases, server.Name+"/"+database.Name)
		}
	}
	want.Postgres = postgreshost.Arrange(want)
	want.Servers = arrangeServers(want)
	r.Operations = slices.DeleteFunc(plan.Assignments(want, before), plan.Operation.Notes)
	r.ServicesAfter = want.OwnServices()
	if now.Deployment != nil {
		r.ServicesBefore = now.Deployment.Services
		r.EntranceBefore, r.EntranceAfter = entranceOf(*now.Deployment), entranceOf(want)
		r.ValuesBefore, r.ValuesAfter = stacks.DeployedValues(*now.Deployment), stacks.DeployedValues(want)
		r.SettingsBefore, r.SettingsAfter = stacks.ControllerSettings(*now.Deployment), stacks.ControllerSettings(want)
	}
	r.After = plan.Apply(before, r.Operations)
	return r
}

// withUnnamed adds one load balancer where workers choose their own names. It also adds a placeholder for an address
// that the cloud has not assigned yet.
func withUnnamed(d api.Deployment) api.Deployment {
	if d.Workers == nil {
		return d
	}
	d.Workers = nil
	name := fmt.Sprintf("%d of the workers", d.Balancer.Instances)
	d.Nodes = append(d.Nodes, api.Identity{Stack: d.Stack, Name: name, Role: api.RoleWorker})
	d.Endpoint.Address = cmp.Or(d.Endpoint.Address, "(the endpoint's address)")
	return d
}
