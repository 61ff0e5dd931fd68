package rediscmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/progress"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/redis/bench"
)

const (
	maxBenchClients = 1000
	assumedFreeDisk = 2 << 30 // bytes, if no node reports its disks
)

type benchOptions struct {
	to         string
	sizes      []string
	clients    int
	duration   time.Duration
	format     output.Format
	html, girs string
	girsClient int
}

func newRedisBenchCommand(sess *session.Session) *cobra.Command {
	var o benchOptions
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Benchmark the throughput and latency of SET and GET",
		Long: `Measures SET and GET from this machine, with values from 128B to 8MiB. It prints requests per second and percentiles
of the latency. It uses the stack's Redis Cluster, or with --to a Redis server from "redis create".

Other clients get slower meanwhile, but keep their keys. The benchmark takes at most two thirds of the free memory, and
skips sizes that do not fit. It leaves half of the free disk space, and stops at the first error.

It deletes its own keys, also after Ctrl-C. If it is killed, they expire.`,
		Example: `  devctl redis bench
  devctl redis bench --to cache --html report.html
  devctl redis bench --sizes 128,4KiB --clients 10 --duration 10s -o json`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			b, err := o.load()
			if err != nil {
				return cmdutil.Usagef(cmd, "%w", err)
			}
			return runRedisBench(cmd.Context(), sess, b, o)
		},
	}
	cmd.Flags().StringVar(&o.to, "to", "", toUsage)
	cmd.Flags().StringSliceVar(&o.sizes, "sizes", nil, "`sizes` of the values; without it, each power of two from 128B to 8MiB")
	cmd.Flags().IntVar(&o.clients, "clients", 50, "connections: fewer for large values, and at least one for each shard")
	cmd.Flags().DurationVar(&o.duration, "duration", time.Minute, "time for all sizes together")
	cmd.Flags().StringVar(&o.html, "html", "", "also write a report with plots to this `file`")
	cmd.Flags().StringVar(&o.girs, "girs", "", "also write the four result files of GIRS' client into this `directory`")
	cmd.Flags().IntVar(&o.girsClient, "girs-client", 1, "`number` in the names of these files")
	cmdutil.AddFormat(cmd, &o.format)
	return cmd
}

// load checks the flags, and returns the load that they describe.
func (o benchOptions) load() (bench.Bench, error) {
	b := bench.Bench{Clients: o.clients, Duration: o.duration}
	var problems []error
	for _, text := range o.sizes {
		size, err := bench.ParseSize(text)
		if err != nil {
			problems = append(problems, fmt.Errorf("--sizes does not take %q: %w", text, err))
		}
		b.Sizes = append(b.Sizes, size)
	}
	slices.Sort(b.Sizes)
	if b.Sizes = slices.Compact(b.Sizes); len(b.Sizes) == 0 {
		b.Sizes = bench.DefaultSizes()
	}
	if o.clients < 1 || o.clients > maxBenchClients {
		problems = append(problems, fmt.Errorf("--clients does not take %d: use 1 to %d", o.clients, maxBenchClients))
	}
	if o.duration <= 0 || o.duration > time.Hour {
		problems = append(problems, fmt.Errorf("--duration does not take %s: use a time above zero, up to 1h", o.duration))
	}
	if o.girsClient < 0 {
		problems = append(problems, fmt.Errorf("--girs-client does not take %d: use 0 or more", o.girsClient))
	}
	return b, errors.Join(problems...)
}

// prepareFiles finds a wrong path before the measurement, and leaves an earlier report as it is.
func (o benchOptions) prepareFiles() error {
	if o.girs != "" {
		if err := os.MkdirAll(o.girs, 0o755); err != nil {
			return fmt.Errorf("create the folder of --girs: %w", err)
		}
	}
	if o.html == "" {
		return nil
	}
	if _, err := os.Lstat(o.html); errors.Is(err, os.ErrNotExist) {
		defer os.Remove(o.html)
	}
	file, err := os.OpenFile(o.html, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return fmt.Errorf("create the file of --html: %w", err)
	}
	return file.Close()
}

func runRedisBench(ctx context.Context, sess *session.Session, b bench.Bench, o benchOptions) (err error) {
	if b.Address, b.Login, b.TLS, err = redisAt(ctx, sess, o.to); err != nil {
		return err
	}
	if err := o.prepareFiles(); err != nil {
		return err
	}

	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	b.FreeDisk = freeDisk(c)

	b.Name = "the Redis Cluster of stack " + sess.Global.Stack
	state, grow := sess.Command("status"), "raise devctl:redis.maxmemory"
	if o.to != "" {
		b.Name = "Redis server " + o.to
		state, grow = sess.Command("redis show "+o.to), "run "+sess.Command("redis update "+o.to+" --memory SIZE")
	}

	report, err := measureWithProgress(ctx, sess, b)
	switch {
	case errors.Is(err, bench.ErrNoRoom):
		err = ops.WithNext(err, "use smaller --sizes, or "+grow)
	case errors.Is(err, bench.ErrNoDisk):
		err = ops.WithNext(err, sess.Command("top")+" shows the disks")
	case ctx.Err() == nil:
		err = ops.WithNext(err, state+" shows its state")
	}

	if len(report.Results) == 0 {
		return err
	}
	return errors.Join(err, o.write(sess, report))
}

// freeDisk returns a function that asks for the free bytes of the stack's fullest disk. Without an answer, it repeats the last one.
func freeDisk(c session.Cluster) func(context.Context) int64 {
	least := int64(assumedFreeDisk)
	return func(ctx context.Context) int64 {
		ctx, cancel := context.WithTimeout(ctx, 2*redisTimeout)
		defer cancel()
		nodes, _ := c.Usage(ctx) // Redis also works without controllers
		var free []int64
		for _, n := range nodes {
			for _, disk := range n.Disks {
				free = append(free, max(0, disk.Size-disk.Used))
			}
		}
		if len(free) > 0 {
			least = slices.Min(free)
		}
		return least
	}
}

func measureWithProgress(ctx context.Context, sess *session.Session, b bench.Bench) (bench.Report, error) {
	show := sess.Display()
	defer show.Close()
	show.Start(fmt.Sprintf("Measuring %s for %s", b.Name, progress.Elapsed(b.Duration)))
	b.Starting = func(size bench.Size) {
		show.Detail(progress.Info, fmt.Sprintf("values of %s (%d of %d)", size, slices.Index(b.Sizes, size)+1, len(b.Sizes)))
	}
	report, err := b.Run(ctx, sess.Hard)
	if err != nil {
		return report, fmt.Errorf("measure %s: %w", b.Name, err)
	}
	show.Done("Measured " + b.Name)
	return report, nil
}

// write prints the report, and writes its files.
func (o benchOptions) write(sess *session.Session, report bench.Report) error {
	g := output.NewGrid(report.Header()...)
	for _, row := range report.Rows() {
		g.Row(row...)
	}
	lines := g.Lines()
	if len(report.Skipped) > 0 {
		lines = append(lines, "", report.SkippedText())
	}
	err := sess.Write(o.format, report, lines...)
	if o.html != "" {
		err = errors.Join(err, report.WriteHTML(o.html))
	}
	if o.girs != "" {
		err = errors.Join(err, report.WriteGIRS(o.girs, o.girsClient))
	}
	return err
}
