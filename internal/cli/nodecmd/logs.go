package nodecmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/base/journald"
	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/configcmd"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/driver/process"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/stacks"
	"devctl/units"
)

type logsOptions struct {
	follow bool
	lines  int
	since  time.Time
	all    bool   // all lines since then, not only the last ones
	host   string // set if only the requests for it are wanted
}

// journals are the logs of a stack's nodes.
type journals struct {
	stack    string
	nodes    []string
	units    []string          // without ".service"
	services []compose.Service // the stack's own
	read     func(ctx context.Context, req api.LogsRequest, stdout, stderr io.Writer) (exit int, err error)
}

func NewLogsCommand(sess *session.Session) *cobra.Command {
	var opts logsOptions
	var since string
	cmd := &cobra.Command{
		Use:   "logs NODE [UNIT...] | UNIT... | HOST",
		Short: "Show the logs of a service, a hostname, a unit or a node",
		Long: `Shows the journal of a node or of some of its units. Without a node, it shows the units on all nodes in the order of
time, and each line starts with the node's name. The name of one of your services stands for all of its instances.
You can omit ".service". On a local stack, the logs come directly from the nodes, so you can read them when no
controller answers. Otherwise, the controllers get them.

With a hostname, it shows the requests that got a status of 500 or more, or no response. They have no query strings.
With x-devctl.log_requests, it shows all requests.`,
		Example: `  devctl logs main-1 -n 50
  devctl logs data-1 redis-1
  devctl logs web --since 10m
  devctl logs redis-1 -f             # on every node that runs it
  devctl logs web -f                 # all instances of the service web
  devctl logs shop.example.com       # its failed requests
  devctl logs devctl-controller -f   # of all controllers`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cmdutil.Usagef(cmd, "node or unit is missing: usage: %s", cmd.UseLine())
			}
			if opts.lines < 0 {
				return cmdutil.Usagef(cmd, "--lines does not take \"%d\": use 0 or more", opts.lines)
			}
			if !cmd.Flags().Changed("since") {
				return nil
			}
			opts.all = !cmd.Flags().Changed("lines")
			var ok bool
			if opts.since, ok = parseSince(since, sess.Now()); !ok {
				return cmdutil.Usagef(cmd, "--since does not take %q: use an age such as 10m or 48h, or a time such as 2026-01-31T08:00:00Z", since)
			}
			opts.since = opts.since.Truncate(time.Second) // as in the lines
			return nil
		},
		ValidArgsFunction: completeLogs(sess),
		RunE:              func(cmd *cobra.Command, args []string) error { return runLogs(cmd.Context(), sess, opts, args) },
	}
	cmd.Flags().BoolVarP(&opts.follow, "follow", "f", false, "follow new lines")
	cmd.Flags().IntVarP(&opts.lines, "lines", "n", 200, "number of lines per node")
	cmd.Flags().StringVar(&since, "since", "", "show all lines since this `time`: 10m, 2026-01-31 or 2026-01-31T08:00:00Z")
	return cmd
}

func runLogs(ctx context.Context, sess *session.Session, opts logsOptions, args []string) error {
	from, mistakes, err := openJournals(ctx, sess)
	if err != nil {
		return err
	}
	args = lists.Map(args, func(name string) string { return from.ofApp(name, sess.ServiceName(name)) })
	if slices.Contains(from.nodes, args[0]) {
		return nodeLogs(ctx, sess, opts, from, args[0], args[1:])
	}
	if from.unknown(args) >= 0 && !from.hasHost(args) { // the stack may run a service that the Compose files no longer have, or that this machine cannot read
		if deployed, err := deployedJournals(ctx, sess); err == nil {
			from.services = append(from.services, deployed.services...)
			from.units = lists.Union(from.units, deployed.units)
		}
	}
	at := from.unknown(args)
	switch {
	case at < 0:
		return unitLogs(ctx, sess, opts, from, args)
	case from.hasHost(args):
		return hostLogs(ctx, sess, opts, from, args[0])
	case mistakes != nil: // it may be the name of a service
		return mistakes
	}
	unit, names := args[at], append(from.names(), from.hosts()...)
	return &cmdutil.UsageError{Command: "devctl logs", Err: fmt.Errorf("stack %q has neither a node nor a unit %q%s (nodes: %s; units: %s)",
		from.stack, unit, suggest.Hint(unit, append(from.nodes, names...)), strings.Join(from.nodes, ", "), strings.Join(names, ", "))}
}

