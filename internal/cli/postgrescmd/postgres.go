// Package postgrescmd has the commands for PostgreSQL servers.
package postgrescmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/nodecmd"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/kinds"
	"devctl/internal/ops"
	"devctl/internal/ops/postgresops"
	"devctl/internal/postgres"
	"devctl/internal/postgres/dump"
	"devctl/stacks"
)

// NewPostgresCommand returns the group, which also gets the commands in more.
func NewPostgresCommand(sess *session.Session, more ...*cobra.Command) *cobra.Command {
	own := []*cobra.Command{
		newCreateCommand(sess), newListCommand(sess), newShowCommand(sess), newUpdateCommand(sess), newConnectCommand(sess),
		newImportCommand(sess), newExportCommand(sess), newRotateCommand(sess), newSwitchoverCommand(sess), newPromoteCommand(sess),
		newDeleteCommand(sess),
	}
	return cmdutil.NewGroup(&cobra.Command{
		Use:   "postgres",
		Short: "Manage PostgreSQL servers with replication and automatic failover",
		Long: `Creates PostgreSQL servers with replicas in different zones. One address routes to the primary. If it fails, a replica
takes over, and no confirmed commit is lost.

A service in a Compose file only needs "x-devctl: {postgres: NAME}". It then gets a server, a database and DATABASE_URL.`,
		Example: `  devctl postgres create shop
  devctl postgres connect shop
  devctl postgres list`,
	}, slices.Concat(own, more)...)
}

// named checks that the only argument is a server, or with databases also SERVER/DATABASE.
func named(databases bool) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := cmdutil.Exactly("NAME")(cmd, args); err != nil {
			return err
		}
		if server, _, both := strings.Cut(args[0], "/"); both && !databases {
			return cmdutil.Usagef(cmd, "%.80q is not the name of a server: this command takes a whole server, such as %.40q", args[0], server)
		}
		if err := api.CheckPostgres(args[0]); err != nil {
			return cmdutil.Usagef(cmd, "%s", err)
		}
		return nil
	}
}

// namedFirst checks that the first argument is a SERVER or a SERVER/DATABASE.
func namedFirst(cmd *cobra.Command, args []string) error {
	return named(true)(cmd, args[:min(1, len(args))])
}

func newListCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the PostgreSQL servers",
		Long:  "Lists the PostgreSQL servers with their state, their nodes and their address. It includes those of Compose files.",
		Example: `  devctl postgres list
  devctl postgres list -o json`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return sess.WithStack(cmd.Context(), func(s ops.Stack, out *stacks.Outputs) error {
				st, err := s.Status(cmd.Context())
				if err != nil {
					return err
				}
				return writeServers(sess, format, out.Endpoint.Address, st.Postgres)
			})
		},
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func newShowCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	var secrets bool
	cmd := &cobra.Command{
		Use:   "show NAME[/DATABASE]",
		Short: "Show the state and the URL of a PostgreSQL server",
		Long: `Shows the URL, the members, the databases and the settings of a server, and the times that can be restored. The password
is hidden unless you use --show-secrets. Without a database, the URL leads to the one that is named like the server.`,
		Example: `  devctl postgres show shop
  psql "$(devctl postgres show shop -o json --show-secrets | jq -r .url)"`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              named(true),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return sess.WithStack(cmd.Context(), func(s ops.Stack, out *stacks.Outputs) error {
				server, err := s.API.Postgres(cmd.Context(), args[0])
				if err != nil {
					return err
				}
				st, err := s.Status(cmd.Context())
				if err != nil {
					return err
				}
				v := newServerView(out.Endpoint.Address, server, secrets)
				v.Backups = new(st.BackupsOfPostgres(server.Name))
				return writeServer(sess, format, v)
			})
		},
	}
	cmd.Flags().BoolVar(&secrets, "show-secrets", false, "show the password")
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func newConnectCommand(sess *session.Session) *cobra.Command {
	var superuser bool
	cmd := &cobra.Command{
		Use:   "connect NAME[/DATABASE] [ARG...]",
		Short: "Open psql for a PostgreSQL server",
		Long: `Opens psql as the owner of a database, or runs it with the given arguments. You do not need to install it, because it
runs on the primary's node. --superuser needs the role admin.`,
		Example: `  devctl postgres connect shop
  devctl postgres connect shop -c 'SELECT now()'
  devctl postgres connect shop -v ON_ERROR_STOP=1 < changes.sql
  devctl postgres connect --superuser shop -c 'CREATE ROLE analyst'`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              namedFirst,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return runConnect(cmd.Context(), sess, args[0], superuser, args[1:])
		},
	}
	cmd.Flags().BoolVar(&superuser, "superuser", false, "log in as the superuser, for example to create roles")
	return sess.PassAfterName(cmd)
}

