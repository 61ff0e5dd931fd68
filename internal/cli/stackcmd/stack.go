// Package stackcmd has the commands for a project's stacks and their states.
package stackcmd

import (
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/upcmd"
	"devctl/internal/engine"
)

// stackView is one stack in `devctl stack list`.
type stackView struct {
	Name     string     `json:"name"`
	Provider string     `json:"provider"`          // "" if the spec cannot be read
	State    string     `json:"state"`             // not created | created | changing | unknown
	Nodes    int        `json:"nodes"`             // in the spec
	Updated  *time.Time `json:"updated"`           // when the last update finished; null if there was none
	Spec     string     `json:"spec"`              // ok | missing | invalid
	Selected bool       `json:"selected"`          // the default stack for commands
	Stopped  bool       `json:"stopped,omitempty"` // by `stack stop`
}

func NewStackCommand(sess *session.Session) *cobra.Command {
	return cmdutil.NewGroup(&cobra.Command{
		Use:   "stack",
		Short: "Create, select, stop, move and delete stacks",
		Long: `A stack is one environment. Its spec is stacks/Pulumi.<stack>.yaml in the project. Its state is in devctl's data
directory, or where the spec's devctl:state.backend says.`,
		Example: `  devctl stack init alpha --from local
  devctl stack select alpha
  devctl stack list`,
	}, newStackInitCommand(sess), newStackListCommand(sess), newStackSelectCommand(sess), newStackRemoveCommand(sess),
		newStackExportCommand(sess), newStackImportCommand(sess), newStackPassphraseCommand(sess), newStackUnlockCommand(sess),
		newStackRepairCommand(sess),
		upcmd.NewStackStopCommand(sess), upcmd.NewStackStartCommand(sess))
}

func newStackListCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the stacks of the project and all existing stacks",
		Long: `Lists every stack that has a spec in the project, and every existing stack, even if its spec is missing. An
asterisk marks the selected stack, which commands use by default.`,
		Example: `  devctl stack list
  devctl stack list -o json | jq -r '.[] | select(.state == "created") | .name'`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runStackList(cmd.Context(), sess, format) },
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func runStackList(ctx context.Context, sess *session.Session, format output.Format) error {
	project, names, err := sess.Stacks()
	if err != nil {
		return err
	}
	existing, err := sess.List(ctx)
	if err != nil {
		return err
	}

	views := map[string]stackView{}
	for _, name := range names {
		v := stackView{Name: name, State: "not created", Spec: "ok"}
		if spec, err := project.Load(name); err != nil {
			v.Spec = "invalid"
		} else {
			v.Provider, v.Nodes = spec.Provider, spec.Size()
		}
		if err := sess.CheckHasState(ctx, name); err != nil {
			v.State = engine.StateUnknown
			sess.Warnf("%s.", err)
		}
		views[name] = v
	}

	for _, info := range existing {
		v, hasSpec := views[info.Name]
		if (!hasSpec || v.State == engine.StateUnknown) && info.State() == engine.NotCreated {
			continue // only previewed
		}
		if !hasSpec {
			v = stackView{Name: info.Name, Spec: "missing"}
		}
		v.State = info.State()
		if v.State == engine.Created && v.Provider != "" && sess.Driver(v.Provider).Host != nil {
			v.Stopped, _ = sess.Host.Parked(ctx, v.Name) // the list also works without Docker
		}
		if info.Unknown != nil {
			sess.Warnf("stack %s is unknown: %s", info.Name, info.Unknown)
		}
		if !info.LastUpdate.IsZero() {
			v.Updated = &info.LastUpdate
		}
		views[info.Name] = v
	}

	all := []stackView{}
	for _, name := range session.SortedKeys(views) {
		v := views[name]
		v.Selected = name == sess.Global.Selected
		all = append(all, v)
	}

	g := output.NewGrid("STACK", "PROVIDER", "STATE", "NODES", "LAST UPDATE", "SPEC")
	for _, v := range all {
		updated := ""
		if v.Updated != nil {
			updated = v.Updated.Local().Format(time.DateTime)
		}
		if v.Stopped {
			v.State = "stopped"
		}
		name := v.Name
		if v.Selected {
			name += " *"
		}
		g.Row(name, v.Provider, v.State, strconv.Itoa(v.Nodes), updated, v.Spec)
	}
	return output.Write(sess.Streams.Out, format, all, g.Write)
}