// names returns the names of the services, and then those of the units.
func (j journals) names() []string {
	return append(lists.Union(session.ServiceNames(j.services)), j.units...)
}

// ofApp returns the name that an argument has as a service of the command's app, if there is such a service.
func (j journals) ofApp(argument, name string) string {
	if slices.Contains(j.names(), name) {
		return name
	}
	return argument
}

// isTask reports whether a name is that of a service that ends by itself.
func (j journals) isTask(name string) bool {
	return slices.ContainsFunc(j.services, func(s compose.Service) bool { return s.Name == name && s.Trigger != nil })
}

// unknown returns the index of the first name that is neither a service nor a unit, or -1.
func (j journals) unknown(names []string) int {
	return slices.IndexFunc(names, func(name string) bool { return !slices.Contains(j.names(), strings.TrimSuffix(name, ".service")) })
}

// openJournals finds the logs of the selected stack. The logs of most units must be readable even if the Compose files contain
// mistakes, which it returns separately.
func openJournals(ctx context.Context, sess *session.Session) (from journals, mistakes, err error) {
	if sess.Global.Access == "" && sess.Global.App == "" {
		spec, err := sess.Spec()
		if err != nil {
			return from, nil, err
		}
		if exec := sess.Driver(spec.Provider).Exec; exec != nil {
			from = journals{stack: spec.Stack, nodes: ops.NodeNames(spec), units: shortUnits(spec)}
			for _, spare := range spec.Spares() { // only those that run; logs must work without controllers
				if _, err := exec(ctx, spec.Stack, spare.Name, process.Options{Argv: []string{"true"}, Stdout: io.Discard, Stderr: io.Discard}); err != nil {
					from.nodes = slices.DeleteFunc(from.nodes, func(name string) bool { return name == spare.Name })
				}
			}
			from.read = func(ctx context.Context, req api.LogsRequest, stdout, stderr io.Writer) (int, error) {
				printer := journald.NewPrinter(stdout)
				command := process.Options{Argv: logsCommand(req), Stdout: printer, Stderr: stderr, Tied: req.Follow}
				code, err := exec(ctx, spec.Stack, req.Node, command)
				return code, cmp.Or(err, printer.Close())
			}
			from.services, mistakes = sess.Services().Load(spec, &compose.Vault{})
			return from, mistakes, nil
		}
	}
	from, err = deployedJournals(ctx, sess)
	return from, nil, err
}

// logsCommand returns the command that prints the lines on a node, first those that the journal has deleted. An older devctld keeps none.
func logsCommand(req api.LogsRequest) []string {
	text, _ := json.Marshal(req) // it is plain data
	oldFirst := []string{"/bin/sh", "-c", api.Daemon + ` old-logs "$0" 2>/dev/null; exec "$@"`, string(text)}
	return slices.Concat(oldFirst, req.Journalctl(), journald.Options)
}

// deployedJournals returns the logs that the controllers know.
func deployedJournals(ctx context.Context, sess *session.Session) (from journals, err error) {
	c, err := sess.Connect(ctx) // devctl ends before its connections matter
	if err != nil {
		return from, err
	}
	st, err := session.AskStatus(ctx, sess, c)
	if err != nil {
		return from, err
	}

	from.stack = st.Stack
	for _, n := range slices.Concat(st.Nodes, st.Missing) {
		from.nodes = append(from.nodes, n.Name)
		for _, u := range n.Units {
			from.units = append(from.units, strings.TrimSuffix(u.Name, ".service"))
		}
	}
	slices.Sort(from.units)
	from.units = slices.Compact(from.units)

	for _, s := range st.Services {
		service := api.Service{Name: s.Name, Instances: s.Instances, Trigger: s.Trigger, Sites: sitesAt(s.URLs)}
		from.services = append(from.services, compose.Service{Service: service})
	}
	for _, s := range st.Postgres {
		from.services = append(from.services, compose.Service{Service: api.Service{Name: s.Service()}})
	}

	from.read = func(ctx context.Context, req api.LogsRequest, stdout, _ io.Writer) (int, error) {
		return 0, c.Logs(ctx, req, stdout)
	}
	return from, nil
}

