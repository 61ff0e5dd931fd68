package configcmd

import (
	"context"
	"errors"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

func checkServices(d *session.Session, spec *stacks.Spec) error {
	services, err := loadServices(d, spec)
	if err != nil {
		return err
	}
	return d.CheckSize(spec, services)
}

// loadServices checks the Compose files. It only warns of missing secrets, which no pull request has.
func loadServices(d *session.Session, spec *stacks.Spec) ([]compose.Service, error) {
	vault := &compose.Vault{Partial: true}
	services, err := d.Services().Load(spec, vault)
	if len(vault.Missing) > 0 {
		d.Warn([]stacks.Problem{{File: spec.ComposeFiles()[0], Message: "this machine cannot deploy it without " +
			strings.Join(vault.Missing, ", ") + ": " + d.Command("secrets list") + " lists the stack's secrets"}})
	}
	return services, err
}

// checkRefusals returns why the controllers or the cloud would refuse a spec whose keys are all valid.
func checkRefusals(ctx context.Context, d *session.Session, spec *stacks.Spec) error {
	set, err := d.Images()
	if err != nil {
		d.Say("This does not check whether the nodes can run the spec: %s.", err)
		return nil
	}
	spec = compose.WithServices(*spec, d.Environ())
	found := d.Services().RedeployOffline(ctx, spec, nil, set.Deployed(), set.Deployed())
	all := lists.Map(found.Obstacles, errors.New)
	if d.Driver(spec.Provider).Account != nil {
		all = append(all, spec.CheckNetwork(d.CloudOf(spec, set, nil)))
	}
	if err := errors.Join(all...); err != nil {
		return ops.WithNext(&ops.InputError{Err: err}, "change the spec, and run %s again", "config check")
	}
	return nil
}
