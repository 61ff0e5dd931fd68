package deploycmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/ops/rollout"
)

// releaseView is one line of `devctl history`.
type releaseView struct {
	api.Release
	Current bool     `json:"current"`
	Changes []string `json:"changes"` // since the release before it, if the stack still has that one
	// Variables names those that it has changed.
	Variables []string `json:"variables,omitempty"`
}

// variablesOf returns the names of the variables that differ in any of the services.
func variablesOf(changes []api.ServiceChange) []string {
	return lists.Union(lists.Map(changes, func(c api.ServiceChange) []string { return c.Variables })...)
}

// byAction joins changes such as "adds web", and says each action once.
func byAction(changes []string) string {
	services := map[string][]string{}
	for _, change := range changes {
		action, service, _ := strings.Cut(change, " ")
		services[action] = append(services[action], service)
	}
	clauses := lists.Map(session.SortedKeys(services), func(action string) string {
		return action + " " + strings.Join(services[action], ", ")
	})
	return strings.Join(clauses, "; ")
}

// subjectWidth keeps the table of releases readable.
const subjectWidth = 40

// commitCell returns the short hash of a commit, and the start of its subject.
func commitCell(c api.Commit) string {
	return cmp.Or(strings.TrimSpace(c.String()+" "+output.Cut(c.Subject, subjectWidth)), "-")
}

// summary says what a release has done.
func (r releaseView) summary() string {
	changes := byAction(r.Changes)
	if len(r.Variables) > 0 {
		changes += " (" + strings.Join(r.Variables, ", ") + ")"
	}
	if r.Failed != "" {
		changes = strings.TrimSpace(changes + " (" + r.Failed + " failed after the deploy)")
	}
	if r.RollbackTo == 0 {
		return changes
	}
	return strings.TrimSuffix(fmt.Sprintf("rollback to %d: %s", r.RollbackTo, changes), ": ")
}

// deployer names the access that has deployed a release. Several users can share one, so it adds the caller.
func deployer(s api.Source) string {
	if s.Caller == "" {
		return cmp.Or(s.User, "-")
	}
	return s.User + " (" + s.Caller + ")"
}

// NewHistoryCommand returns `devctl history`.
func NewHistoryCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "history",
		Short: "List the releases of your services",
		Long: `Lists the last ten releases. A release is a deployment that changed your services, and that worked.
"devctl rollback" returns to one.`,
		Example: `  devctl history
  devctl history -o json`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runHistory(cmd.Context(), sess, format) },
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func readHistory(ctx context.Context, sess *session.Session) (api.History, error) {
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return api.History{}, err
	}
	defer c.Close()
	return ops.Ask(ctx, c.Releases)
}

func runHistory(ctx context.Context, sess *session.Session, format output.Format) error {
	history, err := readHistory(ctx, sess)
	if err != nil {
		return err
	}

	all := []releaseView{}
	var before api.Release
	for i, r := range history.Releases {
		v := releaseView{Release: r, Current: i == len(history.Releases)-1 && maps.Equal(r.Services, history.Services), Changes: []string{}}
		if before.Number == r.Number-1 {
			v.Changes = r.Services.Since(before.Services)
			v.Variables = variablesOf(r.Changes)
		}
		all = append(all, v)
		before = r
	}

	table := output.NewGrid("RELEASE", "AGE", "BY", "COMMIT", "CHANGES")
	for _, r := range all {
		number := strconv.Itoa(r.Number)
		age := "unknown"
		if r.Current {
			number += " (current)"
		}
		if !r.Time.IsZero() {
			age = view.Age(sess.Now().Sub(r.Time))
		}
		table.Row(number, age, deployer(r.Source), commitCell(r.Commit), r.summary())
	}
	return sess.WriteList(format, all, table, "Stack %s has no releases yet.", sess.Global.Stack)
}

