package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"

	"devctl/images"
	"devctl/internal/api"
	"devctl/internal/cli/planview"
	"devctl/internal/clouds/facts"
	"devctl/internal/compose"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/provider"
	"devctl/internal/standin"
	"devctl/stacks"
)

// providerTitle returns the name of a provider in messages.
func providerTitle(provider string) string { return cmp.Or(facts.Of(provider).Title, "Docker") }

// offlineStack is a stack that can be previewed without credentials, plugins, Docker or a network.
type offlineStack struct {
	*engine.Stack
	served *standin.Served
	input  planview.Input // what is known before the preview runs
	home   string         // the data folder that it uses
	own    bool           // the data folder is only for this preview
	keep   bool           // keep the data folder, because it contains a useful log
	// deployment compares with the other spec's deployment, the last one from this machine, or nothing. No controller is asked.
	deployment ops.Redeployment
	stop       func()
}

// openOffline prepares a stack for an offline preview. The preview compares with the last state. With base, another
// version of the spec, it compares with what up would have created from that. It writes to its own folder, unless there
// is a state to compare with.
func (d *deps) openOffline(ctx context.Context, spec, base *stacks.Spec, against string, allowed []string) (_ *offlineStack, err error) {
	var unknown []string
	for _, s := range []*stacks.Spec{spec, base} {
		if s == nil {
			continue
		}
		if err := compose.Publish(s, d.environ()); err != nil { // for example, a secret's file is not here
			unknown = append(unknown, "Which ports the firewall opens for your own services: "+err.Error()+".")
		}
	}
	o, err := d.engineOptions(engine.Options{Stack: spec.Stack, Kill: d.hard.Done(), Backend: spec.State.Backend, SecretsProvider: spec.State.Secrets})
	if err != nil {
		return nil, err
	}
	set, err := d.images()
	if err != nil {
		return nil, err
	}
	serving, stop := context.WithCancel(d.hard)
	s := &offlineStack{input: inputOf(spec), stop: stop}
	s.input.Unknowns = unknown
	defer func() {
		if err != nil {
			s.Close()
		}
	}()
	missing := fmt.Sprintf("there is no stack %s in %s", spec.Stack, against)
	if against == "" {
		if missing, err = noState(ctx, o); err != nil {
			return nil, err
		}
	}
	if base != nil {
		s.input.Against = against
	} else {
		s.input.Unknowns = append(s.input.Unknowns, unknownOf(spec.Provider, missing))
	}
	if s.own = base != nil || missing != ""; s.own {
		if o.Home, err = os.MkdirTemp("", "devctl-preview-"); err != nil {
			return nil, fmt.Errorf("create a folder for the preview: %w", err)
		}
		o.Backend, o.SecretsProvider, o.SaveOnce = "", "", true
	}
	s.home = o.Home
	baseSet := set
	if base != nil && base.Packages.String() != spec.Packages.String() {
		baseSet = set.With(base.Packages)
	}
	if o.Providers, err = s.serve(ctx, serving, o, baseSet, base != nil); err != nil {
		return nil, err
	}
	program := func(spec *stacks.Spec, set *images.Set) engine.Options {
		o.Program = stacks.Program(spec, d.cloudOf(spec, set, allowed), set.Etcd(), nil)
		return o
	}
	if base != nil {
		if err := makeBase(ctx, program(base, baseSet)); err != nil {
			return nil, err
		}
	}
	if err := ops.CompleteSpec(ctx, func() (*engine.Stack, error) { return engine.Open(ctx, o) }, spec, allowed); err != nil {
		return nil, err
	}
	s.input.Displaced = spec.Displaced()
	if s.own {
		s.deployment = d.services().RedeployOffline(ctx, spec, base, set.Deployed(), baseSet.Deployed())
	} else {
		s.deployment = d.services().RedeployRecorded(ctx, spec, set.Deployed(), func() (*stacks.Outputs, error) { return d.outputs(ctx, spec.Stack) })
	}
	switch {
	case base != nil:
		s.deployment.Packages = spec.Packages.Since(base.Packages)
	case missing == "":
		outputs, err := lastOutputs(ctx, o)
		if err != nil {
			return nil, err
		}
		last, _ := outputs["packages"].(string)
		s.deployment.Packages = ops.ChangedPackages(spec, last)
	}
	s.Stack, err = engine.Open(ctx, program(spec, set))
	return s, err
}

