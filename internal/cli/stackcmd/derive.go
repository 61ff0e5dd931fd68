package stackcmd

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/drafts"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// derive writes a stack for the project's app, or a copy of another stack.
func derive(cmd *cobra.Command, sess *session.Session, project *stacks.Project, r drafts.Request, opts stackInitOptions) error {
	survey := func() error { return compose.Survey(&r.App, r.Stack, sess.Environ()) }
	if err := ops.Abandonable(sess.Interrupted, survey); err != nil {
		return err
	}
	draft, err := drafts.New(project, r)
	if err != nil {
		return notCreated(cmd, r.Stack, err)
	}
	// The first draft has checked the targets for ssh.
	architecture, err := findArchitecture(cmd.Context(), sess, r.Answers.Servers)
	if err != nil {
		return fmt.Errorf("nothing was written: %w", err)
	}
	if architecture != "" {
		r.Answers.Architecture = architecture
		if draft, err = drafts.New(project, r); err != nil {
			return notCreated(cmd, r.Stack, err)
		}
	}

	asking := interview{sess: sess, project: project, request: r, draft: draft, given: given{file: opts.variables}}
	if opts.variables != "" {
		if len(draft.Spec.Services) == 0 {
			return cmdutil.Usagef(cmd, "--variables needs a Compose file in this directory")
		}
		on := *sess
		on.Global.Stack = r.Stack
		if asking.given.values, err = on.ReadValues(opts.variables); err != nil {
			return err
		}
	}

	asks := draft.Spec.Facts().Remote && sess.Streams.InTerminal && sess.Streams.ErrTerminal && !sess.Global.Yes
	if asks {
		if err := asking.askSpec(cmd); err != nil {
			return err
		}
	}
	vars, err := asking.surveyVariables() // the answers can remove services
	if err == nil && asks {
		err = asking.askVariables(cmd.Context(), vars)
	}
	if err != nil {
		return err
	}
	return writeDraft(cmd, &asking, vars, opts.format)
}

// surveyVariables returns the variables that the draft must still decide.
func (i *interview) surveyVariables() (variables.Draft, error) {
	var vars variables.Draft
	err := ops.Abandonable(i.sess.Interrupted, func() error {
		vars = compose.SurveyVariables(i.draft)
		return nil
	})
	if err != nil {
		return variables.Draft{}, err
	}

	if i.given.values != nil {
		i.given.leftOut = vars.Follow(i.given.values)
	}
	return vars, nil
}

// writeDraft writes the files and the secrets of a new stack, and says what is left to do.
func writeDraft(cmd *cobra.Command, asked *interview, vars variables.Draft, format output.Format) error {
	ctx := cmd.Context()
	sess := asked.sess
	r := asked.request
	draft := asked.draft
	if err := draft.Write(); err != nil {
		return notCreated(cmd, r.Stack, err)
	}
	written, err := vars.Write(r.Stack)
	if err != nil {
		return err
	}
	if err := asked.given.write(sess, draft.Spec); err != nil {
		return err
	}
	written = lists.Union(written, asked.given.change.Files())
	draft.EnvFiles = lists.Map(written, session.Nearby)

	stored := storeSecrets(ctx, sess, r.Stack, asked.secrets)
	files := draft.EnvFiles
	if storeVariables(ctx, sess, draft.Spec, vars, asked.given) {
		files = append(slices.Clip(files), draft.Spec.SecretsFile())
	}

	for _, old := range compose.OldHosts(draft.Spec, r.App) {
		sess.Warnf("%s of service %s names %s, which is not a host of stack %s. ${%s} has the host on each stack.",
			old.Variable, old.Service, old.Host, r.Stack, old.Instead)
	}
	for _, warning := range draft.Warnings(r.App) {
		sess.Warnf("%s", warning)
	}
	if port := draft.Offer; port != nil && !asked.offered && !cmd.Flags().Changed("web") {
		sess.Warnf("no service has a host, so https://%s leads nowhere. To serve %s there, use the comment in compose.%s.yaml.",
			draft.Domain, port, r.Stack)
	}
	sess.Warn(compose.Development(draft.Spec, sess.Environ()))
	if hint := managedHint(sess, draft.Spec); hint != "" && !asked.offeredManaged && !cmd.Flags().Changed("managed") {
		sess.Say("%s", hint)
	}
	chooseCoreOS(ctx, sess, r.Stack)

	steps := stepsFor(ctx, vars, written)
	draft.Variables = steps.names()
	draft.Secrets = steps.secrets
	return output.Write(sess.Streams.Out, format, draft.Created, func(w io.Writer) error {
		spec := draft.Spec
		summary := describe(sess, asked, vars, files)
		next := nextSteps(sess, &draft.Created, spec.Provider, unsetSecrets(spec, stored), steps)
		return output.WriteLines(w, slices.Concat(summary, describeLosses(spec), describeProtection(sess, spec), next))
	})
}

// describe says what was derived. variableFiles are those that have got variables.
func describe(sess *session.Session, asked *interview, vars variables.Draft, variableFiles []string) []string {
	draft := asked.draft
	spec := draft.Spec
	region, _ := spec.Bucket()
	g := output.NewGrid()
	g.Optional("  Provider", strings.TrimSpace(spec.Provider+" "+region))
	for _, name := range spec.Servers.Names() {
		g.Optional("  "+name, spec.Servers[name].SSH)
	}
	g.Optional("  Processors", spec.Architecture)
	if len(spec.Servers) == 0 {
		g.Optional("  Nodes", fmt.Sprintf("%d main, %d worker, %d data", spec.Nodes.Main.Count, spec.Nodes.Worker.Min, spec.Nodes.Data.Count))
	}
	if disk := spec.Nodes.Data.Disk; disk > 0 {
		g.Optional("  Disks", disk.String()+" for each data node")
	}
	g.Optional("  Services", spec.ComposeFiles()...)
	g.Optional("  URLs", draft.URLs...)
	g.Optional("  Managed", strings.Join(asked.request.Answers.Managed, ", "))
	if len(spec.Services) > 0 {
		g.Optional("  Variables", "from "+spec.VariablesFile()+" and `devctl secrets`")
		g.Optional("  Copied", describeCopies(vars)...)
		asked.given.describe(g)
	}
	g.Optional("  Backups", spec.BackupFolder())
	g.Optional("  Alarms", lists.Filter(stacks.URLReceivers(), spec.HasReceiver)...)
	g.Optional("  State", spec.State.Backend)
	if strings.Contains(spec.State.Backend, "endpoint=") {
		g.Optional("  ", "`devctl docs stacks` says how to give devctl this bucket's key")
	}
	files := []string{sess.OutStyle().Bold(draft.File)}
	for _, file := range slices.Concat(draft.Overrides, variableFiles, []string{draft.Project}) {
		if file != "" {
			files = append(files, filepath.Base(file))
		}
	}
	return append([]string{"Wrote " + strings.Join(files, ", ") + "."}, g.Lines()...)
}
