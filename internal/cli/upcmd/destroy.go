package upcmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api/facts"
	"devctl/internal/backup"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/provision"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

type destroyOptions struct {
	purgeCache bool
	noBackup   bool
	unprotect  bool
	forgetLost bool
	timeout    time.Duration
}

func NewDestroyCommand(sess *session.Session) *cobra.Command {
	var opts destroyOptions
	cmd := &cobra.Command{
		Use:   "destroy",
		Short: "Destroy a stack with its machines and data",
		Long: `Takes a last backup, and removes the stack's nodes, network and data. Backups are kept, and "recover" creates the stack
again from them. You must type the stack's name to confirm. Without a terminal, use --yes.

It stops the services and closes the databases before that backup, so that no acknowledged write is lost. If the backup
fails, it starts them again, and removes nothing. With --no-backup, it deletes the data anyway.

On your own servers, it removes only what devctl has put there. Debian's packages and your SSH access stay.
If only the servers have the backups, it also saves the last one on this machine.

If your own Pulumi program has created the stack, use --unprotect, and then "pulumi destroy".

It also removes partly created stacks, and with --no-backup those whose controllers, spec or state are lost. It never
changes other stacks. Cached images are kept for the next "up", unless you use --purge-cache.`,
		Example: `  devctl destroy
  devctl destroy -s alpha --yes
  devctl destroy --purge-cache`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE: sess.Asking(func(cmd *cobra.Command, _ []string) error {
			if sess.Global.Implied && sess.Global.Yes {
				return cmdutil.Usagef(cmd, "with --yes, name the stack to destroy: add -s %s", sess.Global.Stack)
			}
			return runDestroy(cmd.Context(), sess, opts)
		}),
	}
	cmd.Flags().BoolVar(&opts.purgeCache, "purge-cache", false, "also remove images and volumes that no stack owns")
	cmd.Flags().BoolVar(&opts.noBackup, "no-backup", false, "delete the data without a last backup")
	cmd.Flags().BoolVar(&opts.unprotect, "unprotect", false, "only take the last backup, and let Pulumi delete the cluster")
	cmd.MarkFlagsMutuallyExclusive("unprotect", "purge-cache")
	cmd.Flags().BoolVar(&opts.forgetLost, "forget-lost", false, "skip those of your own servers that do not answer")
	cmdutil.AddTimeout(cmd, &opts.timeout, 0, "time limit for the last backup (default 1h, or 90s if the stack is not healthy)")
	return cmd
}

func runDestroy(ctx context.Context, sess *session.Session, opts destroyOptions) error {
	stack, spec, err := destroyable(ctx, sess)
	if err != nil {
		return err
	}
	if err := sess.CheckHasState(ctx, stack); err != nil {
		return err
	}

	destroy := provision.Destroy{Stack: stack, Forget: sess.Services().Forget, Host: sess.Host, Say: sess.Say}
	if spec != nil {
		destroy.Host = sess.Driver(spec.Provider).Host
	}
	if err := destroy.Check(ctx); err != nil {
		return err
	}
	if err := sess.CheckNameFree(ctx, stack); err != nil {
		return err
	}
	sess.WarnOfOtherProject(stack)
	if err := checkCanBackUp(ctx, sess, spec, opts); err != nil {
		return err
	}

	release, err := sess.Hold(stack, "destroy")
	if err != nil {
		return err
	}
	defer release()

	if err := checkOwnership(ctx, sess, stack, spec, opts); err != nil {
		return err
	}

	lastBackup, err := planLastBackup(ctx, sess, stack, spec, opts)
	if err != nil {
		return err
	}
	if spec != nil {
		_, err := sess.KeepBackupKey(ctx, spec) // recover needs it for the secrets in every backup
		if err != nil && lastBackup.Obstacle == nil {
			return refuseLoss(sess, err)
		}
	}

	var unsaved []backup.Part
	if spec != nil && opts.noBackup {
		unsaved = warnOfUnsaved(ctx, sess, spec)
	}

	question := fmt.Sprintf("This removes stack %s and all its data: %s.\nType the stack's name to continue: ",
		stack, describeLoss(sess, spec))
	if err := sess.Prompt().ConfirmName(ctx, question, stack); err != nil {
		return err
	}

	staysClosed := false
	defer func() {
		if lastBackup.Closes() && !staysClosed {
			reopen(ctx, sess, stack)
		}
	}()
	if err := takeLastBackup(ctx, sess, stack, spec, lastBackup, opts); err != nil {
		return err
	}
	backupsStay, err := holdBackups(ctx, sess, spec, lastBackup)
	if err != nil {
		return err
	}

	if opts.unprotect {
		err := unprotect(ctx, sess, stack, lastBackup)
		staysClosed = err == nil
		return err
	}

	removeRecords := planRecordRemoval(ctx, sess, spec)
	env, err := sess.OpenToDestroy(ctx, stack, opts.forgetLost)
	if err != nil {
		return err
	}
	defer env.Close()
	if spec != nil { // an interrupted update may have created records for its hosts
		spec = compose.WithPorts(*spec, sess.Environ())
	}

	operate := func(ctx context.Context, op stackstate.Operation, title, done string) (engine.Summary, error) {
		show := sess.Display()
		defer show.Close()
		return session.RunOperation(ctx, sess, show, op, title, done)
	}
	staysClosed = true // what is left after a failure must take no writes
	left, err := destroy.Run(ctx, env, sess.LeftoversOf(stack, spec, env), operate)
	if err != nil {
		if lastBackup.Closes() {
			sess.Say("Services that are left stay stopped. %s starts them again.", sess.Command("backup cancel"))
		}
		return err
	}
	if err := checkGone(ctx, sess, spec); err != nil {
		return err
	}

	removeRecords()
	if err := sess.Host.ReleaseImages(ctx, stack, nil); err != nil {
		sess.Warnf("the images of its services stay in Docker: %s.", err)
	}

	remnants := left.Undeletable
	if spec != nil && left.Found {
		remnants = append(remnants, clouds.Remnants(spec)...)
	}
	sayWhatIsLeft(sess, stack, left, unsaved, len(remnants) == 0)
	if spec != nil && (spec.BackupFolder() != "" || spec.Facts().Depot) && left.Found {
		tellOfBucket(ctx, sess, spec, backupsStay)
	}
	listRemnants(sess, remnants)
	remindOfTrust(sess, stack)

	if opts.purgeCache {
		if err := sess.Host.Purge(ctx); err != nil {
			return fmt.Errorf("remove cached images: %w", err)
		}
		sess.Say("Removed cached images and volumes. The next up builds them again.")
	}
	return nil
}

