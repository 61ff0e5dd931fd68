package stackcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/drafts"
	"devctl/internal/ops/outdated"
	"devctl/internal/ops/specedit"
	"devctl/stacks"
)

type stackInitOptions struct {
	format    output.Format
	from      string
	size      string
	example   bool
	variables string
}

func newStackInitCommand(sess *session.Session) *cobra.Command {
	var opts stackInitOptions
	cmd := &cobra.Command{
		Use:   "init NAME --from " + strings.Join(stacks.Providers(), "|") + "|STACK",
		Short: "Create the spec of a new stack",
		Long: `Writes stacks/Pulumi.NAME.yaml, with a network that no other stack of the project uses. It never overwrites a
file. Outside a project, it also creates one: a Pulumi.yaml next to the stacks directory.

If the project has a Compose file, the spec gets what its services need: disks, HTTPS and backups. Their hosts move
into the stack's domain, in compose.NAME.yaml. For servers and clouds, it asks for the values that no flag gives.
Without a terminal, it lists the values that you must fill in.

It copies the plain variables that the services get from .env into .env.NAME. It asks for each secret, which it can
generate, and for values that look like development, such as DEBUG=1. If no service has a host, it offers the domain
to a web port. It offers to replace a database's service with a managed one, as --managed does.

--variables takes the values from a .env file or the output of "heroku config -s" instead, and sorts them into plain
and secret ones. The stack leaves out those that only .env has.

--size small is one main node, one worker and, for data, one data node. A lost machine means some downtime, but
keeps its data. This is the default for an app without a Redis Cluster. --size ha keeps serving without any one machine,
if its volumes are replicated.

--from servers uses your own Debian servers. Give --server once, or three times for failover. It asks for a bucket
for backups, and where alarms go. After --backups and --alarms, it lists the keys and URLs to set as secrets.

Without a Compose file and --size, it writes the provider's example. --from STACK copies
the spec and the plain variables of another stack, but not its secrets or its override file.`,
		Example: `  devctl stack init alpha --from local && devctl up -s alpha
  devctl stack init prod --from servers --server root@203.0.113.1 --domain shop.example.com
  devctl stack init prod --from servers --server my-alias --backups https://s3.example.com/shop --alarms chat,ping
  devctl stack init prod --from servers --server my-alias --managed db,cache --variables ~/heroku.env
  devctl stack init staging --from aws
  devctl stack init prod --from staging --size ha --domain shop.example.com
  devctl stack init prod --from aws -o json | jq -r '.edit[].key'`,
		Annotations:       cmdutil.Needs(cmdutil.NoStack),
		Args:              cmdutil.Exactly("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.from == "" {
				return cmdutil.Usagef(cmd, "--from is missing: use %s", strings.Join(stacks.Providers(), ", "))
			}
			return runStackInit(cmd, sess, args[0], opts)
		},
	}
	cmd.Flags().StringVar(&opts.from, "from", "", "stack to copy, or provider: "+strings.Join(stacks.Providers(), ", "))
	cmd.Flags().BoolVar(&opts.example, "example", false, "write the provider's example, without your services")
	cmd.Flags().StringVar(&opts.size, "size", "", "number of machines: small, ha")
	cmd.Flags().StringVar(&opts.variables, "variables", "", "`FILE` with the variables that the app has in production today")
	cmd.MarkFlagsMutuallyExclusive("size", "example")
	sizes := []string{string(drafts.PresetSmall), string(drafts.PresetHA)}
	cmdutil.MustRegister(cmd, "size", cobra.FixedCompletions(sizes, cobra.ShellCompDirectiveNoFileComp))
	for _, q := range questions {
		cmd.Flags().StringArray(q.flag, nil, q.usage)
	}
	cmdutil.MustRegister(cmd, "from", cobra.FixedCompletions(stacks.Providers(), cobra.ShellCompDirectiveNoFileComp))
	cmdutil.AddFormat(cmd, &opts.format)
	return cmd
}

func runStackInit(cmd *cobra.Command, sess *session.Session, name string, opts stackInitOptions) error {
	project, err := stacks.FindProject(sess.Global.Dir)
	if err != nil {
		return err
	}
	request := drafts.Request{Dir: sess.Global.Dir, Stack: name, From: opts.from, Taken: ownNetworks()}
	request.Preset = drafts.Preset(opts.size)
	var answered bool
	if request.Answers, answered, err = answersOf(cmd); err != nil {
		return cmdutil.Usagef(cmd, "%w", err)
	}
	copies := !slices.Contains(stacks.Providers(), opts.from)
	if copies || !opts.example {
		if request.App, err = drafts.FindApp(project, sess.Global.Dir, opts.from); err != nil {
			return err
		}
	}
	hasApp := len(request.App.Parts) > 0
	// Without an app, a new project gets the built-in stack, which must keep its state.
	if project.Root == "" && (hasApp || !sess.Exists(session.DefaultStack)) {
		if err := drafts.NameProject(project, sess.Global.Dir); err != nil {
			return err
		}
	}
	if hasApp || copies || answered || opts.size+opts.variables != "" {
		return derive(cmd, sess, project, request, opts)
	}
	created, err := drafts.FromExample(project, sess.Global.Dir, name, opts.from)
	if err != nil {
		return notCreated(cmd, name, err)
	}
	chooseCoreOS(cmd.Context(), sess, name)
	return sess.Write(opts.format, created, createdLines(sess, created)...)
}

