// Package offline previews a stack without credentials, plugins, Docker or a network.
package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/images"
	"devctl/internal/base/lists"
	"devctl/internal/clouds"
	"devctl/internal/clouds/provider"
	"devctl/internal/engine"
	"devctl/internal/engine/fakeprovider"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/provision"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// providerTitle returns the name of a provider in messages.
func providerTitle(provider string) string {
	if clouds.Driver(provider).InPlace {
		return "the group of servers"
	}
	return cmp.Or(facts.Of(provider).Title, "Docker")
}

// Options describe a preview.
type Options struct {
	Spec *stacks.Spec
	// Against is the folder of a project to compare with, or empty to compare with the last state. Base is its version of the spec,
	// or nil.
	Against string
	Base    *stacks.Spec
	Allowed []string // see guard.Losable

	Engine   engine.Options // of the stack, without a program
	Images   *images.Set
	Services deploy.Services
	Cloud    func(*stacks.Spec, *images.Set) components.Cloud
	Outputs  func() (*stacks.Outputs, error) // of the last update
	Hard     context.Context                 // ends the stand-ins
}

// Stack is a stack that can be previewed.
type Stack struct {
	*engine.Stack
	Against string // the folder of the spec that it is compared with, if there is one
	Home    string // the data folder that it uses

	provider string
	unknown  []string // before the preview runs
	shown    []string // the questions whose placeholders are in the preview
	served   *fakeprovider.Served
	own      bool // the data folder is only for this preview
	keep     bool // keep the data folder, because it contains a useful log
	// deployment compares with the other spec's deployment, the last one from this machine, or nothing. No controller is asked.
	deployment deploy.Redeployment
	stop       func()
}

// Open prepares a stack for a preview. With a base, the preview compares with what up would have created from that. It writes to its
// own folder, unless there is a state to compare with.
func Open(ctx context.Context, in Options) (_ *Stack, err error) {
	spec, base, o, set := in.Spec, in.Base, in.Engine, in.Images
	serving, stop := context.WithCancel(in.Hard)
	s := &Stack{provider: spec.Provider, stop: stop}
	defer func() {
		if err != nil {
			s.Close()
		}
	}()

	unreadable := compose.PublishOffline(spec, in.Services.Environ()) != nil
	if base != nil && compose.PublishOffline(base, in.Services.Environ()) != nil || unreadable {
		s.unknown = append(s.unknown, "Which ports the firewall opens for your own services: their files cannot be read.")
	}

	missing := fmt.Sprintf("there is no stack %s in %s", spec.Stack, in.Against)
	if in.Against == "" {
		if missing, err = noState(ctx, o); err != nil {
			return nil, err
		}
	}
	if base != nil {
		s.Against = in.Against
	} else {
		s.unknown = append(s.unknown, unknownOf(spec.Provider, missing))
	}

	s.own = base != nil || missing != ""
	if s.own {
		if o.Home, err = os.MkdirTemp("", "devctl-preview-"); err != nil {
			return nil, fmt.Errorf("create a folder for the preview: %w", err)
		}
		o.Backend = ""
		o.SecretsProvider = ""
		o.SaveOnce = true
	}
	s.Home = o.Home

	baseSet, err := in.baseImages()
	if err != nil {
		return nil, err
	}
	if o.Providers, err = s.serve(ctx, serving, o, baseSet, base != nil); err != nil {
		return nil, err
	}

	program := func(spec *stacks.Spec, set *images.Set) engine.Options {
		o.Program = stacks.Program(spec, in.Cloud(spec, set), set.Etcd(), nil)
		return o
	}
	if base != nil {
		if err := makeBase(ctx, program(base, baseSet)); err != nil {
			return nil, err
		}
	}

	if err := stackstate.CompleteSpec(ctx, func() (*engine.Stack, error) { return engine.Open(ctx, o) }, spec, in.Allowed); err != nil {
		return nil, err
	}

	if s.own {
		s.deployment = in.Services.RedeployOffline(ctx, spec, base, set.Deployed(), baseSet.Deployed())
	} else {
		s.deployment = in.Services.RedeployRecorded(ctx, spec, set.Deployed(), in.Outputs)
	}
	switch {
	case base != nil:
		s.deployment.Packages = spec.Packages.Since(base.Packages)
	case missing == "":
		outputs, err := lastOutputs(ctx, o)
		if err != nil {
			return nil, err
		}
		spec.Records = answers[bool](outputs["records"])
		last, _ := outputs["packages"].(string)
		s.deployment.Packages = deploy.ChangedPackages(spec, last)
	}

	if s.Stack, err = engine.Open(ctx, program(spec, set)); err != nil {
		return nil, err
	}
	if err := stackstate.CheckOwn(ctx, spec.Stack, s.Stack); err != nil {
		return nil, err
	}
	return s, nil
}

// baseImages returns the images of the spec to compare with. Its services may need others, such as PostgreSQL.
func (in Options) baseImages() (*images.Set, error) {
	if in.Base == nil {
		return in.Images, nil
	}
	base, spec := in.Services.ForImages(in.Base), in.Services.ForImages(in.Spec)
	if base.Packages.String() == spec.Packages.String() && reflect.DeepEqual(base.RoleImages(), spec.RoleImages()) {
		return in.Images, nil
	}
	return base.Images(in.Images)
}

