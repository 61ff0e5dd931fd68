package stackstate

import (
	"cmp"
	"context"
	"fmt"

	"devctl/api/facts"
	"devctl/internal/clouds"
	"devctl/internal/ops"
	"devctl/stacks"
)

// CheckAccount refuses credentials of another account than the stack's. With those, the engine would find none of its
// resources, forget them, and create a second stack. spec may be nil.
func CheckAccount(ctx context.Context, stack string, spec *stacks.Spec, state State, getenv func(string) string) error {
	if !state.Exists() || spec != nil && clouds.Driver(spec.Provider).CheckAccount == nil {
		return nil
	}
	saved, err := ReadCloud(ctx, state)
	if err != nil {
		return err
	}
	var region string
	if spec != nil {
		region, _ = spec.Bucket()
	}

	for _, name := range facts.Names() {
		cloud := clouds.Driver(name)
		if cloud.CheckAccount == nil || !saved.Uses(name) || spec != nil && spec.Provider != name { // an own program may use both
			continue
		}
		token := cmp.Or(saved.Token(name), getenv(cloud.Token.Env))
		if err := cloud.CheckAccount(ctx, region, token, saved.Resources); err != nil {
			return ops.WithNext(fmt.Errorf("check the account of stack %q, nothing was changed: %w", stack, err),
				"run the command again with the credentials of that account")
		}
	}
	return nil
}
