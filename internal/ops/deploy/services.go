package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/images"
	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/image/pins"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/serviceimages"
	"devctl/internal/planner"
	"devctl/stacks"
)

// Options are what a command asks of a deployment, beyond the spec. The zero value deploys all services.
type Options struct {
	// Pull means that tags get the newest images of their registries, instead of those that the stack has.
	Pull bool
	// From is the stack whose images the services get, or nil.
	From *serviceimages.Promotion
	// Saved are the images that the services of a recovered stack start with, see Recall.
	Saved []pins.Saved
	// Only names the services to deploy. Everything else then stays as it runs. If it is empty, all are deployed.
	Only []string
	// TakeOver allows replacing the services of another project, or those that another repository has deployed as the app.
	TakeOver bool
	// AllowOlder allows files that undo a newer commit or a newer secret.
	AllowOlder bool
	// AllowDataLoss allows services to leave their volumes and databases without a question, see Deploy.Review.
	AllowDataLoss AllowedLoss
	// Removal says which of the apps that the spec no longer lists may be removed.
	Removal Removal
}

// Services finds the stack's own services, and gives their images to its nodes.
type Services struct {
	Options

	Environ func() []string                                        // variables for the Compose files, as NAME=VALUE
	Images  func(architecture string) (serviceimages.Store, error) // of this machine
	// Project returns the absolute folder of the project, or "" for the built-in one.
	Project func() string
	// ProjectName is the name in Pulumi.yaml, which is the same in every checkout.
	ProjectName string
	// Interrupted stops the reading of Compose files, see ops.Abandonable. It may be nil.
	Interrupted <-chan struct{}
	// Exports are as in compose.Vault.
	Exports []string
	// HowToSet is as in compose.Vault.
	HowToSet func(name string) string
	// Checkout describes the folder of an app.
	Checkout Checkout
	// Head returns the commit that is checked out. It only asks git once. It may be nil.
	Head func() api.Commit
	// Order compares that commit with a deployed one. It may be nil.
	Order func(running api.Commit) owner.Order
	// Record returns the file in which this machine keeps its last deployment of a stack.
	Record func(stack string) (file string, err error)
	// Buckets returns the client for the buckets in a region of a cloud.
	Buckets serviceimages.Buckets
	// Snapshots lists a stack's snapshots of etcd, whose images stay in its bucket.
	Snapshots func(context.Context, *stacks.Spec) ([]snapshot.Info, error)

	operator bool // only services are deployed, and the rest of the spec is ignored
}

// Load loads the services from the spec's Compose files. The vault gets their secrets. The last deployment from this machine says
// which mounted folders are volumes already.
func (own Services) Load(spec *stacks.Spec, vault *compose.Vault) ([]compose.Service, error) {
	if last, _ := own.readRecord(spec.Stack); last.Deployment != nil && vault.Running == nil { // there may be none
		vault.Running = last.Deployment.Services
	}
	return own.load(spec, vault)
}

func (own Services) load(spec *stacks.Spec, vault *compose.Vault) ([]compose.Service, error) {
	services, err := own.read(spec, vault)

	workers := slices.DeleteFunc(spec.Identities(), func(n api.Identity) bool { return !n.Has(api.RoleWorker) })
	for i := range services {
		if services[i].Global {
			services[i].Instances = len(workers)
		}
	}
	if err != nil {
		return services, err
	}

	err = checkLimits(spec, services, vault)
	if err != nil && len(services) > 0 {
		problem := stacks.Problem{File: spec.ComposeFiles()[0], Message: err.Error()}
		return services, &stacks.SpecError{Problems: []stacks.Problem{problem}, Next: "devctl docs limits lists the limits"}
	}
	return services, err
}

// read is compose.Load that ends soon after an interruption.
func (own Services) read(spec *stacks.Spec, vault *compose.Vault) ([]compose.Service, error) {
	filled := *vault // abandoned work still writes to it
	filled.Exports = own.Exports
	filled.HowToSet = own.HowToSet
	var services []compose.Service
	err := ops.Abandonable(own.Interrupted, func() (err error) {
		services, err = compose.Load(spec, own.Environ(), &filled)
		return err
	})
	if errors.Is(err, context.Canceled) {
		return nil, err
	}

	*vault = filled
	return services, err
}

