package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"devctl/api"
	"devctl/images"
	"devctl/internal/api/owner"
	"devctl/internal/base/arch"
	"devctl/internal/clouds"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/rollout"
	"devctl/internal/ops/serviceimages"
	"devctl/internal/planner"
	"devctl/stacks"
)

// Redeployment is how deploying a spec would change what the nodes run.
type Redeployment struct {
	// Owner deploys it. The services of other owners are left out.
	Owner         owner.Owner
	Before, After []api.Assignment
	// Shared is set if the stack also runs apps or environments.
	Shared bool
	// RemovedApps are the running apps that the spec no longer lists.
	RemovedApps []string
	// Running is the answer of the controllers, or nil without one.
	Running *api.Assigned
	// Unknown is a clause that says why Before is unknown: "no controller answers". Nothing is compared then.
	Unknown string
	// Incompatible is set if the version of the controllers is the reason, if they do not know a setting, or if they run
	// another project. It is also set if an image is not available for the nodes' processor.
	Incompatible error
	// Older is why a deployment would refuse the files as older than those that run, or nil.
	Older error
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
	// Unwritten are those of the volumes that they leave which have no data. Nodes may write to them at any time, so no
	// plan relies on this.
	Unwritten []string
	// Losses are their volumes that are on disks which the stack then no longer has.
	Losses []volumebackups.Loss
	// Runs names the tasks among them that the deployment runs.
	Runs []string
	// EntranceBefore and EntranceAfter are how clients connect. They are empty if unknown.
	EntranceBefore, EntranceAfter Entrance
	// SettingsBefore and SettingsAfter are the settings that only the controllers use, by their keys in the spec. They are empty for
	// the first deployment.
	SettingsBefore, SettingsAfter map[string]string

	Operations []planner.Operation
	Obstacles  []string         // why the controllers would refuse the deployment
	Outdated   []string         // nodes that run an older machine configuration than the stack's, and that up keeps
	Packages   []images.Package // those in the images that change
	Secrets    []string         // the stack's passwords, which a service may contain; they must not be shown
	// SecretTexts are the values of secret variables in the services of all owners, before and after. They must not be shown either.
	SecretTexts []string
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
	next := "do what the brackets say, if there are any, or undo the change in the spec or the Compose files"
	switch {
	case r.Owner != owner.Project:
		next = "do what the brackets say, if there are any, or undo the change in the Compose files"
	case len(r.Before) == 0:
		next = "change the spec"
	}
	err := fmt.Errorf("the controllers would refuse the deployment, nothing was changed: %s", strings.Join(r.Obstacles, "\n  "))
	return ops.WithNext(err, next)
}

// Redeploy compares the spec's deployment with the assignments that the controllers report. It never fails. Without
// outputs, the stack is not up.
func (own Services) Redeploy(ctx context.Context, spec *stacks.Spec, refs api.ServiceImages, out *stacks.Outputs,
	connect func(*stacks.Outputs) (ops.Stack, error)) (r Redeployment) {
	if out != nil {
		defer func() {
			r.Packages = ChangedPackages(spec, out.Packages)
			r.Secrets = slices.Collect(maps.Values(out.Secrets))
		}()
	}

	want := spec.Deployment(refs, out)
	var stack ops.Stack // only asked about services that run
	compare := func(want api.Deployment, running api.Assigned) Redeployment {
		vault := VaultOf(out)
		services, unknowns, err := own.planned(ctx, spec, vault, running.Deployment)
		if err != nil {
			return unplanned(err)
		}
		_ = sign(services, spec, out, vault)                        // without an access key, up creates it
		services = own.withApps(spec, services, running.Deployment) // as they are signed now
		fitOrders(ctx, stack, running, services)

		if out != nil && running.Deployment != nil && spec.ManagesMachines() {
			want = spec.Deployment(refs, withAddresses(*out, running.Deployment))
		}
		if len(own.Only) > 0 && running.Deployment != nil {
			want = *running.Deployment
		}
		spec.AddServices(&want, services)
		return withinLimits(spec, want, running, unknowns).lacking(vault, nil)
	}
	if out == nil {
		return compare(withUnnamed(want), api.Assigned{})
	}

	stack, err := connect(out)
	if err != nil {
		return Redeployment{Unknown: err.Error()}
	}
	defer stack.API.Close()
	own = own.withDepot(spec, stack)
	running, err := ops.Ask(ctx, stack.API.Assignments)
	if err != nil {
		return unanswered(err)
	}

	r = compare(want, running)
	r.Running = &running
	r.findUnwritten(ctx, stack)
	r.Incompatible = cmp.Or(own.checkOwner(spec, running), r.Incompatible)
	r.Older = own.older(spec, running.Checkout)

	if !clouds.Driver(spec.Provider).Rolls { // there, up replaces outdated nodes
		if status, err := ops.Ask(ctx, stack.API.Status); err == nil {
			ops.MarkOutdated(&status, out.Configs)
			r.Outdated = ops.Outdated(status.Nodes)
		}

		want.Services = r.ServicesAfter
		limited, cancel := context.WithTimeout(ctx, ops.AnswerTimeout)
		defer cancel()
		if field := stack.API.UnknownField(limited, want); field != "" {
			r.Incompatible = fmt.Errorf("nothing was changed: %w", rollout.TooOld(spec.Stack, spec.Provider, field))
		}
	}
	return r
}

