// Package rediscmd has the commands for Redis Cluster and Redis servers.
package rediscmd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/base/suggest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/ops/redisops"
	"devctl/internal/redis"
	"devctl/stacks"
)

const (
	redisTimeout = 5 * time.Second
	toUsage      = "name of a Redis server; without it, the Redis Cluster"
)

func NewRedisCommand(sess *session.Session) *cobra.Command {
	send := newRedisSendCommand(sess)
	cmd := cmdutil.NewGroup(&cobra.Command{
		Use:   "redis [COMMAND [ARG...]]",
		Short: "Manage Redis servers, and send commands to Redis",
		Long: `Creates Redis servers, each for one application, within seconds. A server has its own address, password and memory, and
any Redis client can use it. It keeps its data if its process or its machine is replaced.

"send" sends a command to one of these servers, or to the stack's Redis Cluster. You can leave out the word "send".`,
		Example: `  devctl redis create cache --memory 256MiB
  devctl redis list
  devctl redis send GET greeting`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
	}, newRedisCreateCommand(sess), newRedisListCommand(sess), newRedisShowCommand(sess), newRedisUpdateCommand(sess), newRedisDeleteCommand(sess),
		newRedisSwitchoverCommand(sess), newRedisConnectCommand(sess), newRedisImportCommand(sess), newRedisExportCommand(sess),
		newRedisBenchCommand(sess), send)
	cmd.Flags().SetInterspersed(false)
	cmd.Flags().AddFlagSet(send.Flags())
	missing := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return missing(cmd, args)
		}
		err := send.RunE(cmd, args)
		if refused, ok := errors.AsType[redis.ReplyError](err); ok && strings.HasPrefix(string(refused), "ERR unknown command") {
			return ops.WithNext(fmt.Errorf("%q is not a command of Redis or of %q%s", args[0], cmd.CommandPath(), suggest.Hint(args[0], cmdutil.SubcommandNames(cmd))),
				cmd.CommandPath()+" --help")
		}
		return err
	}
	return cmd
}

func newRedisSendCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	var to string
	cmd := &cobra.Command{
		Use:   "send COMMAND [ARG...]",
		Short: "Send one command to Redis",
		Long: `Sends one command to the stack's Redis Cluster through the endpoint, and prints the reply. It uses the applications'
user, and follows redirections between shards. With --to, it sends the command to a Redis server from "redis create".
It does not need redis-cli, and does not show the password in arguments or process lists.`,
		Example: `  devctl redis send SET greeting hello
  devctl redis send GET greeting
  devctl redis send --to cache INFO memory
  devctl redis send -o json CLUSTER SHARDS`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cmdutil.Exactly("COMMAND")(cmd, args)
			}
			return nil
		},
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := sess.RefuseLateStack(cmd, args[1:]); err != nil {
				return err
			}
			return runRedisSend(cmd.Context(), sess, to, format, args)
		},
	}
	cmd.Flags().SetInterspersed(false) // flags after COMMAND belong to it
	cmd.Flags().StringVar(&to, "to", "", toUsage)
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func runRedisSend(ctx context.Context, sess *session.Session, to string, format output.Format, args []string) error {
	address, credentials, encryption, err := redisAt(ctx, sess, to)
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, redisTimeout)
	defer cancel()
	answer, err := redis.Ask(limited, address, credentials, encryption, args...)
	switch {
	case err != nil && ctx.Err() != nil:
		return ctx.Err()
	case errors.As(err, new(redis.ReplyError)):
		return fmt.Errorf("redis refused %s: %w", strings.ToUpper(args[0]), err)
	case err != nil && to != "":
		return ops.WithNext(fmt.Errorf("connect to Redis server %s at %s: %w", to, address, err), sess.Command("redis show "+to)+" shows its state")
	case err != nil:
		return ops.WithNext(fmt.Errorf("connect to redis at %s: %w", address, err), sess.Command("status")+" shows the state of the cluster and its endpoint")
	}
	return sess.Write(format, answer, answerText(answer, ""))
}

// redisAt returns how to log in to a Redis server, or to the Redis Cluster if the name is empty. encryption is nil if there is none.
func redisAt(ctx context.Context, sess *session.Session, name string) (address string, credentials redis.Credentials, encryption *tls.Config, err error) {
	if name != "" {
		err = withServer(ctx, sess, name, func(out *stacks.Outputs, s api.RedisServerStatus) error {
			address, credentials = view.JoinPort(out.Endpoint.Address, s.Port), redis.Credentials{User: redisops.ServerUser, Password: s.Password}
			encryption = out.ClientTLS(s.TLS)
			return nil
		})
		return address, credentials, encryption, err
	}
	spec, out, err := sess.Standing(ctx)
	if err != nil {
		return "", credentials, nil, err
	}
	o := view.NewCluster(out, true).Redis
	if o == nil {
		return "", credentials, nil, ops.WithNext(fmt.Errorf("stack %q has no Redis Cluster", spec.Stack), "use a Redis server (--to NAME), or set devctl:redis.shards in its spec to 3, then "+sess.Command("up"))
	}
	_, err = sess.Gateway(ctx, out)
	credentials = redis.Credentials{User: o.Username, Password: o.Password}
	return view.JoinPort(out.Endpoint.Address, out.Endpoint.Port), credentials, out.ClientTLS(out.Endpoint.TLS), err
}

// answerText formats an answer as text, with nested values indented.
func answerText(v any, indent string) string {
	switch v := v.(type) {
	case nil:
		return indent + "(nil)"
	case []any:
		if len(v) == 0 {
			return indent + "(none)"
		}
		var lines []string
		for _, item := range v {
			inner := answerText(item, indent+"  ")
			lines = append(lines, indent+"- "+strings.TrimPrefix(inner, indent+"  "))
		}
		return strings.Join(lines, "\n")
	case map[string]any:
		if len(v) == 0 {
			return indent + "(none)"
		}
		var lines []string
		for _, key := range session.SortedKeys(v) {
			switch item := v[key].(type) {
			case []any, map[string]any:
				lines = append(lines, indent+key+":\n"+answerText(item, indent+"  "))
			default:
				lines = append(lines, indent+key+": "+answerText(item, ""))
			}
		}
		return strings.Join(lines, "\n")
	default:
		return indent + strings.ReplaceAll(strings.TrimRight(fmt.Sprint(v), "\r\n"), "\n", "\n"+indent)
	}
}