// findPrimary fails unless a SERVER or a SERVER/DATABASE can be used now.
func findPrimary(ctx context.Context, c session.Cluster, name string) (server api.PostgresAccess, primary api.PostgresCopy, err error) {
	if server, err = c.Postgres(ctx, name); err != nil {
		return server, primary, err
	}
	primary, leads := server.Primary()
	if !leads || !server.HasDatabase(server.Database) {
		err = fmt.Errorf("connect to PostgreSQL server %s: %s", server.Name, server.Problem())
	}
	if !leads {
		err = postgresops.WithWayToPrimary(err, server.PostgresServer)
	}
	return server, primary, ops.WithNext(err, "%s shows its state", "postgres show "+server.Name)
}

func runConnect(ctx context.Context, sess *session.Session, name string, superuser bool, args []string) error {
	if superuser && !entersMembers(sess) {
		return ops.WithNext(fmt.Errorf("you have the role %s, but --superuser needs the role %s", sess.Access.Role, api.Admin),
			"leave it out to log in as the database's owner, or ask an admin")
	}
	sess.WarnOfOwner(ctx, kinds.Data{Kind: kinds.Database, Name: name})

	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	server, primary, err := findPrimary(ctx, c, name)
	if err != nil {
		return err
	}
	if !entersMembers(sess) {
		psql := dump.Program{Argv: append([]string{"psql"}, args...)}
		return nodecmd.AttachRelayed(ctx, sess, requestFor(server, primary.Node, psql))
	}
	user := server.Database
	if superuser {
		user = postgres.Superuser
	}
	enter := nodecmd.EnterContainer(sess, postgres.Container(server.PostgresServer, primary.Number), "--env=PGUSER="+user, "--env=PGDATABASE="+server.Database)
	return nodecmd.RunOnNode(ctx, sess, primary.Node, slices.Concat(enter, []string{"psql"}, args))
}

func newSwitchoverCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	var timeout time.Duration
	var node string
	cmd := &cobra.Command{
		Use:   "switchover NAME",
		Short: "Promote a replica in a planned switchover",
		Long: `Promotes a replica, and waits until the server's address routes to it. Requests to its services and new
connections wait for some seconds, and open connections end. No commit is lost, also with --async. The old primary
becomes a replica.`,
		Example: `  devctl postgres switchover shop
  devctl postgres switchover shop --to worker-2`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              named(false),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return sess.WithStack(cmd.Context(), func(s ops.Stack, out *stacks.Outputs) error {
				server, err := postgresops.Switchover(cmd.Context(), s, args[0], node, out.Endpoint.Address, timeout)
				if err != nil {
					return err
				}
				return writeServer(sess, format, newServerView(out.Endpoint.Address, server, false))
			})
		},
	}
	nodecmd.AddSwitchoverTarget(sess, cmd, &node, "any replica that is in sync")
	cmdutil.AddTimeout(cmd, &timeout, 2*time.Minute, "how long to wait for the new primary")
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func newDeleteCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	var timeout time.Duration
	var noBackup bool
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a PostgreSQL server and its data",
		Long: `Deletes a server with all its databases, after you have confirmed it. It waits until the name is free again. It refuses
while a service of a Compose file names the server. Its backups stay, and "postgres restore" brings it back.

The controllers first disconnect its clients, archive the last commits, and check the archive. If that fails, nothing is
deleted, and clients can connect again. --no-backup skips these steps.`,
		Example: `  devctl postgres delete shop
  devctl postgres delete shop --yes`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              named(false),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: sess.Asking(func(cmd *cobra.Command, args []string) error {
			return runDelete(cmd.Context(), sess, args[0], noBackup, timeout, format)
		}),
	}
	cmd.Flags().BoolVar(&noBackup, "no-backup", false, "do not archive the last commits first")
	cmdutil.AddTimeout(cmd, &timeout, 5*time.Minute, "how long to wait until the data is deleted")
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func runDelete(ctx context.Context, sess *session.Session, name string, noBackup bool,
	timeout time.Duration, format output.Format) error {
	c, out, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	server, err := c.Postgres(ctx, name)
	if err != nil {
		return err
	}
	users, err := sess.MayChange(ctx, c, kinds.Data{Kind: kinds.PostgresServer, Name: name})
	if err != nil {
		return err
	}
	gone := newServerView(out.Endpoint.Address, server, false)
	question := fmt.Sprintf("Delete PostgreSQL server %s, with all data in %s?", name, strings.Join(gone.Databases, ", "))
	if err := sess.Prompt().Confirm(ctx, view.WithUsers(question, users)); err != nil {
		return err
	}

	show := sess.Display()
	defer show.Close()
	if err := postgresops.Delete(ctx, sess.Stack(c), server.PostgresServer, noBackup, timeout); err != nil {
		return err
	}
	gone.State, gone.Problem, gone.Primary, gone.Copies = "deleted", "", "", []api.PostgresCopy{}
	return sess.Write(format, gone)
}
