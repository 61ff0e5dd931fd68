package statuscmd

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
)

const (
	firstSample  = time.Second // between the first two readings; processor use is their difference
	usageTimeout = 15 * time.Second
)

type topOptions struct {
	format output.Format
	order  string
	once   bool
}

func NewTopCommand(sess *session.Session) *cobra.Command {
	var opts topOptions
	orders := session.SortedKeys(unitOrders)
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show the CPU, memory and disk usage of nodes and instances",
		Long: `Shows what each node uses now, and what the instances of your services and the stack's own units use. A CPU value of
100% is one busy processor. The nodes of a local stack share this machine's processors, memory and disk.

A terminal is updated every 2 seconds. Other outputs get one reading, which takes a second. In JSON, "cpu" is the
number of busy processors, and sizes are in bytes.`,
		Example: `  devctl top
  devctl top --once --sort memory
  devctl top -o json | jq '.units[0]'`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !slices.Contains(orders, opts.order) {
				return cmdutil.Usagef(cmd, "--sort does not take %q: use one of %s", opts.order, strings.Join(orders, ", "))
			}
			return runTop(cmd.Context(), sess, opts)
		},
	}
	cmd.Flags().BoolVar(&opts.once, "once", false, "print one reading, also on a terminal")
	cmd.Flags().StringVar(&opts.order, "sort", "cpu", "`order` of the units: "+strings.Join(orders, "|"))
	cmdutil.MustRegister(cmd, "sort", cobra.FixedCompletions(orders, cobra.ShellCompDirectiveNoFileComp))
	cmdutil.AddFormat(cmd, &opts.format)
	return cmd
}

func runTop(ctx context.Context, sess *session.Session, opts topOptions) error {
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	m := meter{sess: sess, c: c, order: opts.order}
	if err := m.read(ctx, 0); err != nil {
		return err
	}
	if sess.Streams.OutTerminal && opts.format == output.Table && !opts.once && sess.Getenv("TERM") != "dumb" {
		return m.watch(ctx)
	}
	if err := m.read(ctx, firstSample); err != nil {
		return err
	}
	return sess.Write(opts.format, m.use, m.use.lines(sess.OutStyle())...)
}

// meter turns a series of counters into the current use.
type meter struct {
	sess  *session.Session
	c     session.Cluster
	order string

	counters map[string]api.NodeUsage
	use      stackUse
}

// read takes the next reading after a pause. If it fails, the last one stays.
func (m *meter) read(ctx context.Context, pause time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-m.sess.After(pause):
	}
	st, err := session.AskStatus(ctx, m.sess, m.c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	now, err := m.c.Usage(ctx)
	if err != nil {
		return err
	}
	m.use, m.counters = newStackUse(st, m.counters, now, m.order), now
	return nil
}

// watch redraws the terminal until ctx ends, which is not an error.
func (m *meter) watch(ctx context.Context) error {
	var failed error
	for pause := firstSample; ctx.Err() == nil; pause = watchEvery {
		if err := redraw(m.sess, m.use.lines(m.sess.OutStyle()), failed); err != nil {
			return err
		}
		failed = m.read(ctx, pause)
	}
	return nil
}