// nodeLogs prints the journal of one node. Units that devctl does not know have logs too. A name is therefore only
// wrong if it has no logs.
func nodeLogs(ctx context.Context, sess *session.Session, opts logsOptions, from journals, node string, units []string) error {
	var printed bool
	out := &lineWriter{since: opts.since, send: func(line logLine) error {
		printed = true
		_, err := sess.Streams.Out.Write(line.text)
		return err
	}}
	code, err := from.read(ctx, from.request(opts, node, units), out, sess.Streams.Err)
	out.flush()
	if err := logsError(ctx, sess, node, code, err); err != nil || printed || opts.follow || opts.lines == 0 || !opts.since.IsZero() || len(units) == 0 {
		return err
	}
	hint := ""
	for _, unit := range units {
		if !slices.Contains(from.units, strings.TrimSuffix(unit, ".service")) {
			hint += suggest.Hint(unit, from.units)
		}
	}
	return ops.WithNext(fmt.Errorf("%s has no log of %s%s", node, strings.Join(units, ", "), hint),
		sess.Command("exec "+node+" -- systemctl list-units")+" shows its units")
}

// unitLogs shows units on all nodes. The controllers know which nodes run a unit, but logs must also work when the
// controllers do not.
func unitLogs(ctx context.Context, sess *session.Session, opts logsOptions, from journals, units []string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var warning sync.Mutex
	warn := func(err error) {
		warning.Lock()
		defer warning.Unlock()
		fmt.Fprintln(sess.Streams.Err, sess.ErrStyle().Warn("warning: ")+err.Error())
	}

	failures := make([]error, len(from.nodes)) // the logs of the other nodes are still shown
	sources := readAtOnce(len(from.nodes), opts.follow, func(i int, lines chan<- logLine) {
		failures[i] = from.sendLines(ctx, sess, opts, from.nodes[i], units, lines)
		if failures[i] != nil && opts.follow { // the others may continue for hours
			warn(failures[i])
		}
	})
	printed, err := printByTime(sess.Streams.Out, sources)
	if err != nil {
		return err
	}
	if ctx.Err() != nil {
		return logsError(ctx, sess, "", 0, nil)
	}

	failed := slices.DeleteFunc(failures, func(err error) bool { return err == nil })
	switch {
	case opts.follow && len(failed) > 0:
		return ops.WithNext(errors.New("no node sends its journal any longer"), sess.Command("status")+" shows the nodes")
	case printed:
		for _, err := range failed {
			warn(err)
		}
		return nil
	case len(failed) > 0:
		return failed[0]
	case opts.host != "" && opts.lines > 0:
		sess.Say("The log has no failed request for %s. To log all requests, set x-devctl.log_requests to true.", opts.host)
		return nil
	case !opts.since.IsZero() || opts.lines == 0:
		return nil
	case len(units) == 1 && from.isTask(units[0]):
		err := fmt.Errorf("task %s has no log, because it has not run on the stack's current nodes", units[0])
		return ops.WithNext(err, "%s shows when it runs, and %s runs it now", "service show "+units[0], "run "+units[0])
	}
	return ops.WithNext(fmt.Errorf("no node of stack %q has a log of %s", from.stack, strings.Join(units, ", ")), sess.Command("status")+" shows the units")
}

// queuedLines is how far a node's reader can be ahead of the output.
const queuedLines = 32

// readAtOnce calls read for count nodes, and returns a source of lines for each. If they follow their journals, they share
// one source, because a quiet node must not delay the others. A source is closed when its readers have returned.
func readAtOnce(count int, follow bool, read func(node int, lines chan<- logLine)) (sources []chan logLine) {
	if follow {
		shared := make(chan logLine, queuedLines)
		go func() {
			defer close(shared)
			var readers sync.WaitGroup
			for node := range count {
				readers.Go(func() { read(node, shared) })
			}
			readers.Wait()
		}()
		return []chan logLine{shared}
	}

	for node := range count {
		own := make(chan logLine, queuedLines)
		sources = append(sources, own)
		go func() {
			defer close(own)
			read(node, own)
		}()
	}
	return sources
}

