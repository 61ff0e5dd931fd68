package stackcmd

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/base/lists"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/drafts"
	"devctl/stacks"
)

// derive writes a stack for the project's app, or a copy of another stack.
func derive(cmd *cobra.Command, sess *session.Session, project *stacks.Project, r drafts.Request, format output.Format) error {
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
	asking := interview{sess: sess, project: project, request: r, draft: draft}
	if draft.Spec.Facts().Remote && sess.Streams.InTerminal && sess.Streams.ErrTerminal && !sess.Global.Yes {
		if err := asking.run(cmd); err != nil {
			return err
		}
		draft = asking.draft
	}
	if err := draft.Write(); err != nil {
		return notCreated(cmd, r.Stack, err)
	}
	stored := storeSecrets(cmd.Context(), sess, r.Stack, asking.secrets)
	for _, old := range compose.OldHosts(draft.Spec, r.App) {
		sess.Warnf("%s of service %s names %s, which is not a host of stack %s. ${%s} has the host on each stack.",
			old.Variable, old.Service, old.Host, r.Stack, old.Instead)
	}
	for _, warning := range draft.Warnings(r.App) {
		sess.Warnf("%s", warning)
	}
	chooseCoreOS(cmd.Context(), sess, r.Stack)
	draft.Variables = compose.Unset(draft.Spec)
	return output.Write(sess.Streams.Out, format, draft.Created, func(w io.Writer) error {
		spec := draft.Spec
		next := nextSteps(sess, &draft.Created, spec.Provider, unsetSecrets(spec, stored))
		return output.WriteLines(w, slices.Concat(describe(sess, draft), describeLosses(spec), describeProtection(sess, spec), next))
	})
}

// describe says what was derived.
func describe(sess *session.Session, draft *drafts.Draft) []string {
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
	if len(spec.Services) > 0 {
		g.Optional("  Variables", "from "+spec.VariablesFile()+" and `devctl secrets`")
		g.Optional("  Only in .env", compose.LeftBehind(spec)...)
	}
	g.Optional("  Backups", spec.BackupFolder())
	g.Optional("  Alarms", lists.Filter(stacks.URLReceivers(), spec.HasReceiver)...)
	g.Optional("  State", spec.State.Backend)
	if strings.Contains(spec.State.Backend, "endpoint=") {
		g.Optional("  ", "`devctl docs stacks` says how to give devctl this bucket's key")
	}
	files := []string{sess.OutStyle().Bold(draft.File)}
	for _, file := range append(draft.Overrides, draft.Project) {
		if file != "" {
			files = append(files, filepath.Base(file))
		}
	}
	return append([]string{"Wrote " + strings.Join(files, ", ") + "."}, g.Lines()...)
}
