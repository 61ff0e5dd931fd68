package apply

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops/deploy"
)

// AddVerbose adds --verbose to a command that deploys.
func AddVerbose(cmd *cobra.Command, verbose *bool) {
	cmd.Flags().BoolVarP(verbose, "verbose", "v", false, "also show the units and files of services, and each event")
}

// AddServiceFlags adds the flags that choose the images of services, and --take-over.
func AddServiceFlags(sess *session.Session, cmd *cobra.Command, opts *deploy.Options) {
	cmd.Flags().BoolVar(&opts.Pull, "pull", false, "use the newest images and base images for your services")
	addImagesFrom(sess, cmd, opts)
	cmd.Flags().BoolVar(&opts.TakeOver, "take-over", false,
		"replace the services that another project or repository has deployed")
}

// AddAllowFlags adds the flags that let a deployment pass its guards.
func AddAllowFlags(cmd *cobra.Command, opts *deploy.Options) {
	AddAllowDataLoss(cmd, &opts.AllowDataLoss)
	cmd.Flags().BoolVar(&opts.AllowOlder, "allow-older", false, "allow undoing a deployed commit or secret")
	session.BindToEnvironment(cmd.Flags().Lookup("allow-older"))
}

// AddPreviewFormat adds --output to a command that prints a plan.
func AddPreviewFormat(cmd *cobra.Command, format *PreviewFormat) {
	cmd.Flags().VarP(format, "output", "o", strings.Join(previewFormats, "|"))
	cmdutil.MustRegister(cmd, "output", cobra.FixedCompletions(previewFormats, cobra.ShellCompDirectiveNoFileComp))
}

// PreviewFormat is the output format of a preview: one of previewFormats. It is a pflag.Value.
type PreviewFormat string

// String returns the format's name.
func (f *PreviewFormat) String() string { return string(*f) }

// Type returns the type name that help texts show.
func (f *PreviewFormat) Type() string { return "format" }

// Set sets the format. The default is also called "table", as in other commands.
func (f *PreviewFormat) Set(name string) error {
	if name == string(output.Table) {
		name = string(PreviewText)
	}
	if !slices.Contains(previewFormats, name) {
		return fmt.Errorf("use %s", strings.Join(previewFormats, ", "))
	}
	*f = PreviewFormat(name)
	return nil
}

const (
	PreviewText     PreviewFormat = "text"
	previewMarkdown PreviewFormat = "markdown"
)

var previewFormats = []string{string(PreviewText), "json", "yaml", string(previewMarkdown)}