// sendLines reads the log of units on a node. Each line starts with the node's name.
func (j journals) sendLines(ctx context.Context, sess *session.Session, opts logsOptions, node string, units []string,
	lines chan<- logLine) error {
	send := func(line logLine) error {
		select {
		case lines <- line:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	width := slices.Max(lists.Map(j.nodes, func(name string) int { return len(name) }))
	out := &lineWriter{send: send, prefix: fmt.Sprintf("%-*s | ", width, node), since: opts.since, host: opts.host}

	var found []logLine // by a search, of which only the newest are wanted
	if opts.searches() {
		out.send = func(line logLine) error {
			found = append(found, line)
			return nil
		}
	}

	var complaint bytes.Buffer
	code, err := j.read(ctx, j.request(opts, node, units), out, &complaint)
	out.flush()
	for _, line := range found[max(0, len(found)-opts.lines):] {
		err = cmp.Or(err, send(line))
	}

	if err = logsError(ctx, sess, node, code, err); err != nil && complaint.Len() > 0 {
		return fmt.Errorf("%w: %s", err, strings.TrimSpace(complaint.String()))
	}
	return err
}

// request asks for the log lines of the named units and services on a node.
func (j journals) request(opts logsOptions, node string, names []string) api.LogsRequest {
	req := api.LogsRequest{Node: node, Lines: opts.lines, Follow: opts.follow}
	if opts.searches() {
		req.Lines = max(req.Lines, searchedLines)
	}
	if opts.all { // nodes take either a time or a number: with both, lineWriter drops the older lines
		req.Since = opts.since
	}
	for _, unit := range names {
		if i := slices.Index(session.ServiceNames(j.services), unit); i >= 0 {
			req.Units = append(req.Units, units.Patterns(j.services[i].Service)...)
		} else {
			req.Units = append(req.Units, unitFile(unit))
		}
	}
	return req
}

// logsError returns the error of reading a journal. Ctrl-C is not an error: it is how you stop following.
func logsError(ctx context.Context, sess *session.Session, node string, code int, err error) error {
	switch {
	case ctx.Err() != nil:
		return nil
	case err != nil:
		return ops.WithNext(fmt.Errorf("read the journal of %s: %w", node, err), sess.Command("status")+" shows the nodes, "+sess.Command("up")+" replaces missing ones")
	case code != 0:
		return fmt.Errorf("read the journal of %s: journalctl exited with code %d", node, code)
	}
	return nil
}

// unitFile returns a unit's full name.
func unitFile(unit string) string {
	if strings.Contains(unit, ".") {
		return unit
	}
	return unit + ".service"
}

// unitNames lists all units that devctl may run on a node of the stack. They do not depend on the images.
func unitNames(spec *stacks.Spec) []string {
	var names []string
	for _, role := range api.Roles() {
		for _, unit := range units.Node(role, units.NodeArgs{}) {
			names = append(names, unit.Name)
		}
	}
	for _, a := range configcmd.Assignments(spec, api.ServiceImages{}) {
		names = append(names, a.Unit)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// shortUnits returns the unit names without ".service".
func shortUnits(spec *stacks.Spec) []string {
	return lists.Map(unitNames(spec), func(name string) string { return strings.TrimSuffix(name, ".service") })
}

// completeLogs offers nodes and units as the first argument. After that it offers units that were not given yet.
func completeLogs(sess *session.Session) cobra.CompletionFunc {
	return completion.FromSpec(sess, func(spec *stacks.Spec, args []string) []string {
		var offers []string
		if len(args) == 0 {
			offers = ops.NodeNames(spec)
		}
		services, _ := sess.Services().Load(spec, &compose.Vault{})
		names := append(session.ServiceNames(services), unitNames(spec)...)
		return append(offers, lists.Filter(names, func(name string) bool { return !slices.Contains(args, name) })...)
	})
}