// serve serves the stand-ins and devctl's own provider until serving ends, and returns their ports. If world is set,
// resources can be created in a simulated cloud.
func (s *offlineStack) serve(ctx, serving context.Context, o engine.Options, set *images.Set, world bool) (map[string]int, error) {
	known, err := lookups(ctx, o)
	if err != nil {
		return nil, err
	}
	options := standin.Options{Known: known}
	if api.Platform(s.input.Provider).Cloud() {
		options.Packages = []string{s.input.Provider}
	}
	if world {
		options.World = standin.NewWorld()
	}
	if s.served, err = standin.Serve(serving, options); err != nil {
		return nil, err
	}
	port, _, err := provider.Serve(serving, provider.Options{Cloud: provider.Paper{}, Images: set, Bundles: provider.Paper{}})
	if err != nil {
		return nil, err
	}
	ports := maps.Clone(s.served.Ports)
	ports[provider.Name] = port
	return ports, nil
}

// Close stops the stand-ins and removes the files of the preview.
func (s *offlineStack) Close() {
	s.stop()
	if s.served != nil {
		s.served.Wait()
	}
	if s.own && !s.keep {
		_ = os.RemoveAll(s.home) // a temporary folder, which the system cleans up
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
	switch {
	case o.Backend != "" && !strings.HasPrefix(o.Backend, "file://"):
		return "the stack's state is not on this machine", nil
	case o.SecretsProvider != "" && o.SecretsProvider != "passphrase":
		return "the secrets in the stack's state can only be read online", nil
	}
	stack, err := engine.Open(ctx, o)
	var moved *engine.MovedError
	switch {
	case errors.As(err, &moved):
		return "the stack's state is not where the spec says", nil
	case err != nil:
		return "", err
	case !stack.Exists():
		return "the stack has no state on this machine", nil
	}
	return "", nil
}

// lookups returns the cloud's answers that the last update saved.
func lookups(ctx context.Context, o engine.Options) (map[string]string, error) {
	known := map[string]string{}
	outputs, err := lastOutputs(ctx, o)
	if err != nil {
		return nil, err
	}
	answers, _ := outputs["images"].(map[string]any)
	for question, answer := range answers {
		known[question], _ = answer.(string)
	}
	return known, nil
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

// unknowns returns what an offline preview could not find out. The preview must have run.
func (s *offlineStack) unknowns() []string {
	var all []string
	for _, question := range s.served.Unknown() {
		all = append(all, fmt.Sprintf("The value of %s at %s: it was not looked up yet, and is shown as %q.", question, providerTitle(s.input.Provider), standin.Placeholder(question)))
	}
	if s.input.Provider != stacks.ProviderLocal {
		all = append(all, fmt.Sprintf("Errors that only %s can find: quotas, permissions, names that are taken.", providerTitle(s.input.Provider)))
	}
	return all
}

// placeholders returns the texts that replace unknown values.
func (s *offlineStack) placeholders() []string {
	var all []string
	for _, question := range s.served.Unknown() {
		all = append(all, standin.Placeholder(question))
	}
	return all
}

func inputOf(spec *stacks.Spec) planview.Input {
	return planview.Input{Stack: spec.Stack, Provider: spec.Provider, Replicas: spec.Redis.Replicas, Displaced: spec.Displaced()}
}

// baseSpec loads the spec of the stack from another folder. It returns nil if no folder is given or the stack does not
// exist there.
func baseSpec(dir, stack string) (*stacks.Spec, error) {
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
	var missing *stacks.NotFoundError
	if errors.As(err, &missing) {
		return nil, nil
	}
	return spec, err
}
