package configcmd

import (
	"context"
	"errors"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/cli/session"
	"devctl/internal/image/pins"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

func checkServices(sess *session.Session, spec *stacks.Spec) error {
	services, err := loadServices(sess, spec)
	if err != nil {
		return err
	}
	return sess.CheckSize(spec, services)
}

// loadServices checks the Compose files. It only warns of missing secrets, which no pull request has.
func loadServices(sess *session.Session, spec *stacks.Spec) ([]compose.Service, error) {
	vault := &compose.Vault{Partial: true}
	services, err := sess.Services().Load(spec, vault)
	if len(vault.Missing) > 0 {
		sess.Warn([]stacks.Problem{{File: spec.ComposeFiles()[0], Message: "this machine cannot deploy it without " +
			strings.Join(vault.Missing, ", ") + ": " + sess.Command("secrets list") + " lists the stack's secrets"}})
	}
	if err != nil {
		return services, err
	}

	for _, s := range services {
		if err := pins.CheckFetched(s.Name, spec.NodeArchitecture(), s.Source.Build, s.Parts); err != nil {
			return services, &ops.InputError{Err: err}
		}
	}
	return services, nil
}

// checkRefusals returns why the controllers or the cloud would refuse a spec whose keys are all valid.
func checkRefusals(ctx context.Context, sess *session.Session, spec *stacks.Spec) error {
	set, err := sess.Images()
	if err != nil {
		sess.Say("This does not check whether the nodes can run the spec: %s.", err)
		return nil
	}
	spec = compose.WithServices(*spec, sess.Environ())
	found := sess.Services().RedeployOffline(ctx, spec, nil, set.Deployed(), set.Deployed())
	all := lists.Map(found.Obstacles, errors.New)
	if sess.Driver(spec.Provider).Account != nil {
		all = append(all, spec.CheckNetwork(sess.CloudOf(spec, set, nil)))
	}
	if err := errors.Join(all...); err != nil {
		return ops.WithNext(&ops.InputError{Err: err}, "change the spec, and run %s again", "config check")
	}
	return nil
}
