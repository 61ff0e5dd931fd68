package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/pulumi/pulumi/sdk/v3/go/auto"
	"github.com/pulumi/pulumi/sdk/v3/go/common/tokens"
	"github.com/pulumi/pulumi/sdk/v3/go/common/workspace"

	"devctl/images"
	"devctl/internal/clouds/program"
	"devctl/internal/clouds/provider"
	"devctl/internal/engine/fakeprovider"
	"devctl/stacks"
)

// bareEngine is the argument that makes this program the bare engine: Pulumi's Automation API without devctl.
const bareEngine = "bare-engine"

// barePreview runs this program again, as the bare engine.
func (b *bench) barePreview(stack string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	bin, err := filepath.Abs("bin")
	if err != nil {
		return err
	}
	_, err = b.command(self, bareEngine, bin, stack)
	return err
}

// runBareEngine previews a new cloud stack of the project in this folder with stand-ins, like any program that embeds Pulumi.
func runBareEngine(ctx context.Context, bin, stack string) (err error) {
	project, err := stacks.FindProject(".")
	if err != nil {
		return err
	}
	spec, err := project.Load(stack)
	if err != nil {
		return err
	}
	set, err := images.Load(os.DirFS(bin), nil)
	if err != nil {
		return err
	}
	home, err := os.MkdirTemp("", "devctl-bench-engine-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(home)) }()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	env := map[string]string{
		"PULUMI_SKIP_UPDATE_CHECK":                    "true",
		"PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION": "true",
		"PULUMI_AUTOMATION_API_SKIP_VERSION_CHECK":    "true",
		"PULUMI_FALLBACK_TO_STATE_SECRETS_MANAGER":    "true",
		"PULUMI_CONFIG_PASSPHRASE":                    "bench",
	}
	if env["PULUMI_DEBUG_PROVIDERS"], err = servePaper(ctx, set); err != nil {
		return err
	}
	// The Automation API looks for the CLI in a folder named bin.
	pulumi, err := auto.NewPulumiCommand(&auto.PulumiCommandOptions{Root: filepath.Dir(bin)})
	if err != nil {
		return err
	}
	s, err := auto.UpsertStackInlineSource(ctx, stack, project.Name, stacks.Program(spec, program.Cloud(spec, set, bin, nil), set.Etcd(), nil),
		auto.Pulumi(pulumi), auto.WorkDir(home), auto.PulumiHome(home), auto.SecretsProvider("passphrase"), auto.EnvVars(env),
		auto.Project(workspace.Project{
			Name: tokens.PackageName(project.Name), Runtime: workspace.NewProjectRuntimeInfo("go", nil), Backend: &workspace.ProjectBackend{URL: "file://" + home},
		}))
	if err != nil {
		return err
	}
	_, err = s.Preview(ctx)
	return err
}

// servePaper serves the stand-ins for AWS and Docker. It returns their ports in the format of PULUMI_DEBUG_PROVIDERS.
func servePaper(ctx context.Context, set *images.Set) (string, error) {
	served, err := fakeprovider.Serve(ctx, fakeprovider.Options{Packages: []string{"aws"}})
	if err != nil {
		return "", err
	}
	port, _, err := provider.Serve(ctx, provider.Options{Cloud: provider.Paper{}, Images: set, Bundles: provider.Paper{}})
	return fmt.Sprintf("%s:%d,aws:%d", provider.Name, port, served.Ports["aws"]), err
}
