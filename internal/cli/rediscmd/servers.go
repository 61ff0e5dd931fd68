package rediscmd

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/base/bytesize"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/nodecmd"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/kinds"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/internal/ops"
	"devctl/internal/ops/redisops"
	"devctl/internal/redis/sentinel"
	"devctl/stacks"
)

const serverTimeout = 2 * time.Minute

// serverView is a Redis server in the output of commands.
type serverView struct {
	Name     string `json:"name"`
	Instance string `json:"instance,omitempty"` // its name for the clients of mr-redis
	State    string `json:"state"`
	Problem  string `json:"problem,omitempty"` // why it or a replica does not run
	Node     string `json:"node,omitempty"`    // of its primary
	// Replicas are the nodes of its replicas.
	Replicas []string    `json:"replicas,omitempty"`
	Memory   stacks.Size `json:"memory"`
	Engine   api.Engine  `json:"engine"`
	Address  string      `json:"address"`
	Port     int         `json:"port"`
	URL      string      `json:"url"`
	TLSURL   string      `json:"tlsUrl,omitempty"` // the same with TLS
	Created  time.Time   `json:"created"`

	Settings api.RedisSettings `json:"settings"`
	Used     int64             `json:"used,omitempty"` // bytes; not in lists
	Full     bool              `json:"full,omitempty"`
}

// stateText returns the state for a table.
func (v serverView) stateText() string {
	if v.Full && v.State == api.ServerRunning {
		return "full"
	}
	return v.State
}

// newServerView describes a server behind the stack's endpoint. If s has no password, the URL hides it.
func newServerView(endpoint string, s api.RedisServerStatus) serverView {
	endpoint, s.Port = view.ForClients(endpoint, s.Port)
	v := serverView{
		Name: s.Name, State: s.State, Problem: s.Problem, Node: s.Node, Replicas: s.ReplicaNodes, Memory: stacks.Size(s.Memory), Address: endpoint, Port: s.Port,
		Created: s.Created, Instance: s.Instance, Engine: cmp.Or(s.Engine, api.EngineRedis),
		Settings: s.Effective(), Used: s.Used, Full: s.Full,
	}
	v.URL, v.TLSURL = view.LoginURLs(view.JoinPort(endpoint, s.Port), url.UserPassword(redisops.ServerUser, s.Password), s.TLS, s.Password != "")
	return v
}

func newRedisCreateCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	var timeout time.Duration
	var replicas int
	var durable bool
	var set []string
	var engine string
	memory := stacks.Size(redisservers.DefaultMemory)
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a Redis server, and print its address",
		Long: `Creates a Redis server and waits until it responds. Then it prints the URL for clients, with the password. The address
stays the same as long as the server exists. A service in a Compose file only needs "x-devctl: {redis: NAME}".

The server refuses writes when its data reaches --memory, unless its maxmemory-policy evicts keys. One node keeps its
data on disk. If that machine is lost, the server waits until the machine is back.

With --replicas, other nodes have replicas of the data. If the machine is lost, one of them takes over within seconds.
With --durable, each confirmed write is on the disk. With replicas, it refuses writes while none is connected.

On clouds, the spec must have devctl:nodes.data.disk, and your address in devctl:endpoint.clientCidrs
or portCidrs.redisServers.`,
		Example: `  devctl redis create cache
  devctl redis create sessions --memory 256MiB --replicas 2
  export REDIS_URL=$(devctl redis create queue -o json | jq -r .url)`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			settings, err := parseSettings(cmd, set, nil)
			if err != nil {
				return err
			}
			req := api.RedisServerRequest{Name: args[0], Memory: int64(memory), Replicas: &replicas, Durable: durable}
			req.Engine, req.Settings = api.Engine(engine), settings
			return applyServer(cmd.Context(), sess, "Creating", ops.Servers.CreateRedis, req, timeout, format, true)
		},
	}
	cmd.Flags().TextVar(&memory, "memory", memory, "maximum `size` of the data")
	cmd.Flags().IntVar(&replicas, "replicas", 0, "number of replicas that can take over")
	cmd.Flags().BoolVar(&durable, "durable", false, "write to the disk before a write is confirmed (slower)")
	cmd.Flags().StringVar(&engine, "engine", "", "`program` of the server: redis or valkey (default: devctl:redis.engine)")
	addSetFlag(cmd, &set)
	cmdutil.AddTimeout(cmd, &timeout, serverTimeout, "how long to wait until the server answers")
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func newRedisListCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the Redis servers",
		Long:  `Lists the Redis servers from "redis create", with their state, node and address.`,
		Example: `  devctl redis list
  devctl redis list -o json`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runRedisList(cmd.Context(), sess, format) },
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func newRedisShowCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	var secrets bool
	cmd := &cobra.Command{
		Use:   "show NAME",
		Short: "Show the state and the URL of a Redis server",
		Long: `Shows the state of a Redis server, why it does not run, and the URL for clients. The password is hidden unless you
use --show-secrets.`,
		Example: `  devctl redis show cache
  redis-cli -u "$(devctl redis show cache -o json --show-secrets | jq -r .url)"`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return withServer(cmd.Context(), sess, args[0], func(out *stacks.Outputs, s api.RedisServerStatus) error {
				if !secrets {
					s.Password = ""
				}
				return writeServer(sess, format, out, s)
			})
		},
	}
	cmd.Flags().BoolVar(&secrets, "show-secrets", false, "show the password")
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func newRedisUpdateCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	var timeout time.Duration
	var memory stacks.Size
	var set, reset []string
	var engine string
	var replicas int
	cmd := &cobra.Command{
		Use:   "update NAME [--memory SIZE] [--replicas N] [--set SETTING=VALUE] [--engine valkey]",
		Short: "Change the memory, replicas, settings or engine of a Redis server",
		Long: `Changes the maximum size of the data, the number of replicas or settings, and waits until the server has them.
Clients keep their connections, unless their primary is one of the members that go.

With --engine valkey, the members restart one at a time with all keys, and clients reconnect once. The only way back to
Redis is through a backup.`,
		Example: `  devctl redis update cache --memory 256MiB
  devctl redis update cache --replicas 1
  devctl redis update cache --set maxmemory-policy=allkeys-lru --set notify-keyspace-events=Ex`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			settings, err := parseSettings(cmd, set, reset)
			if err != nil {
				return err
			}
			req := api.RedisServerRequest{Name: args[0], Memory: int64(memory), Engine: api.Engine(engine), Settings: settings}
			if cmd.Flags().Changed("replicas") {
				req.Replicas = &replicas
			}
			if req == (api.RedisServerRequest{Name: req.Name}) {
				return cmdutil.Usagef(cmd, "--set, --reset, --engine, --memory or --replicas is missing:\n%s", cmd.Example)
			}
			return applyServer(cmd.Context(), sess, "Updating", ops.Servers.UpdateRedis, req, timeout, format, false)
		},
	}
	cmd.Flags().TextVar(&memory, "memory", memory, "maximum `size` of the data")
	cmd.Flags().IntVar(&replicas, "replicas", 0, "number of replicas that can take over")
	cmd.Flags().StringVar(&engine, "engine", "", "`program` of the server: valkey")
	addSetFlag(cmd, &set)
	cmd.Flags().StringSliceVar(&reset, "reset", nil, "give a `SETTING` its default; can be repeated")
	cmdutil.AddTimeout(cmd, &timeout, serverTimeout, "how long to wait until the server answers")
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func newRedisConnectCommand(sess *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "connect NAME [ARG...]",
		Short: "Open redis-cli for a Redis server",
		Long: `Opens redis-cli for a Redis server, or runs it with the given arguments. You do not need to install it, because it
runs on the server's node.`,
		Example: `  devctl redis connect cache
  devctl redis connect cache < commands.txt
  devctl redis connect cache --bigkeys`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args: func(cmd *cobra.Command, args []string) error {
			return cmdutil.Exactly("NAME")(cmd, args[:min(1, len(args))])
		},
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			sess.WarnOfOwner(cmd.Context(), kinds.Data{Kind: kinds.RedisServer, Name: args[0]})
			return withServer(cmd.Context(), sess, args[0], func(_ *stacks.Outputs, s api.RedisServerStatus) error {
				if s.State != api.ServerRunning {
					return ops.WithNext(fmt.Errorf("connect to Redis server %s: it is %s: %s", s.Name, s.State, cmp.Or(s.Problem, "try again in a moment")), sess.Command("redis show "+s.Name)+" shows its state")
				}
				if sess.Global.Access != "" && sess.Access.Role != api.Admin {
					return nodecmd.AttachRelayed(cmd.Context(), sess, api.ExecRequest{
						Action: redisservers.ExecClient, Node: s.Node, Name: s.Name, Number: 1 + rand.N[uint16](math.MaxUint16),
						Argv: append([]string{"redis-cli"}, args[1:]...),
					})
				}
				enter := nodecmd.EnterContainer(sess, fmt.Sprintf("%s%s-%d", api.InstancePrefix, s.Service(), max(1, s.Primary)), "--env=REDISCLI_AUTH")
				return nodecmd.RunOnNode(cmd.Context(), sess, s.Node, slices.Concat(enter, []string{"redis-cli", "-s", sentinel.ServerSocket}, args[1:]), "REDISCLI_AUTH="+s.Password)
			})
		},
	}
	return sess.PassAfterName(cmd)
}

func newRedisDeleteCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	var timeout time.Duration
	var noBackup bool
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a Redis server and its data",
		Long: `Deletes a Redis server and all its data, after you have confirmed it. It waits until the name is free again.

The controllers first disconnect its clients. If it has keys, they take a backup and check it. If that fails, nothing is
deleted, and clients can connect again. --no-backup skips these steps.`,
		Example: `  devctl redis delete cache
  devctl redis delete cache --yes`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: sess.Asking(func(cmd *cobra.Command, args []string) error {
			return runRedisDelete(cmd.Context(), sess, args[0], noBackup, timeout, format)
		}),
	}
	cmd.Flags().BoolVar(&noBackup, "no-backup", false, "skip the backup")
	cmdutil.AddTimeout(cmd, &timeout, serverTimeout, "how long to wait until the data is deleted")
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

