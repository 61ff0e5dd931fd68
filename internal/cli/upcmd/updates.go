package upcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"devctl/images"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/image/pins"
	"devctl/internal/ops"
	"devctl/internal/ops/outdated"
	"devctl/internal/ops/specedit"
	"devctl/stacks"
)

type outdatedOptions struct {
	format           output.Format
	update           bool
	detailedExitCode bool
}

// outdatedView is the output of `devctl outdated`.
type outdatedView struct {
	Stack    string           `json:"stack"`
	Outdated []images.Package `json:"outdated"`
	Changed  []string         `json:"changed"`            // files that --update wrote
	Images   []pins.Newer     `json:"images,omitempty"`   // of the stack's own services
	Unknowns []string         `json:"unknowns,omitempty"` // why images were not checked
	Caution  string           `json:"caution,omitempty"`
}

func NewOutdatedCommand(sess *session.Session) *cobra.Command {
	var opts outdatedOptions
	cmd := &cobra.Command{
		Use:   "outdated",
		Short: "Check for updates of Debian packages, Fedora CoreOS and your images",
		Long: `Asks Debian and Fedora for newer versions of what the stack's machines run: the Debian packages in devctl's images, and
the release of Fedora CoreOS on clouds. The "up" of a running stack does not look for them, so it stays fast.

With --update, it writes the newest versions into files next to the spec. "preview" then shows them, and "up" installs
them. Commit these files, so that other machines and CI use the same images. --update needs Docker.

It also lists the images and base images of your services whose tags have moved in their registries. This needs
access to the running stack. "deploy --pull" installs them.`,
		Example: `  devctl outdated
  devctl outdated --update && devctl up
  devctl outdated --detailed-exitcode        # in CI, every night: 2 means that there are newer versions
  devctl outdated -o json | jq -r '.outdated[].package'`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runOutdated(cmd.Context(), sess, opts) },
	}
	cmdutil.AddFormat(cmd, &opts.format)
	cmd.Flags().BoolVar(&opts.update, "update", false, "use the newest versions from the next up on")
	cmd.Flags().BoolVar(&opts.detailedExitCode, "detailed-exitcode", false, "exit with 2 if there are newer versions")
	return cmd
}

func runOutdated(ctx context.Context, sess *session.Session, opts outdatedOptions) error {
	project, spec, err := sess.Project()
	if err != nil {
		return err
	}
	if opts.update && project.Root == "" {
		return ops.WithNext(errors.New("the versions belong next to the spec, and this folder is not a project"),
			"%s creates one for the same stack", "stack init "+spec.Stack+" --from "+spec.Provider)
	}
	imageSet, err := sess.Images()
	if err != nil {
		return err
	}

	show := sess.Display()
	defer show.Close()
	show.Start("Looking for newer versions of what stack " + spec.Stack + " runs")
	show.Wait("Debian")
	found, err := outdated.Updates{Spec: spec, Images: imageSet, Store: sess.ImageStore, Newest: sess.Newest, Say: sess.Say}.Find(ctx, opts.update)
	if err != nil {
		return err
	}

	report := outdatedView{Stack: spec.Stack, Outdated: append([]images.Package{}, found.Outdated...), Changed: []string{}}
	if major := found.NewMajorRelease(); major != "" {
		report.Caution = "Fedora CoreOS " + major + " is a new major release, which can change how containers run. " +
			"Try it on staging first."
	}

	if len(spec.Services) > 0 {
		show.Wait("the registries")
		if report.Images, report.Unknowns, err = newerImages(ctx, sess, spec); err != nil {
			report.Unknowns = []string{fmt.Sprintf("The images of your services were not checked: %s.", err)}
		}
	}
	show.Close()
	if err := ctx.Err(); err != nil {
		return err
	}

	if opts.update {
		changed, err := specedit.Update(project, spec, found.Packages, found.CoreOS)
		if err != nil {
			return err
		}
		report.Changed = append(report.Changed, changed...)
	}

	if err := output.Write(sess.Streams.Out, opts.format, report, report.writeTables); err != nil {
		return err
	}

	switch {
	case len(report.Changed) > 0:
		sess.Say("Wrote %s. %s shows what changes, and %s installs it.", strings.Join(report.Changed, " and "), sess.Command("preview"), sess.Command("up"))
	case len(report.Outdated) > 0:
		sess.Say("%s uses them from the next up on.", sess.Command("outdated --update"))
	case len(report.Images) == 0:
		sess.Say("There are no newer versions than in the images for stack %s.", spec.Stack)
	}
	if len(report.Images) > 0 {
		sess.Say("%s gives your services the newer images.", sess.Command("deploy --pull"))
	}
	for _, unknown := range report.Unknowns {
		sess.Warnf("%s", unknown)
	}

	if opts.detailedExitCode && len(report.Outdated)+len(report.Images) > 0 {
		return &cmdutil.ExitError{Code: cmdutil.ExitChanges}
	}
	return nil
}

func newerImages(ctx context.Context, sess *session.Session, spec *stacks.Spec) (newer []pins.Newer, unknowns []string, _ error) {
	controllers, _, err := sess.Controllers(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer controllers.Close()
	return outdated.ServiceImages(ctx, sess.Services(), spec, controllers)
}

func (v outdatedView) writeTables(w io.Writer) error {
	if v.Caution != "" { // not a warning, because the nightly pull request only has this output
		fmt.Fprintf(w, "%s\n\n", v.Caution)
	}
	if len(v.Outdated) > 0 {
		g := output.NewGrid("IMAGE", "PACKAGE", "VERSION", "NEWEST")
		for _, p := range v.Outdated {
			g.Row(p.Image, p.Name, p.Old, p.New)
		}
		if err := g.Write(w); err != nil || len(v.Images) == 0 {
			return err
		}
		fmt.Fprintln(w)
	}
	if len(v.Images) == 0 {
		return nil
	}
	short := func(digest string) string {
		return fmt.Sprintf("%.12s", strings.TrimPrefix(cmp.Or(digest, "unknown"), "sha256:"))
	}
	g := output.NewGrid("SERVICE", "IMAGE", "DIGEST", "NEWEST")
	for _, n := range v.Images {
		g.Row(n.Service, n.Image, short(n.Old), short(n.New))
	}
	return g.Write(w)
}