// checkLimits refuses services and secrets that are too many or too large for etcd.
func checkLimits(spec *stacks.Spec, services []compose.Service, vault *compose.Vault) error {
	plain := lists.Map(services, func(s compose.Service) api.Service { return s.Service })
	if err := containers.CheckLimits(plain); err != nil {
		return err
	}

	secrets := len(vault.Values)
	if facts.Of(spec.Provider).Anonymous {
		for _, s := range services {
			secrets += 1 + min(1, len(s.Parts)) // see sign
		}
	}
	size := 0
	for _, value := range vault.Values {
		size += len(value)
	}

	switch {
	case secrets > maxServiceSecrets:
		return fmt.Errorf("the services have %d secrets and hidden variables, must be at most %d: each line of an env_file counts for each "+
			"service, so move those that are not secret to environment", secrets, maxServiceSecrets)
	case size > containers.MaxServicesSize:
		return fmt.Errorf("the secrets of the services have %d KiB, must be at most %d KiB: make them smaller, or give them to fewer services",
			size>>10, containers.MaxServicesSize>>10)
	}
	return nil
}

// maxServiceSecrets leaves room for devctl's own secrets. All of them change in one transaction.
const maxServiceSecrets = api.EtcdMaxChanges - 100

// Render returns the services as the nodes run them, without asking for images: those that are not built keep their
// names.
func (own Services) Render(ctx context.Context, spec *stacks.Spec, vault *compose.Vault) ([]api.Service, error) {
	vault.StackUnknown = true
	services, _, err := own.render(ctx, spec, own.chooser(spec, nil, nil), vault)
	return services, err
}

// chooser returns a chooser for a preview. store and running may be nil.
func (own Services) chooser(spec *stacks.Spec, store pins.Store, running *api.Deployment) *pins.Chooser {
	c := &pins.Chooser{Store: store, Architecture: spec.NodeArchitecture(), Pull: own.Pull, Preview: true}
	if own.From != nil {
		c.From = &own.From.Tested
	}
	if running != nil && len(running.Services) > 0 {
		c.Running = running.Services
	} else if store != nil {
		c.Saved = own.Saved
	}
	return c
}

// render returns the services as the nodes run them, and the source of each one's image. In a preview, an unknown image keeps its
// name, and the chooser gets a warning.
func (own Services) render(ctx context.Context, spec *stacks.Spec, chooser *pins.Chooser,
	vault *compose.Vault) (services []api.Service, sources []images.Service, _ error) {
	vault.Running = chooser.Running
	composed, err := own.load(spec, vault)
	if err != nil {
		return nil, nil, err
	}
	composed, err = own.selected(composed, chooser.Running)
	if err != nil {
		return nil, nil, err
	}

	for _, s := range composed {
		s.Control = planner.ControlOf(s.Service, chooser.Running)
		s.Source.Stack = spec.Stack
		s.Source.Name = s.Name
		s.Source.Login = s.Login
		if err := chooseImage(ctx, chooser, &s); err != nil {
			return nil, nil, err
		}

		for _, folder := range s.Uncopied {
			chooser.Warnings = append(chooser.Warnings, fmt.Sprintf("Service %s does not get the files in %s, "+
				"because the stack has its own data there. Add :ro for a copy instead.", s.Name, folder))
		}
		if err := chooser.CheckCopies(s.Name, s.Parts); err != nil {
			return nil, nil, err
		}
		if err := serviceimages.NameCopies(ctx, &s); err != nil {
			return nil, nil, err
		}

		s.Image = s.Source.Ref
		s.Origin = s.Source.Origin
		s.SecretTexts = append([]string{}, s.SecretTexts...) // nil would mean that they are unknown
		services = append(services, s.Service)
		sources = append(sources, s.Source)
	}
	return services, sources, nil
}

// chooseImage sets the image in s.Source. In a preview, an unknown image is only a warning.
func chooseImage(ctx context.Context, chooser *pins.Chooser, s *compose.Service) error {
	err := chooser.Choose(ctx, s.Service, &s.Source)
	switch _, unknown := errors.AsType[pins.UnknownError](err); {
	case unknown && chooser.Preview:
		chooser.Warnings = append(chooser.Warnings, fmt.Sprintf("Which image %s gets: %s.", s.Name, err))
	case unknown:
		login := "`docker login`"
		if s.Login != "" {
			login = "the secret in x-devctl.login"
		}
		return ops.WithNext(err, "check the image's name and "+login+", or give service "+s.Name+
			" an image that `docker images` lists; then run the command again")
	case err != nil:
		return err
	}
	return nil
}