// chooseCoreOS gives a new spec the newest release of Fedora CoreOS. A later change would replace all machines.
func chooseCoreOS(ctx context.Context, sess *session.Session, stack string) {
	if err := writeNewestCoreOS(ctx, sess, stack); err != nil {
		on := *sess
		on.Global.Stack = stack
		sess.Warnf("the spec may have an old release of Fedora CoreOS: %s. Run `%s` before you create the machines.",
			err, on.Command("outdated --update"))
	}
}

// writeNewestCoreOS reads the project again, because it may be a new one.
func writeNewestCoreOS(ctx context.Context, sess *session.Session, stack string) error {
	project, err := stacks.FindProject(sess.Global.Dir)
	if err != nil {
		return err
	}
	spec, err := project.Load(stack)
	if err != nil {
		return err
	}

	release, err := outdated.NewerCoreOS(ctx, spec, sess.Newest, sess.Warnf)
	if err != nil {
		return err
	}
	_, err = specedit.Update(project, spec, nil, release)
	return err
}

// notCreated explains why the spec of a new stack was not written.
func notCreated(cmd *cobra.Command, name string, err error) error {
	switch file, ofFile := errors.AsType[*fs.PathError](err); {
	case ofFile && errors.Is(err, fs.ErrExist):
		return ops.WithNext(fmt.Errorf("%s already exists, nothing was written", file.Path), "choose another name, or edit that file")
	case ofFile:
		return fmt.Errorf("write the spec of stack %q: %w", name, err)
	default:
		return &cmdutil.UsageError{Command: cmd.CommandPath(), Err: err}
	}
}

// createdLines describes a new spec and the next steps.
func createdLines(sess *session.Session, c *drafts.Created) []string {
	s := sess.OutStyle()
	lines := []string{fmt.Sprintf("Wrote %s from the example for %s: network %s, domain %s.", s.Bold(c.File), c.From, c.CIDR, c.Domain)}
	if c.Project != "" {
		lines = append(lines, "Wrote "+c.Project+", which makes this folder a project. The project also has the stack local.")
	}
	return append(lines, nextSteps(sess, c, c.From, nil, variableSteps{})...)
}

// nextSteps returns what a new stack lacks, and the commands that create it.
func nextSteps(sess *session.Session, c *drafts.Created, provider string, unset []stacks.Secret,
	steps variableSteps) (lines []string) {
	s := sess.OutStyle()
	list := func(title string, optional bool) {
		edits := lists.Filter(c.Edit, func(e drafts.EditedNext) bool { return e.Optional == optional })
		if len(edits) == 0 {
			return
		}
		lines = append(lines, "", title)
		g := output.NewGrid()
		for _, edit := range edits {
			sentence, _, _ := strings.Cut(edit.Doc, ". ")
			g.Row(fmt.Sprintf("  %s:%d", c.File, edit.Line), edit.Key, s.Faint("# "+strings.TrimSuffix(sentence, ".")))
		}
		lines = append(lines, g.Lines()...)
	}
	list("Fill in these values:", false)
	lines = append(lines, steps.fillInLines(s)...)
	list("Optional, but recommended:", true)
	lines = append(lines, "", "Then:")
	then := output.NewGrid()
	on := *sess
	on.Global.Stack = c.Stack
	if sess.Driver(provider).Account != nil {
		then.Row("  "+on.Command("cloud setup"), s.Faint("# create the buckets"))
	}
	for _, name := range steps.secrets {
		then.Row("  "+on.Command("secrets set "+name), s.Faint("# your services need it"))
	}
	if sess.Driver(provider).Account == nil { // a cloud has `secrets list` below
		for _, secret := range unset {
			then.Row("  "+on.Command("secrets set "+secret.Key), s.Faint("# the spec needs it"))
		}
	}
	for _, file := range steps.ignored {
		then.Row("  git add -f "+file, s.Faint("# Git ignores it, but colleagues and CI need it"))
	}
	then.Row("  "+on.Command("config check"), s.Faint("# check the spec"))
	if sess.Driver(provider).Account != nil {
		then.Row("  "+on.Command("secrets list"), s.Faint("# show missing credentials"))
	}
	then.Row("  "+on.Command("preview"), s.Faint("# show what up creates"))
	then.Row("  "+on.Command("up"), s.Faint("# create the stack"))
	return append(lines, then.Lines()...)
}