// checkOwnership refuses the credentials of another account, and to delete the resources of another program. spec may
// be nil.
func checkOwnership(ctx context.Context, sess *session.Session, stack string, spec *stacks.Spec, opts destroyOptions) error {
	state, err := sess.State(ctx, stack, false)
	if err != nil {
		return err
	}
	if !opts.unprotect {
		err = stackstate.CheckOwn(ctx, stack, state)
	}
	if err != nil || spec == nil {
		return err
	}
	return sess.CheckAccount(ctx, spec)
}

// unprotect leaves the rest of destroy to Pulumi.
func unprotect(ctx context.Context, sess *session.Session, stack string, last backups.LastBackup) error {
	state, err := sess.State(ctx, stack, false)
	if err != nil {
		return err
	}
	var types []string
	for _, name := range facts.Names() {
		types = append(types, clouds.Driver(name).Protected...)
	}
	if err := state.Unprotect(ctx, types); err != nil {
		return err
	}

	sess.Say("Stack %s still runs, but is not protected until its next update. %s removes it.", stack, sess.Pulumi("destroy"))
	if last.Closes() {
		sess.Say("Its services stay stopped, and its databases closed. %s starts them again.", sess.Command("backup cancel"))
	}
	return nil
}

// describeLoss says what destroy removes. spec may be nil.
func describeLoss(sess *session.Session, spec *stacks.Spec) string {
	if spec == nil {
		return "everything that is left of it"
	}
	return ops.Count(spec.Size(), "node", "nodes") + " on " + spec.Provider
}

// sayWhatIsLeft reports the result of destroy. unsaved is the data that was in no backup. complete is set if no
// remnants follow.
func sayWhatIsLeft(sess *session.Session, stack string, left provision.Destroyed, unsaved []backup.Part, complete bool) {
	switch {
	case len(left.Backups) > 0:
		sess.Say("Removed stack %s. %s", stack, view.BackupsLeft(sess, stack, left.Backups, unsaved))
	case left.Archives:
		sess.Say("Removed stack %s. Its PostgreSQL servers are in %s.\n  %s and %s restore one.\n  docker volume rm %s removes all backups.",
			stack, sess.Host.Backups.Where(stack), sess.Command("up"), sess.Command("postgres restore NAME --to latest"), sess.Host.BackupVolume(stack))
	case len(left.UsedTags) > 0:
		sess.Say("Removed stack %s. These tags stay, because other resources have them: %s.",
			stack, strings.Join(left.UsedTags, ", "))
	case len(left.UncheckedTags) > 0:
		sess.Say("Removed stack %s. These tags stay, because it had no valid spec and no imported token: %s. If nothing else has them, delete them in %s.",
			stack, strings.Join(left.UncheckedTags, ", "), left.Console)
	case len(left.Unmarked) > 0:
		sess.Say("Removed stack %s. These resources stay, because their owner is not known: %s.",
			stack, strings.Join(left.Unmarked, ", "))
	case left.Unsearched:
		sess.Say("Removed stack %s. Without a valid spec, devctl could not look for resources of an interrupted update: check the cloud's console.", stack)
	case left.Found && complete:
		sess.Say("Removed stack %s completely.", stack)
	case left.Found:
		sess.Say("Removed stack %s.", stack)
	default:
		sess.Say("Nothing to destroy: stack %s is not up.", stack)
	}
}

// listRemnants names what stays in the account of a destroyed stack.
func listRemnants(sess *session.Session, remnants []driver.Remnant) {
	if len(remnants) > 0 {
		sess.Say("These stay in the account, and other stacks may use them too:")
	}
	for _, r := range remnants {
		sess.Say("  %s: %s\n    to delete: %s", r.What, r.Cost, r.Removal)
	}
}

// checkGone keeps destroy from reporting success for a stack whose state is lost. spec may be nil.
func checkGone(ctx context.Context, sess *session.Session, spec *stacks.Spec) error {
	if spec == nil || sess.Driver(spec.Provider).CheckGone == nil {
		return nil
	}
	return sess.Driver(spec.Provider).CheckGone(ctx, spec)
}

// destroyable returns the selected stack. The spec is nil if it is broken or missing but parts of the stack still
// exist.
func destroyable(ctx context.Context, sess *session.Session) (stack string, spec *stacks.Spec, err error) {
	spec, err = sess.Spec()
	if err == nil {
		return spec.Stack, spec, nil
	}

	source := "the state"
	if !sess.Exists(sess.Global.Stack) {
		left, _ := sess.Host.Leftovers(ctx, sess.Global.Stack) // without an answer, only the spec's error is left to report
		if len(left) == 0 {
			return "", nil, err
		}
		source = "the Docker resources"
	}
	sess.Warnf("%s; using %s of stack %s instead.", err, source, sess.Global.Stack)
	return sess.Global.Stack, nil, nil
}
