package rediscmd

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/kinds"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/host"
	"devctl/internal/ops/redisops"
	"devctl/internal/redis/scan"
	"devctl/stacks"
)

func newRedisImportCommand(sess *session.Session) *cobra.Command {
	var cluster, partial, allowFull, noBackup bool
	cmd := &cobra.Command{
		Use:   "import NAME|--cluster FILE|URL",
		Short: "Copy keys from another Redis, or from an RDB file",
		Long: `Copies all keys with their expiry times, and all functions, into a Redis server or the Redis Cluster. They replace
those with the same names, and other keys stay. If the target has keys, the command asks first, and the
controllers save them in a backup. The target takes no clients until the import has ended.

A redis:// or rediss:// URL can lead to any version of Redis or Valkey, and to a cluster. This machine reads it as an
ordinary client. A number at the end of the URL selects one database. REDISCLI_AUTH can hold the password.

A file must be from Redis up to 7.2, Valkey up to 8, or "redis export". It may be compressed with gzip. "-" reads the
standard input.

The import reads the whole source into a temporary file first. If that fails, or if the target cannot store a part of
the data, nothing changes. If it fails later, the controllers bring the saved keys back.`,
		Example: `  devctl redis import cache "$OLD_REDIS_URL"
  devctl redis import cache dump.rdb
  devctl redis import --cluster rediss://old.example.com:6379/0`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args: func(cmd *cobra.Command, args []string) error {
			if cluster {
				return exactlyWithoutURLs(cmd, args, "FILE")
			}
			return exactlyWithoutURLs(cmd, args, "NAME", "FILE")
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			target, rest, err := splitTarget(cmd, args, cluster)
			if err != nil {
				return err
			}
			source, closeSource, err := openSource(cmd, sess, rest[0])
			if err != nil {
				return err
			}
			defer closeSource()
			work := redisops.Import{From: source, To: target, Partial: partial, AllowFull: allowFull, NoBackup: noBackup}
			return runImport(cmd, sess, work)
		},
	}
	cmd.Flags().BoolVar(&cluster, "cluster", false, "import into the Redis Cluster")
	cmd.Flags().BoolVar(&partial, "partial", false, "leave out what the target cannot store, such as the types of modules")
	cmd.Flags().BoolVar(&allowFull, "allow-full", false, "import keys that only fit if they replace present ones")
	cmd.Flags().BoolVar(&noBackup, "no-backup", false, "do not save the present keys first")
	return cmdutil.WithTimeout(cmd)
}

// exactlyWithoutURLs is cmdutil.Exactly with errors that show no password.
func exactlyWithoutURLs(cmd *cobra.Command, args []string, names ...string) error {
	shown := lists.Map(args, func(arg string) string {
		if isURL(arg) {
			return "URL"
		}
		return arg
	})
	return cmdutil.Exactly(names...)(cmd, shown)
}

func isURL(arg string) bool { return strings.Contains(arg, "://") }

// splitTarget returns the target that the arguments start with, and the other arguments.
func splitTarget(cmd *cobra.Command, args []string, cluster bool) (redisops.Target, []string, error) {
	if cluster {
		return "", args, nil
	}
	if len(args) == 0 || args[0] == "" || strings.ContainsAny(args[0], "./:") {
		return "", nil, cmdutil.Usagef(cmd, "the name of a Redis server must come first, or --cluster")
	}
	return redisops.Target(args[0]), args[1:], nil
}

// dataOf returns a target as something that has an owner.
func dataOf(target redisops.Target) kinds.Data {
	if target == "" {
		return kinds.Data{Kind: kinds.RedisCluster}
	}
	return kinds.Data{Kind: kinds.RedisServer, Name: string(target)}
}

func openSource(cmd *cobra.Command, sess *session.Session, from string) (source redisops.Source, release func(), err error) {
	switch {
	case from == "-":
		return redisops.File{In: sess.Streams.In}, func() {}, nil
	case isURL(from):
		server, err := scan.Parse(from, sess.Getenv("REDISCLI_AUTH"))
		if err != nil {
			return nil, nil, cmdutil.Usagef(cmd, "%v", err)
		}
		return server, func() {}, nil
	case strings.Contains(from, ":") && strings.Contains(from, "@"): // it may have a password
		if _, err := os.Stat(from); err != nil {
			return nil, nil, cmdutil.Usagef(cmd, "the source is not a file, and a URL must start with redis:// or rediss://")
		}
	}

	file, err := os.Open(from)
	if err != nil {
		return nil, nil, ops.WithNext(err, "name an RDB file, or a URL that starts with redis://")
	}
	return redisops.File{In: file}, func() { _ = file.Close() }, nil
}

func runImport(cmd *cobra.Command, sess *session.Session, work redisops.Import) (err error) {
	ctx := cmd.Context()
	if work.TempDir, err = host.DataDir(sess.Getenv); err != nil {
		return err
	}

	var done redisops.Result
	var wayBack string
	err = sess.WithControllers(ctx, func(c session.Cluster, _ *stacks.Outputs) error {
		users, err := sess.MayChange(ctx, c, dataOf(work.To))
		if err != nil {
			return err
		}
		usage, err := c.RedisUsage(ctx, string(work.To))
		if err != nil {
			return fmt.Errorf("import into %s: %w", work.To, err)
		}
		if err := confirmImport(cmd, sess, work.To, usage.Keys, users); err != nil {
			return err
		}

		work.Usage = usage
		defer sess.Display().Close()
		if done, err = work.Run(ctx, sess.Stack(c)); err != nil {
			return err
		}
		wayBack = sess.Stack(c).WayBack(ctx, work.To.Subject())
		sess.Stack(c).BackUpImport(ctx)
		return nil
	})
	if err != nil {
		return err
	}

	sess.Say("Imported %s into %s.", describeContents(done), work.To)
	if wayBack != "" {
		part := backup.PartOf(work.To.Subject())
		sess.Say("%s brings the replaced keys back.", sess.Command(backups.RestoreCommand(wayBack, part)))
	}
	if done.Expired > 0 {
		sess.Say("Left out %s that had expired.", view.KeyCount(int64(done.Expired)))
	}
	for _, loss := range done.Losses {
		sess.Warnf("left out %s.", loss)
	}
	sayNotes(sess, done)
	return nil
}

func confirmImport(cmd *cobra.Command, sess *session.Session, to redisops.Target, keys int64, users []string) error {
	if keys == 0 {
		return nil
	}
	if err := session.MayAsk(cmd, sess); err != nil {
		return err
	}
	question := fmt.Sprintf("Import into %s, which has %s? Keys with the same names are replaced, and the others stay.",
		to, view.KeyCount(keys))
	return sess.Prompt().Confirm(cmd.Context(), view.WithUsers(question, users))
}

func describeContents(r redisops.Result) string {
	text := view.KeyCount(int64(r.Keys))
	if r.Libraries > 0 {
		text += " and " + ops.Count(r.Libraries, "library", "libraries") + " of functions"
	}
	return text
}

func sayNotes(sess *session.Session, r redisops.Result) {
	for _, note := range r.Notes {
		sess.Say("%s", note)
	}
}