// renamer gives services the images of another stack.
type renamer interface {
	Rename(context.Context, []api.Service, []images.Service) error
}

// prepare is render with the names that the images get on this stack. A deployment and its preview both start with it.
// promoting may be nil.
func (own Services) prepare(ctx context.Context, spec *stacks.Spec, chooser *pins.Chooser, promoting renamer,
	vault *compose.Vault) ([]api.Service, []images.Service, error) {
	services, sources, err := own.render(ctx, spec, chooser, vault)
	if err == nil && promoting != nil {
		err = promoting.Rename(ctx, services, sources)
	}
	if err == nil && vault.Environment != "" {
		tagForEnvironment(services, sources, chooser.Running)
	}
	return services, sources, err
}

// VaultOf returns a vault for the secrets of the services on a stack that is up, or nil.
func VaultOf(out *stacks.Outputs) *compose.Vault {
	if out == nil {
		return &compose.Vault{Key: []byte(rand.Text())} // what is printed must not help to guess a value
	}
	return &compose.Vault{Key: []byte(out.VaultKey())}
}

// selected returns the services that Only names, and those that they depend on and the stack lacks.
func (own Services) selected(all []compose.Service, running []api.Service) ([]compose.Service, error) {
	if len(own.Only) == 0 {
		return all, nil
	}
	names := lists.Map(all, func(s compose.Service) string { return s.Name })
	wanted := slices.Clone(own.Only)
	for i := 0; i < len(wanted); i++ {
		at := slices.Index(names, wanted[i])
		if at < 0 {
			return nil, fmt.Errorf("the Compose files have no service %q%s (services: %s)", wanted[i], suggest.Hint(wanted[i], names), strings.Join(names, ", "))
		}
		for _, on := range all[at].DependsOn {
			if !slices.Contains(wanted, on.Service) && !hasService(running, on.Service) {
				wanted = append(wanted, on.Service)
			}
		}
	}
	return slices.DeleteFunc(all, func(s compose.Service) bool { return !slices.Contains(wanted, s.Name) }), nil
}

// withApps adds the running services that other repositories deploy.
func (own Services) withApps(spec *stacks.Spec, services []api.Service, running *api.Deployment) []api.Service {
	if running == nil {
		return services
	}
	apps := spec.AppList()
	if own.operator { // its spec may be from an older branch
		apps.Names = lists.Union(apps.Names, running.Apps.Names)
	}
	return apps.Merge(spec.App, services, running.Services)
}

// withOthers adds the running services to the selected ones, and takes the secrets that none of them uses out of the vault.
func (own Services) withOthers(spec *stacks.Spec, services []api.Service, running *api.Deployment, vault *compose.Vault) ([]api.Service, error) {
	if len(own.Only) == 0 && vault.Environment != "" {
		return services, nil
	}
	if len(own.Only) == 0 {
		return own.withApps(spec, services, running), nil
	}
	if running == nil {
		return nil, ops.WithNext(errors.New("cannot deploy single services: nothing is deployed yet"), "%s deploys everything", "up")
	}

	tcp, udp := api.PublishedPorts(services)
	for _, other := range running.Services {
		if hasService(services, other.Name) {
			continue
		}
		uses := func(ports []api.ServicePort, taken []int) bool {
			return slices.ContainsFunc(ports, func(p api.ServicePort) bool { return slices.Contains(taken, p.Published) })
		}
		if uses(other.Ports, tcp) || uses(other.UDP, udp) {
			err := fmt.Errorf("cannot deploy only %s: service %s still publishes the same port", strings.Join(own.Only, ", "), other.Name)
			return nil, ops.WithNext(err, "%s changes all services", "deploy")
		}
		services = append(services, other)
	}
	slices.SortFunc(services, func(a, b api.Service) int { return cmp.Compare(a.Name, b.Name) })

	encoded, _ := json.Marshal(services) // it is plain data
	text := string(encoded)
	maps.DeleteFunc(vault.Values, func(name, _ string) bool { return !strings.Contains(text, name) })
	return services, nil
}

func hasService(services []api.Service, name string) bool {
	return slices.ContainsFunc(services, func(s api.Service) bool { return s.Name == name })
}