// Compare runs the preview. The engine of the previewer is this stack.
func (s *Stack) Compare(ctx context.Context, p provision.Previewer) (provision.Preview, error) {
	p.Deployment = func(context.Context) deploy.Redeployment { return s.deployment }
	p.Account = nil
	found, err := p.Run(ctx)
	s.keep = err != nil // the error names the log
	found.Offline = true
	found.Placeholders = lists.Map(s.served.Unknown(), fakeprovider.Placeholder)
	s.shown = slices.DeleteFunc(slices.Clone(s.served.Unknown()), func(question string) bool {
		return !changesTo(found.Events, fakeprovider.Placeholder(question))
	})
	return found, err
}

// changesTo reports whether a resource that exists gets this value. A preview does not list the values of new ones.
func changesTo(events []engine.Event, value string) bool {
	gets := func(c engine.PropertyChange) bool { return strings.Contains(c.New, value) }
	return slices.ContainsFunc(events, func(e engine.Event) bool {
		return e.Op != engine.OpCreate && slices.ContainsFunc(e.Diff, gets)
	})
}

// serve serves the stand-ins and devctl's own provider until serving ends, and returns their ports. If world is set,
// resources can be created in a simulated cloud.
func (s *Stack) serve(ctx, serving context.Context, o engine.Options, set *images.Set, world bool) (map[string]int, error) {
	outputs, err := lastOutputs(ctx, o)
	if err != nil {
		return nil, err
	}
	options := fakeprovider.Options{Known: answers[string](outputs["images"])} // what the cloud told the last update
	if api.Platform(s.provider).Facts().Rented {
		options.Packages = []string{s.provider}
	}
	if world {
		options.World = fakeprovider.NewWorld()
	}
	if s.served, err = fakeprovider.Serve(serving, options); err != nil {
		return nil, err
	}
	port, _, err := provider.Serve(serving, provider.Options{
		Cloud: provider.Paper{}, Images: set, Bundles: provider.Paper{}, Servers: provider.PaperServers{},
	})
	if err != nil {
		return nil, err
	}
	ports := maps.Clone(s.served.Ports)
	ports[provider.Name] = port
	return ports, nil
}

// Close stops the stand-ins and removes the files of the preview.
func (s *Stack) Close() {
	s.stop()
	if s.served != nil {
		s.served.Wait()
	}
	if s.own && !s.keep {
		_ = os.RemoveAll(s.Home) // a temporary folder, which the system cleans up
	}
}

// makeBase writes a state as if the stack were up.
func makeBase(ctx context.Context, o engine.Options) error {
	stack, err := engine.Open(ctx, o)
	if err != nil {
		return err
	}
	if _, err = stack.Up(ctx, nil); err != nil {
		return fmt.Errorf("preview the spec to compare with: %w", err)
	}
	return nil
}

// noState returns why there is no state to compare with, or "" if there is one.
func noState(ctx context.Context, o engine.Options) (string, error) {
	online := func(o engine.Options) bool { return o.Backend != "" && !strings.HasPrefix(o.Backend, "file://") }
	switch {
	case online(o):
		return "the stack's state is not on this machine", nil
	case o.SecretsProvider != "" && o.SecretsProvider != "passphrase":
		return "the secrets in the stack's state can only be read online", nil
	}
	const elsewhere = "the stack's state is not where the spec says"
	if before, err := o.AsBefore(); err == nil && online(before) { // Open would ask that backend
		return elsewhere, nil
	}
	stack, err := engine.Open(ctx, o)
	switch {
	case errors.As(err, new(*engine.MovedError)):
		return elsewhere, nil
	case err != nil:
		return "", err
	case !stack.Exists():
		return "the stack has no state on this machine", nil
	}
	return "", nil
}

// answers returns the values of an output that is a map.
func answers[T any](output any) map[string]T {
	known := map[string]T{}
	all, _ := output.(map[string]any)
	for question, answer := range all {
		known[question], _ = answer.(T)
	}
	return known
}

// lastOutputs returns the outputs of the last update that contain no secrets.
func lastOutputs(ctx context.Context, o engine.Options) (map[string]any, error) {
	stack, err := engine.Open(ctx, o)
	if err != nil {
		return nil, err
	}
	return stack.LastOutputs()
}

// unknownOf returns what an offline preview does not know. missing is why there is no state, if so.
func unknownOf(name, missing string) string {
	if missing != "" {
		return fmt.Sprintf("What exists: %s, so everything looks new.", missing)
	}
	return fmt.Sprintf("Changes made without devctl since the last up: %s was not asked.", providerTitle(name))
}

// Unknowns returns what an offline preview could not find out. The preview must have run.
func (s *Stack) Unknowns() []string {
	all := slices.Clone(s.unknown)
	for _, question := range s.shown {
		all = append(all, fmt.Sprintf("The value of %s at %s: it was not looked up yet, and is shown as %q.", question, providerTitle(s.provider), fakeprovider.Placeholder(question)))
	}
	if clouds.Driver(s.provider).Account != nil {
		all = append(all, fmt.Sprintf("Errors that only %s can find: quotas, permissions, names that are taken.", providerTitle(s.provider)))
	}
	return all
}

// Base loads the spec of the stack from another folder. It returns nil if no folder is given or the stack does not
// exist there.
func Base(dir, stack string) (*stacks.Spec, error) {
	if dir == "" {
		return nil, nil
	}
	if _, err := os.Stat(dir); err != nil { // the search would find the project around it, and compare that with itself
		return nil, fmt.Errorf("--against needs a folder, such as one from `git worktree add ../base main`: %w", err)
	}
	project, err := stacks.FindProject(dir)
	if err != nil {
		return nil, err
	}
	spec, err := project.Load(stack)
	if errors.As(err, new(*stacks.NotFoundError)) {
		return nil, nil
	}
	return spec, err
}
