package session

import (
	"context"
	"fmt"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/driver"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/host"
	"devctl/internal/ops/secrets"
	"devctl/stacks"
)

// Doctor returns what checks the selected stack.
func (d *Session) Doctor() host.Doctor {
	spec, mistakes := d.CheckedSpec()
	if mistakes == nil {
		mistakes = d.CheckFeasible(spec)
	}
	var nodes *driver.Host
	if spec != nil {
		nodes = d.Driver(spec.Provider).Host
	}

	return host.Doctor{
		Stack:       d.Global.Stack,
		Project:     d.Global.Dir,
		Spec:        spec,
		Mistakes:    mistakes,
		Getenv:      d.Getenv,
		Environ:     d.Environ,
		Command:     d.Command,
		Credentials: d.Credentials,
		Host:        nodes,
		Leftovers:   d.Host.Leftovers,
		List:        d.List,
		Exists:      d.Exists,
		Secrets:     func(ctx context.Context, spec *stacks.Spec) error { return MissingSecrets(ctx, d, spec) },
		Newest:      func(ctx context.Context) error { return d.CheckNewest(ctx, d.Global.Stack) },
		Programs: func() error {
			_, err := d.Images()
			return err
		},
		Services: d.CheckServices,
		Images:   d.ImageStore,
	}
}

// CheckServices checks the Compose files of a spec, and the size of a new stack.
func (d *Session) CheckServices(spec *stacks.Spec) error {
	services, err := d.Services().Load(spec, &compose.Vault{})
	if err != nil {
		return err
	}
	return d.CheckSize(spec, services)
}

// CheckSize refuses a new stack that is too large. The preview of an existing one compares it with what runs.
func (d *Session) CheckSize(spec *stacks.Spec, services []compose.Service) error {
	if err := deploy.CheckNewSize(spec, services); err != nil && !d.Exists(spec.Stack) {
		return err
	}
	return nil
}

// Preflight returns the spec of a stack that this machine is ready to change.
func Preflight(ctx context.Context, d *Session) (*stacks.Spec, error) {
	doctor := d.Doctor()
	if err := d.CheckHasState(ctx, d.Global.Stack); err != nil { // first, because such a machine also lacks the secrets
		return doctor.Spec, err
	}
	return doctor.Spec, doctor.Preflight(ctx)
}

// Begin is Preflight, and then locks the stack for a command until release is called.
func (d *Session) Begin(ctx context.Context, command string) (spec *stacks.Spec, release func(), err error) {
	if spec, err = Preflight(ctx, d); err != nil {
		return nil, nil, err
	}
	release, err = d.Hold(spec.Stack, command)
	return spec, release, err
}

// SecretsOf returns the secrets of a stack.
func (d *Session) SecretsOf(spec *stacks.Spec) secrets.Secrets {
	return secrets.Secrets{Spec: spec, Getenv: d.Getenv, State: func(ctx context.Context) (secrets.Store, error) { return d.State(ctx, spec.Stack, false) }}
}

// MissingSecrets returns an error that names each secret that is missing but required for changes.
func MissingSecrets(ctx context.Context, d *Session, spec *stacks.Spec) error {
	missing, err := d.SecretsOf(spec).Missing(ctx)
	if err != nil || len(missing) == 0 {
		return err
	}
	lines := lists.Map(missing, func(v secrets.Secret) string { return fmt.Sprintf("\n%s: %s", v.Key, v.Doc) })
	return fmt.Errorf("%s missing; set each with `%s`, or all with `%s`:%s", ops.Count(len(lines), "secret is", "secrets are"),
		d.Command("secrets set KEY"), d.Command("secrets import FILE"), strings.Join(lines, ""))
}