// unanswered returns the comparison with controllers that do not say what runs.
func unanswered(err error) Redeployment {
	if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Status == http.StatusUpgradeRequired {
		return Redeployment{Unknown: refusal.Message, Incompatible: fmt.Errorf("nothing was changed: %w", refusal)}
	}
	return Redeployment{Unknown: "the controllers do not respond"}
}

// ChangedPackages compares the packages in a spec's images with those of the last update, as in its outputs.
func ChangedPackages(spec *stacks.Spec, last string) []images.Package {
	before, err := images.ParsePackages("the stack's outputs", last)
	if err != nil { // a newer devctl wrote them
		return nil
	}
	return spec.Packages.Since(before)
}

// withinLimits is Compare, unless the stack would grow too large. Planning such a stack could take very long.
func withinLimits(spec *stacks.Spec, want api.Deployment, now api.Assigned, unknowns []string) Redeployment {
	if err := checkGrowth(spec, now.Deployment, want); err != nil {
		return Redeployment{Unknown: "the stack is too large", Incompatible: err}
	}
	r := compareFor(owner.Owner{App: spec.App}, want, now.Environments, now)
	r.Unknowns = unknowns
	return r
}

// lacking adds what this machine could not read. unreadable is why the services are left out, or nil.
func (r Redeployment) lacking(vault *compose.Vault, unreadable error) Redeployment {
	r.Missing = vault.Missing
	r.Unreadable = unreadable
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

// unplanned returns the comparison after an error of planned.
func unplanned(err error) Redeployment {
	if _, certain := errors.AsType[*arch.Error](err); certain {
		return Redeployment{Unknown: "an image is not available for the nodes", Incompatible: fmt.Errorf("nothing was changed: %w", err)}
	}
	return Redeployment{Unknown: err.Error()}
}

// planned returns the services for a preview, which changes nothing, and what it cannot know. running may be nil.
func (own Services) planned(ctx context.Context, spec *stacks.Spec, vault *compose.Vault,
	running *api.Deployment) (_ []api.Service, unknowns []string, err error) {
	if len(spec.Services) == 0 {
		return own.withApps(spec, nil, running), nil, nil
	}

	store, err := own.Images(spec.NodeArchitecture())
	if err != nil {
		return nil, nil, err
	}
	defer store.Close()

	chooser := own.chooser(spec, store, running)
	vault.Partial = true
	defer func() { err = vault.Mask.Error(err) }()
	var promoting renamer
	if own.From != nil && running != nil {
		promoting = own.From.Into(spec, store, own.Buckets)
	}
	services, sources, err := own.prepare(ctx, spec, chooser, promoting, vault)
	if err != nil {
		return nil, nil, err
	}
	if own.From == nil {
		if err := serviceimages.CheckBuilds(ctx, store, spec.NodeArchitecture(), sources, chooser.Running); err != nil {
			return nil, nil, err
		}
	}

	vault.AssumeUnchanged(services, chooser.Running)
	notes, err := serviceimages.Inheritance{Spec: spec, Running: running, Store: store}.Apply(ctx, services, sources)
	if err != nil {
		return nil, nil, err
	}
	services, err = own.withOthers(spec, services, running, vault)
	return services, append(chooser.Warnings, notes...), err
}