// NewRollbackCommand returns `devctl rollback`.
func NewRollbackCommand(sess *session.Session) *cobra.Command {
	var opts apply.DeployOptions
	var runTasks bool
	cmd := &cobra.Command{
		Use:   "rollback [RELEASE]",
		Short: "Roll back your services to an earlier release",
		Long: `Deploys all of your services as they were in a release, with its images and settings. Without a
number from "devctl history", it takes the release before the current one. It names the services that change, and asks.

Tasks that run once, such as migrations, do not run again. With --run-tasks, they run as in a deployment.

Secrets keep their present values, and the data in volumes does not return. Your Compose files stay as they are, so
the next "deploy" applies them again.

If a service would lack a volume or a database that it has now, it asks again. With --yes, it stops unless you add
--allow-data-loss=NAME,NAME. A volume that no service has written to needs no flag.

It refuses to give a database an older image, and names the backup and the commands that lead back.`,
		Example: `  devctl rollback
  devctl rollback 7 --yes
  devctl rollback --yes --allow-data-loss=uploads`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.AtMostOne("RELEASE"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			number := 0
			if len(args) > 0 {
				if number, err = strconv.Atoi(args[0]); err != nil || number < 1 {
					err := cmdutil.Usagef(cmd, "%q is not the number of a release: %s lists them", args[0], sess.Command("history"))
					return apply.ExplainSpace(err, opts.Services.AllowDataLoss)
				}
			}
			if err := session.MayAsk(cmd, sess); err != nil {
				return err
			}
			return runRollback(cmd.Context(), sess, number, runTasks, opts)
		},
	}
	cmd.Flags().BoolVar(&runTasks, "run-tasks", false, "also run the old versions of tasks that run once")
	cmdutil.AddTimeout(cmd, &opts.Timeout, apply.DeployTimeout, "time limit for the deployment")
	apply.AddVerbose(cmd, &opts.Verbose)
	apply.AddAllowDataLoss(cmd, &opts.Services.AllowDataLoss)
	return cmd
}

func runRollback(ctx context.Context, sess *session.Session, number int, runTasks bool,
	opts apply.DeployOptions) error {
	if err := sess.CheckUpgradable(ctx); err != nil {
		return err
	}
	history, err := readHistory(ctx, sess)
	if err != nil {
		return err
	}
	release, err := rollout.ChooseRelease(history, number)
	if err != nil {
		return err
	}
	changes := release.Services.Since(history.Services)
	if len(changes) == 0 {
		sess.Say("No changes: the services are those of release %d.", release.Number)
		return nil
	}

	sess.Say("The rollback %s.", byAction(changes))
	if release.Commit.Hash != "" {
		sess.Say("It returns to commit %s.", strings.TrimSpace(release.Commit.String()+" "+release.Commit.Subject))
	}
	if names := variablesOf(release.RollbackChanges); len(names) > 0 {
		sess.Say("That release had other values for %s.", strings.Join(names, ", "))
	}
	tasks := strings.Join(rollout.ChangedTasks(history, release), ", ")
	if tasks != "" && !runTasks {
		sess.Say("It does not run %s again, unless you add --run-tasks.", tasks)
	}
	for _, name := range history.Stopped {
		if release.Services[name] != "" {
			sess.Say("Service %s stays stopped until you run %s.", name, sess.Command("service start "+name))
		}
	}
	sess.Say("Data is not rolled back, so check that the older images can use it. Secrets keep their present values.")
	if err := sess.Prompt().Confirm(ctx, fmt.Sprintf("Return %s to release %d?", sess.Subject(), release.Number)); err != nil {
		return err
	}

	req := api.RollbackRequest{Number: release.Number, Base: history.Deployed, RunTasks: runTasks}
	last, err := rollBack(ctx, sess, req, opts)
	if err == nil {
		last.Services = lists.Filter(last.Services, func(s api.ServiceStatus) bool { return !s.Stopped }) // it has named these
		apply.WarnOfBroken(sess, last)
	}
	return err
}

// rollBack sends a rollback, and returns the last status. If the controllers refuse it because services would lack their
// data, the user may allow that.
func rollBack(ctx context.Context, sess *session.Session, req api.RollbackRequest,
	opts apply.DeployOptions) (last api.Status, err error) {
	send := func(work rollout.Rollout) (err error) {
		last, err = work.RollBack(ctx, req)
		return err
	}
	err = withoutFiles(ctx, sess, opts, send)
	if err == nil {
		apply.WarnOfUnmatched(sess, opts.Services.AllowDataLoss)
	}
	refusal := api.ErrorWith(err, api.ErrorLeavesData)
	if refusal == nil || refusal.Left == nil {
		return last, err
	}

	req.AllowDataLoss, err = apply.ReviewRollback(ctx, sess, *refusal.Left, opts.Services.AllowDataLoss)
	if err != nil {
		return last, err
	}
	err = withoutFiles(ctx, sess, opts, send)
	return last, err
}
