package commands

import (
	"github.com/spf13/cobra"

	"devctl/internal/cli/alarmcmd"
	"devctl/internal/cli/backupcmd"
	"devctl/internal/cli/cicmd"
	"devctl/internal/cli/cloudcmd"
	"devctl/internal/cli/clustercmd"
	"devctl/internal/cli/configcmd"
	"devctl/internal/cli/consolecmd"
	"devctl/internal/cli/deploycmd"
	"devctl/internal/cli/docscmd"
	"devctl/internal/cli/nodecmd"
	"devctl/internal/cli/postgrescmd"
	"devctl/internal/cli/rediscmd"
	"devctl/internal/cli/secretcmd"
	"devctl/internal/cli/servicecmd"
	"devctl/internal/cli/session"
	"devctl/internal/cli/stackcmd"
	"devctl/internal/cli/statuscmd"
	"devctl/internal/cli/upcmd"
)

// The help lists commands in the order in which they are added.
func init() { cobra.EnableCommandSorting = false }

const groupOther = "Other"

// addCommands adds all commands, grouped by task. Those that a team needs most come first.
func addCommands(root *cobra.Command, sess *session.Session) {
	add := func(group string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: group, Title: group + ":"})
		for _, cmd := range commands {
			cmd.GroupID = group
			root.AddCommand(cmd)
		}
	}
	service := servicecmd.NewServiceCommand(sess)
	service.AddCommand(deploycmd.NewControlCommands(sess)...)
	service.AddCommand(deploycmd.NewAllowCommand(sess), nodecmd.NewConnectCommand(sess))
	postgres := postgrescmd.NewPostgresCommand(sess, backupcmd.NewPostgresRestoreCommand(sess))

	add("Everyday work",
		statuscmd.NewStatusCommand(sess),
		deploycmd.NewDeployCommand(sess),
		nodecmd.NewLogsCommand(sess),
		deploycmd.NewHistoryCommand(sess),
		deploycmd.NewRollbackCommand(sess),
		service,
		deploycmd.NewMaintenanceCommand(sess),
		nodecmd.NewRunCommand(sess),
		nodecmd.NewExecCommand(sess),
		secretcmd.NewSecretsCommand(sess),
		consolecmd.NewConsoleCommand(sess),
	)
	add("Create and change stacks",
		stackcmd.NewInitCommand(sess),
		upcmd.NewPreviewCommand(sess),
		upcmd.NewUpCommand(sess),
		upcmd.NewTrustCommand(sess),
		clustercmd.NewScaleCommand(sess),
		upcmd.NewDestroyCommand(sess),
		stackcmd.NewStackCommand(sess),
		configcmd.NewConfigCommand(sess),
		cloudcmd.NewCloudCommand(sess),
	)
	add("Store and restore data",
		postgres,
		rediscmd.NewRedisCommand(sess),
		servicecmd.NewVolumeCommand(sess),
		backupcmd.NewBackupCommand(sess),
		backupcmd.NewRecoverCommand(sess),
	)
	add("Work in a team",
		secretcmd.NewAccessCommand(sess),
		cicmd.NewCICommand(sess),
		deploycmd.NewEnvCommand(sess),
	)
	add("Watch and debug",
		statuscmd.NewTopCommand(sess),
		alarmcmd.NewAlarmsCommand(sess),
		statuscmd.NewMetricsCommand(sess),
		statuscmd.NewOutputsCommand(sess),
		statuscmd.NewDoctorCommand(sess),
		nodecmd.NewForwardCommand(sess),
		nodecmd.NewCopyCommand(sess),
		nodecmd.NewSSHCommand(sess),
		configcmd.NewRenderCommand(sess),
	)
	add("Test a stack",
		statuscmd.NewVerifyCommand(sess),
		statuscmd.NewChaosCommand(sess),
	)
	add("Maintain a stack",
		upcmd.NewOutdatedCommand(sess),
		clustercmd.NewRebootCommand(sess),
		clustercmd.NewRollCommand(sess),
		clustercmd.NewDrainCommand(sess),
		upcmd.NewRefreshCommand(sess),
		secretcmd.NewCACommand(sess),
		backupcmd.NewEtcdCommand(sess),
	)
	add(groupOther, docscmd.NewDocsCommand(sess), newVersionCommand(sess), newCompletionCommand(sess), upcmd.NewImagesCommand(sess))
}

// aliases are the other names that a verb has below every command.
var aliases = map[string][]string{"list": {"ls"}, "delete": {"rm", "remove"}}

func addAliases(cmd *cobra.Command) {
	cmd.Aliases = append(cmd.Aliases, aliases[cmd.Name()]...)
	for _, sub := range cmd.Commands() {
		addAliases(sub)
	}
}
