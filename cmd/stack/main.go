// Command stack runs a stack's program as a normal Pulumi project, whose Pulumi.yaml names it as main. Use it if you
// prefer `pulumi preview` to `devctl preview` for cloud stacks, see docs/guides/pulumi.md. devctl does not need it, because it
// runs the same program in its own process.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/internal/clouds/program"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

func main() {
	pulumi.Run(func(ctx *pulumi.Context) error { return run(ctx, ".", os.Getenv("DEVCTL_BIN_DIR")) })
}

// run registers the stack that is selected in Pulumi. dir is in the stack's project. bin contains the programs for
// machines. "" means the output folder of `make build`.
func run(ctx *pulumi.Context, dir, bin string) error {
	project, err := stacks.FindProject(dir)
	if err != nil {
		return err
	}
	spec, err := project.Load(ctx.Stack())
	if err != nil {
		return err
	}
	if spec.Provider == stacks.ProviderLocal {
		return fmt.Errorf("only devctl can manage the local stack %q: use `devctl -s %[1]s preview` and `devctl -s %[1]s up`", spec.Stack)
	}
	if len(spec.Servers) > 0 {
		return fmt.Errorf("only devctl can check and change your own servers: use `devctl -s %s up`", spec.Stack)
	}
	if err := spec.FindEtcdDisk(ctx); err != nil {
		return err
	}
	// Pulumi has no key for the secret variables. It deploys no services, so those of the shell are enough.
	spec.SecretVariables = func() (map[string]string, error) { return nil, nil }
	if err := compose.Publish(spec, os.Environ()); err != nil {
		return err
	}
	if bin == "" {
		bin = filepath.Join(project.Root, "bin")
	}
	bin = host.NodeDir(bin, spec)
	if err := host.CheckProcessor(bin, spec); err != nil {
		return fmt.Errorf("%w; run `make build`", err)
	}
	set, err := spec.LoadImages(os.DirFS(bin))
	if err != nil {
		return fmt.Errorf("load programs from %s: %w; run `make build`", bin, err)
	}
	return stacks.Program(spec, program.Cloud(spec, set, bin, nil), set.Etcd(), nil)(ctx)
}
