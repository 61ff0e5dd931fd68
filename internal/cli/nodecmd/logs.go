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
	"devctl/internal/agent/unitlog"
	"devctl/internal/base/journald"
	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/configcmd"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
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
	// labelWidth is set if only the output of services is wanted. Each line then starts with the name of its instance.
	labelWidth int
	timestamps bool
}

// How many of a journal's last lines are searched for the wanted ones.
const (
	searchedRequests = 10000 // all hosts share the proxy's journal
	searchedOutput   = 1000  // a service shares its journal with systemd
)

// searched returns how many lines nodes send so that the last wanted ones are among them. It is 0 if they send no more than are wanted.
func (o logsOptions) searched() int {
	switch {
	case o.follow || o.all:
		return 0
	case o.host != "":
		return searchedRequests
	case o.labelWidth > 0 && o.lines < searchedOutput:
		return searchedOutput
	}
	return 0
}

// journals are the logs of a stack's nodes.
type journals struct {
	stack    string
	nodes    []string
	units    []string          // without ".service"
	services []compose.Service // the stack's own
	defaults []string          // the services that are shown if the user names none
	direct   bool              // the nodes are read without the controllers
	read     func(ctx context.Context, req api.LogsRequest, stdout, stderr io.Writer) (exit int, err error)
}

func NewLogsCommand(sess *session.Session) *cobra.Command {
	var opts logsOptions
	var since string
	cmd := &cobra.Command{
		Use:   "logs [SERVICE...] | HOST | UNIT... | NODE [UNIT...]",
		Short: "Show the logs of your services, a hostname, a unit or a node",
		Long: `Shows the output of services in the order of time. Each line starts with the name of its instance. Lines that start with
"devctl" are notes, such as why a container has ended. Without a name, it shows all services except those of preview
environments. In an app's directory, it shows the app's services.

With a node, it shows that node's journal, or the whole journal of some of its services and units, with the lines of
systemd and podman. A unit alone is shown on all nodes. You can omit ".service". On a local stack, the logs come
directly from the nodes, so you can read them when no controller answers.

With a hostname, it shows the requests that waited a second or more for their response, or got a status of 500 or more.
They have no query strings. With x-devctl.log_requests, it shows all requests.`,
		Example: `  devctl logs -f                     # all services
  devctl logs web --since 10m -t
  devctl logs worker-1 web           # with the lines of systemd and podman
  devctl logs main-1 -n 50
  devctl logs shop.example.com       # its slow and failed requests
  devctl logs devctl-controller -f   # of all controllers`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args: func(cmd *cobra.Command, _ []string) error {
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
	cmd.Flags().BoolVarP(&opts.timestamps, "timestamps", "t", false, "show the time of each line of a service")
	cmd.Flags().IntVarP(&opts.lines, "lines", "n", 200, "number of lines per node")
	cmd.Flags().StringVar(&since, "since", "", "show all lines since this `time`: 10m, 2026-01-31 or 2026-01-31T08:00:00Z")
	return cmd
}

func runLogs(ctx context.Context, sess *session.Session, opts logsOptions, args []string) error {
	from, mistakes, err := openJournals(ctx, sess)
	if err != nil {
		return err
	}
	if len(args) == 0 {
		return allLogs(ctx, sess, opts, from, mistakes)
	}

	args = lists.Map(args, func(name string) string { return from.ofApp(name, sess.ServiceName(name)) })
	if slices.Contains(from.nodes, args[0]) {
		return nodeLogs(ctx, sess, opts, from, args[0], args[1:])
	}
	if from.unknown(args) >= 0 && !from.hasHost(args) { // the stack may run a service that the Compose files no longer have, or that this machine cannot read
		if deployed, err := deployedJournals(ctx, sess); err == nil {
			from.add(deployed)
		}
	}
	at := from.unknown(args)
	switch {
	case from.areServices(args):
		return serviceLogs(ctx, sess, opts, from, args)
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

// add adds the services and the units that the controllers know.
func (j *journals) add(deployed journals) {
	j.services = append(j.services, deployed.services...)
	j.units = lists.Union(j.units, deployed.units)
	j.defaults = lists.Union(j.defaults, deployed.defaults)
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
			from = journals{stack: spec.Stack, nodes: ops.NodeNames(spec), units: shortUnits(spec), direct: true}
			for _, spare := range spec.Spares() { // only those that run; logs must work without controllers
				if _, err := exec(ctx, spec.Stack, spare.Name, process.Options{Argv: []string{"true"}, Stdout: io.Discard, Stderr: io.Discard}); err != nil {
					from.nodes = slices.DeleteFunc(from.nodes, func(name string) bool { return name == spare.Name })
				}
			}
			from.read = func(ctx context.Context, req api.LogsRequest, stdout, stderr io.Writer) (int, error) {
				printer := journald.NewPrinter(stdout)
				if req.OnlyOutput {
					printer.Keep = unitlog.IsOutput
				}
				command := process.Options{Argv: logsCommand(req), Stdout: printer, Stderr: stderr, Tied: req.Follow}
				code, err := exec(ctx, spec.Stack, req.Node, command)
				return code, cmp.Or(err, printer.Close())
			}
			from.services, mistakes = sess.Services().Load(spec, &compose.Vault{})
			if len(spec.AppList().Names) == 0 { // only the controllers know the services of apps
				from.defaults = session.ServiceNames(from.services)
			}
			return from, mistakes, nil
		}
	}
	from, err = deployedJournals(ctx, sess)
	return from, nil, err
}

// logsCommand returns the command that prints the lines on a node, first those that the journal has deleted.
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
		if s.Environment == "" && (sess.Global.App == "" || s.App == sess.Global.App) {
			from.defaults = append(from.defaults, s.Name)
		}
	}
	for _, name := range view.WithDatabases(ctx, c, st).DatabaseServices() {
		from.services = append(from.services, compose.Service{Service: api.Service{Name: name}})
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
		sess.Say("The log has no slow or failed request for %s. To log all requests, set x-devctl.log_requests to true.", opts.host)
		return nil
	case !opts.since.IsZero() || opts.lines == 0:
		return nil
	case opts.labelWidth > 0:
		sayNoOutput(sess, from, units)
		return nil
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

// sendLines reads the log of units on a node. Each line starts with the name of the node or of the instance.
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
	if opts.labelWidth > 0 {
		out.labels = &labeller{width: opts.labelWidth, timestamps: opts.timestamps}
	}

	var found []logLine // by a search, of which only the newest are wanted
	if opts.searched() > 0 {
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
	req := api.LogsRequest{Node: node, Lines: max(opts.lines, opts.searched()), Follow: opts.follow, OnlyOutput: opts.labelWidth > 0}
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
