package servicecmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/kinds"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/volumes"
	"devctl/stacks"
)

func NewVolumeCommand(sess *session.Session) *cobra.Command {
	return cmdutil.NewGroup(&cobra.Command{
		Use:   "volume",
		Short: "Manage the persistent volumes of your services",
		Long: `A volume keeps the data of a service on one node. It outlives the service, its containers and the node's machine.
A replicated one has a replica on each node with a disk.
"destroy" deletes it. With --access, "list" and "delete" need the role operator, and the other commands the role admin.`,
		Example: `  devctl volume list
  devctl volume export data data.tar
  devctl volume import data data.tar`,
	}, newVolumeListCommand(sess), newVolumeExportCommand(sess), newVolumeImportCommand(sess),
		newVolumeMoveCommand(sess), newVolumeDeleteCommand(sess))
}

func newVolumeListCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the volumes, with their sizes, nodes and services",
		Long: `Lists each volume with the space that it takes on its disk, its node, and the services that use it.

A node measures a large volume in the background. The list shows "measuring" until the first result, and then the last
one, with its age if it is old. In JSON, "size" is in bytes, and missing while it is unknown.`,
		Example: `  devctl volume list
  devctl volume list -o json`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runVolumeList(cmd.Context(), sess, format) },
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func newVolumeExportCommand(sess *session.Session) *cobra.Command {
	return cmdutil.WithTimeout(&cobra.Command{
		Use:     "export VOLUME FILE",
		Aliases: []string{"backup"},
		Short:   "Write a volume to a tar archive",
		Long: `Copies a volume to a tar archive. Services that use the volume are paused meanwhile, so the archive is of one moment.
Requests to them wait. The file only appears when it is complete, and only you can read it.

For large databases, use their own tool instead: devctl exec db -- pg_dumpall > dump.sql`,
		Example:           `  devctl volume export data data.tar`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("VOLUME", "FILE"),
		ValidArgsFunction: completion.Volumes(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runVolumeExport(cmd.Context(), sess, args[0], args[1])
		},
	})
}

func newVolumeImportCommand(sess *session.Session) *cobra.Command {
	var replace bool
	cmd := cmdutil.WithTimeout(&cobra.Command{
		Use:     "import VOLUME FILE",
		Aliases: []string{"restore"},
		Short:   "Create a volume from a tar archive",
		Long: `Creates a volume with the files of a tar archive. If the stack already has the volume, add --replace: its services
then restart with the new files, and the old ones stay in the volume VOLUME.replaced-TIME. A volume that was lost
with its disk needs no flag. --replace refuses a volume that does not exist.

"devctl backup restore --volume" restores a volume from one of the stack's backups.`,
		Example: `  devctl volume import data data.tar
  devctl volume import data data.tar --replace`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("VOLUME", "FILE"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return runVolumeImport(cmd.Context(), sess, args[0], args[1], replace)
		},
	})
	cmd.Flags().BoolVar(&replace, "replace", false, "replace the files of an existing volume")
	return cmd
}

func newVolumeDeleteCommand(sess *session.Session) *cobra.Command {
	var noBackup bool
	cmd := &cobra.Command{
		Use:   "delete VOLUME",
		Short: "Delete a volume that no service uses",
		Long: `Deletes a volume and its data, after you have confirmed it. The controllers first take a backup and check it. If that
fails, nothing is deleted. --no-backup skips these steps. The volumes of environments are in no backup.

If a service uses the volume, remove it from the Compose file and deploy. A volume that was lost with its disk needs no
deployment: its services start with an empty one.`,
		Example:           `  devctl volume delete data`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("VOLUME"),
		ValidArgsFunction: completion.Volumes(sess),
		RunE: sess.Asking(func(cmd *cobra.Command, args []string) error {
			return runVolumeDelete(cmd.Context(), sess, args[0], noBackup)
		}),
	}
	cmd.Flags().BoolVar(&noBackup, "no-backup", false, "skip the backup")
	return cmd
}

// withVolumes calls use with the volumes of the stack.
func withVolumes(ctx context.Context, sess *session.Session, use func(s ops.Stack, known volumes.Volumes) error) error {
	return sess.WithControllers(ctx, func(c session.Cluster, _ *stacks.Outputs) error {
		known, err := volumes.List(ctx, sess.Stack(c))
		if err != nil {
			return err
		}
		return use(sess.Stack(c), known)
	})
}

// withVolume calls use with one volume.
func withVolume(ctx context.Context, sess *session.Session, name string,
	use func(known volumes.Volumes, v volumes.Volume) error) error {
	return withVolumes(ctx, sess, func(_ ops.Stack, known volumes.Volumes) error {
		v, err := findVolume(sess, known, name)
		if err != nil {
			return err
		}
		return use(known, v)
	})
}