// withServer calls use with one Redis server and its password.
func withServer(ctx context.Context, sess *session.Session, name string, use func(out *stacks.Outputs, s api.RedisServerStatus) error) error {
	return sess.WithControllers(ctx, func(c session.Cluster, out *stacks.Outputs) error {
		found, err := c.RedisServers(ctx, name)
		if err != nil {
			return err
		}
		return use(out, found[0])
	})
}

// applyServer creates or updates a server, waits until it answers, and prints how to use it. secrets shows the password.
func applyServer(ctx context.Context, sess *session.Session, action string, change redisops.Change, req api.RedisServerRequest, timeout time.Duration, format output.Format, secrets bool) error {
	return sess.WithStack(ctx, func(s ops.Stack, out *stacks.Outputs) error {
		ready, err := redisops.Apply(ctx, s, action, change, req, out, timeout)
		if err != nil {
			return err
		}
		if !secrets {
			ready.Password = ""
		}
		return writeServer(sess, format, out, ready)
	})
}

// hostLabel returns the heading for the node of a Redis server.
func hostLabel(out *stacks.Outputs) string {
	if len(out.Disks) > 0 {
		return "node"
	}
	return "worker"
}

func writeServer(sess *session.Session, format output.Format, out *stacks.Outputs, status api.RedisServerStatus) error {
	s := newServerView(out.Endpoint.Address, status)
	g := output.NewGrid()
	g.Row("url", s.URL)
	if s.TLSURL != "" && s.TLSURL != s.URL {
		g.Row("with TLS", s.TLSURL)
	}
	g.Row("memory", s.Memory.String())
	if s.Used > 0 {
		g.Row("used", bytesize.Rounded(s.Used))
	}
	if s.Settings.Eviction != api.NoEviction {
		g.Row(api.RedisEviction, s.Settings.Eviction)
	}
	if s.Settings.Events != api.NoEvents {
		g.Row(api.RedisEvents, s.Settings.Events)
	}
	if s.Engine != api.EngineRedis {
		g.Row("engine", string(s.Engine))
	}
	g.Row("state", s.stateText())
	g.Optional(hostLabel(out), s.Node)
	g.Optional("replicas", tally(s.Replicas))
	g.Optional("problem", s.Problem)
	return output.Write(sess.Streams.Out, format, s, g.Write)
}

func runRedisList(ctx context.Context, sess *session.Session, format output.Format) error {
	return sess.WithControllers(ctx, func(c session.Cluster, out *stacks.Outputs) error {
		found, err := c.RedisServers(ctx, "")
		if err != nil {
			return err
		}
		all := []serverView{}
		for _, s := range found {
			all = append(all, newServerView(out.Endpoint.Address, s))
		}
		g := output.NewGrid("NAME", "STATE", "MEMORY", strings.ToUpper(hostLabel(out)), "REPLICAS", "ADDRESS")
		for _, s := range all {
			if s.Instance != "" {
				s.Name = s.Instance + " (" + s.Name + ")"
			}
			g.Row(s.Name, s.stateText(), s.Memory.String(), s.Node, tally(s.Replicas), view.JoinPort(s.Address, s.Port))
		}
		return sess.WriteList(format, all, g, "There are no Redis servers yet. %s creates one.", sess.Command("redis create NAME"))
	})
}

func runRedisDelete(ctx context.Context, sess *session.Session, name string, noBackup bool, timeout time.Duration, format output.Format) error {
	return sess.WithControllers(ctx, func(c session.Cluster, out *stacks.Outputs) error {
		found, err := c.RedisServers(ctx, name)
		if err != nil {
			return err
		}
		users, err := sess.MayChange(ctx, c, kinds.Data{Kind: kinds.RedisServer, Name: name})
		if err != nil {
			return err
		}
		question := fmt.Sprintf("Delete Redis server %s, with all its data?", name)
		if err := sess.Prompt().Confirm(ctx, view.WithUsers(question, users)); err != nil {
			return err
		}
		show := sess.Display()
		defer show.Close()
		if err := redisops.Delete(ctx, sess.Stack(c), found[0].RedisServer, noBackup, timeout); err != nil {
			return err
		}
		gone := api.RedisServerStatus{RedisServer: found[0].RedisServer, State: "deleted", TLS: found[0].TLS}
		return sess.Write(format, newServerView(out.Endpoint.Address, gone))
	})
}

// tally lists nodes, and names each only once: "worker-1 (2), worker-2".
func tally(nodes []string) string {
	counts := map[string]int{}
	var names []string
	for _, n := range nodes {
		if counts[n]++; counts[n] == 1 {
			names = append(names, n)
		}
	}
	for i, n := range names {
		if counts[n] > 1 {
			names[i] = fmt.Sprintf("%s (%d)", n, counts[n])
		}
	}
	return strings.Join(names, ", ")
}
