// Package cluster puts a devctl cluster into your own Pulumi program. See docs/guides/pulumi.md.
package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/program"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/internal/ops/provision"
	"devctl/internal/ops/secrets"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// Args are the settings that a spec does not have. All are optional.
type Args struct {
	// Replace names a main or data node, such as main-2, whose machine this update may replace. The others keep theirs,
	// so that etcd and the databases never lose two members at once.
	Replace string
}

// New creates the cluster that `devctl up` creates for the program's stack, and exports its outputs. It reads the spec
// in Pulumi.<stack>.yaml, its Compose files, and the stack's state. `devctl deploy` then starts the services.
//
// All resources inherit the parent, providers and transformations in opts. Those with data are protected, unless opts
// has pulumi.Protect(false).
func New(ctx *pulumi.Context, name string, args Args, opts ...pulumi.ResourceOption) (*stacks.Cluster, error) {
	project, spec, bin, err := loadSpec(ctx)
	if err != nil {
		return nil, err
	}
	set, err := host.LoadForPulumi(bin, spec)
	if err != nil {
		return nil, err
	}
	spec.Build = provision.BuildOf(set)

	saved, err := stacks.ReadSaved(ctx)
	if err != nil {
		return nil, err
	}
	if err := stackstate.CompleteFrom(lists.Map(saved.Resources, resourceOf), spec, []string{args.Replace}); err != nil {
		return nil, err
	}
	if err := check(ctx, project, spec, saved, args); err != nil {
		return nil, err
	}

	cloud := program.Cloud(spec, set, host.NodeDir(bin, spec), func(node string) bool { return node != args.Replace })
	cluster := stacks.ClusterArgs{Spec: spec, Cloud: cloud, EtcdImage: set.Etcd(), Provisioned: spec.Provisioned(set.Deployed())}
	return stacks.NewCluster(ctx, name, cluster,
		pulumi.Composite(opts...), unprotect(args.Replace), pulumi.Aliases([]pulumi.Alias{recovered}))
}

// recovered finds the cluster that `devctl recover` has created, even if the program gives it a parent.
var recovered = pulumi.Alias{Name: pulumi.String(stacks.ClusterName), NoParent: pulumi.Bool(true)}

// loadSpec returns the program's project, the spec of its stack, and the folder with devctl's programs.
func loadSpec(ctx *pulumi.Context) (project *stacks.Project, spec *stacks.Spec, bin string, err error) {
	project, err = stacks.FindProject(cmp.Or(ctx.RootDirectory(), "."))
	if err != nil {
		return nil, nil, "", err
	}
	if err := project.CheckVersion(); err != nil {
		return nil, nil, "", err
	}
	bin = cmp.Or(os.Getenv("DEVCTL_BIN_DIR"), project.PluginDir)
	if project.Root == "" || bin == "" {
		return nil, nil, "", errors.New("find devctl's project: it needs a spec in the stack's file, " +
			"and devctl under plugins.providers in Pulumi.yaml; see `devctl docs pulumi`")
	}

	spec, err = project.Load(ctx.Stack())
	if err != nil {
		return nil, nil, "", err
	}
	if !spec.Facts().Rented {
		return nil, nil, "", fmt.Errorf("only devctl can run stack %q, because it is not on a cloud: use `devctl -s %[1]s up`",
			spec.Stack)
	}
	return project, spec, bin, nil
}

func resourceOf(r stacks.SavedResource) driver.Resource {
	return driver.Resource{Type: r.Type, Name: r.Name, Properties: r.Outputs}
}

// check refuses what `devctl up` would refuse before it asks the cloud.
func check(ctx *pulumi.Context, project *stacks.Project, spec *stacks.Spec, saved stacks.Saved, args Args) error {
	if args.Replace != "" && !slices.Contains(spec.SlotNames(), args.Replace) {
		return fmt.Errorf("cannot replace %q: the main and data nodes are %v", args.Replace, spec.SlotNames())
	}

	project.OwnProgram = true // wherever its sources are
	change := provision.Change{
		Way:     provision.WayProgram,
		Project: project,
		Spec:    spec,
		Allow:   provision.Allowances{Examples: ctx.DryRun()}, // a preview of an example is useful
		Command: func(args string) string { return "devctl -s " + spec.Stack + " " + args },
		Ready:   func(context.Context) error { return checkSecrets(ctx, spec, saved) },
		State:   func(context.Context) (provision.Saved, error) { return provision.SavedIn(saved.Outputs), nil },
	}

	err := change.Check(ctx.Context())
	if next, found := errors.AsType[*ops.NextError](err); found { // Pulumi only prints the message
		return fmt.Errorf("%w\nnext: %s", err, next.Text(change.Command))
	}
	return err
}

// checkSecrets refuses to go on without a secret that only the user can give. Its resource would get a random value.
func checkSecrets(ctx *pulumi.Context, spec *stacks.Spec, saved stacks.Saved) error {
	var lines []string
	for _, secret := range spec.Secrets() {
		_, configured := ctx.GetConfig(secret.Config)
		stored := slices.ContainsFunc(saved.Resources, func(r stacks.SavedResource) bool {
			return r.Type == secrets.PasswordType && r.Name == secret.Key
		})
		if !secret.InDeployment() || secret.Generated || secret.Optional || configured || stored {
			continue
		}
		lines = append(lines, fmt.Sprintf("  pulumi config set -s %s --secret %s\n    %s", spec.Stack, secret.Config, secret.Doc))
	}

	if len(lines) == 0 {
		return nil
	}
	return fmt.Errorf("stack %q lacks secrets that devctl cannot generate, nothing was changed; set them with:\n%s",
		spec.Stack, strings.Join(lines, "\n"))
}

// unprotect lets Pulumi replace the machine of a node. Its disk has another name, and stays protected.
func unprotect(node string) pulumi.ResourceOption {
	transform := func(r *pulumi.ResourceTransformationArgs) *pulumi.ResourceTransformationResult {
		if r.Name != node {
			return nil
		}
		opts := append(slices.Clone(r.Opts), pulumi.Protect(false))
		return &pulumi.ResourceTransformationResult{Props: r.Props, Opts: opts}
	}
	return pulumi.Transformations([]pulumi.ResourceTransformation{transform})
}
