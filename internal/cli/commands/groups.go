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
func addCommands(root *cobra.Command, d *session.Session) {
	add := func(group string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: group, Title: group + ":"})
		for _, cmd := range commands {
			cmd.GroupID = group
			root.AddCommand(cmd)
		}
	}
	service := servicecmd.NewServiceCommand(d)
	service.AddCommand(deploycmd.NewControlCommands(d)...)
	postgres := postgrescmd.NewPostgresCommand(d, backupcmd.NewPostgresRestoreCommand(d))

	add("Everyday work",
		statuscmd.NewStatusCommand(d),
		deploycmd.NewDeployCommand(d),
		nodecmd.NewLogsCommand(d),
		deploycmd.NewHistoryCommand(d),
		deploycmd.NewRollbackCommand(d),
		service,
		nodecmd.NewRunCommand(d),
		nodecmd.NewExecCommand(d),
		secretcmd.NewSecretsCommand(d),
		consolecmd.NewConsoleCommand(d),
	)
	add("Create and change stacks",
		stackcmd.NewInitCommand(d),
		upcmd.NewPreviewCommand(d),
		upcmd.NewUpCommand(d),
		upcmd.NewTrustCommand(d),
		clustercmd.NewScaleCommand(d),
		upcmd.NewDestroyCommand(d),
		stackcmd.NewStackCommand(d),
		configcmd.NewConfigCommand(d),
		cloudcmd.NewCloudCommand(d),
	)
	add("Store and restore data",
		postgres,
		rediscmd.NewRedisCommand(d),
		servicecmd.NewVolumeCommand(d),
		backupcmd.NewBackupCommand(d),
		backupcmd.NewRecoverCommand(d),
	)
	add("Work in a team",
		secretcmd.NewAccessCommand(d),
		cicmd.NewCICommand(d),
		deploycmd.NewEnvCommand(d),
	)
	add("Watch and debug",
		statuscmd.NewTopCommand(d),
		alarmcmd.NewAlarmsCommand(d),
		statuscmd.NewMetricsCommand(d),
		statuscmd.NewOutputsCommand(d),
		statuscmd.NewDoctorCommand(d),
		nodecmd.NewForwardCommand(d),
		nodecmd.NewCopyCommand(d),
		nodecmd.NewSSHCommand(d),
		configcmd.NewRenderCommand(d),
	)
	add("Test a stack",
		statuscmd.NewVerifyCommand(d),
		statuscmd.NewChaosCommand(d),
	)
	add("Maintain a stack",
		upcmd.NewOutdatedCommand(d),
		clustercmd.NewRebootCommand(d),
		clustercmd.NewRollCommand(d),
		clustercmd.NewDrainCommand(d),
		upcmd.NewRefreshCommand(d),
		secretcmd.NewCACommand(d),
		backupcmd.NewEtcdCommand(d),
	)
	add(groupOther, docscmd.NewDocsCommand(d), newVersionCommand(d), newCompletionCommand(d), upcmd.NewImagesCommand(d))
}

// aliases are the other names that a verb has below every command.
var aliases = map[string][]string{"list": {"ls"}, "delete": {"rm", "remove"}}

func addAliases(cmd *cobra.Command) {
	cmd.Aliases = append(cmd.Aliases, aliases[cmd.Name()]...)
	for _, sub := range cmd.Commands() {
		addAliases(sub)
	}
}