func findVolume(sess *session.Session, known volumes.Volumes, name string) (volumes.Volume, error) {
	v, found := known.Find(name)
	if found {
		return v, nil
	}
	names := lists.Map(known.All, func(v volumes.Volume) string { return v.Name })
	err := fmt.Errorf("stack %q has no volume %q%s", sess.Global.Stack, name, suggest.Hint(name, names))
	return v, ops.WithNext(err, "%s shows the volumes", "volume list")
}

func runVolumeExport(ctx context.Context, sess *session.Session, name, file string) error {
	return withVolume(ctx, sess, name, func(known volumes.Volumes, v volumes.Volume) error {
		sess.WarnOfOwner(ctx, kinds.Data{Kind: kinds.Volume, Name: v.Name})
		if err := sess.KeepOutOfGit(file, func() error { return known.Copy(ctx, v, file) }); err != nil {
			return err
		}
		sess.Say("Copied volume %s to %s.", name, file)
		return nil
	})
}

func runVolumeImport(ctx context.Context, sess *session.Session, name, file string, replace bool) error {
	return withVolumes(ctx, sess, func(s ops.Stack, known volumes.Volumes) (err error) {
		switch present, exists := known.Find(name); {
		case present.Lost:
			err = refillVolume(ctx, sess, known, present, file)
		case exists && replace:
			err = replaceVolume(ctx, sess, known, present, file)
		case replace:
			err = errNothingToReplace(known, name)
		default:
			err = createVolume(ctx, sess, known, cmp.Or(present.Name, name), file)
		}
		if err == nil {
			s.BackUpImport(ctx)
		}
		return err
	})
}

func createVolume(ctx context.Context, sess *session.Session, known volumes.Volumes, name, file string) error {
	_, spec, err := sess.Files()
	if err != nil {
		return err
	}
	services, err := sess.Services().Render(ctx, spec, &compose.Vault{})
	if err != nil {
		sess.Warnf("the Compose files cannot be read, so the volume may get another node than the other volumes of its service.")
	}

	node, err := known.Restore(ctx, spec, services, name, file)
	if err != nil {
		return err
	}
	sess.Say("Restored volume %s on %s.", name, node)
	return nil
}

// errNothingToReplace names the volumes that end like a missing one, because apps and environments only add a prefix.
func errNothingToReplace(known volumes.Volumes, name string) error {
	ending := name[strings.LastIndexAny(name, "-.")+1:]
	var similar []string
	for _, v := range known.All {
		if strings.HasSuffix(v.Name, ending) {
			similar = append(similar, v.Name)
		}
	}

	err := fmt.Errorf("there is no volume %s to replace", name)
	if len(similar) > 0 {
		err = fmt.Errorf("%w, but there is %s", err, strings.Join(similar, ", "))
	}
	return ops.WithNext(err, "%s shows all names. Without --replace, the command creates a volume", "volume list")
}

func refillVolume(ctx context.Context, sess *session.Session, known volumes.Volumes, v volumes.Volume,
	file string) error {
	if err := known.Refill(ctx, v, file); err != nil {
		return err
	}
	sess.Say("Restored volume %s on %s.", v.Name, v.Node)
	return nil
}

func replaceVolume(ctx context.Context, sess *session.Session, known volumes.Volumes, v volumes.Volume,
	file string) error {
	if err := known.CheckReplaceable(v); err != nil {
		return err
	}
	kept, err := known.Replace(ctx, v, file, sess.Now())
	if err != nil {
		return err
	}
	sess.Say("Replaced volume %s. The old files stay until you run %s.", v.Name, sess.Command("volume delete "+kept))
	return nil
}

func runVolumeDelete(ctx context.Context, sess *session.Session, name string, noBackup bool) error {
	return sess.WithControllers(ctx, func(c session.Cluster, _ *stacks.Outputs) error {
		known, err := volumes.List(ctx, sess.Stack(c))
		if err != nil {
			return err
		}
		v, err := findVolume(sess, known, name)
		if err != nil {
			return err
		}

		question := view.WithUsers(fmt.Sprintf("Delete volume %s on %s, with all its data?", v.Name, v.Node), v.Services)
		if v.Lost {
			question = fmt.Sprintf("Give up the lost volume %s? Its services then start with an empty one.", v.Name)
		}
		if err := sess.Prompt().Confirm(ctx, question); err != nil {
			return err
		}

		show := sess.Display()
		drop, err := sess.Stack(c).Delete(ctx, api.DropVolume.Named(v.Name), noBackup, "volume delete "+v.Name)
		show.Close()
		if err != nil {
			return err
		}

		if v.Lost || known.Responds(v.Node) {
			sess.Say("Deleted volume %s.", v.Name)
		} else {
			sess.Say("Removed volume %s from the stack. %s does not respond, so its disk still has the files.", v.Name, v.Node)
		}
		if drop.Backup != "" {
			sess.Say("%s brings it back.", sess.Command(backups.RestoreCommand(drop.Backup, backup.VolumePart.Named(v.Name))))
		}
		return nil
	})
}
