package nodecmd

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/internal/agent/unitlog"
	"devctl/internal/base/journald"
	"devctl/internal/base/lists"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/units"
)

// allLogs shows the services that the user means without naming any. mistakes are those in the Compose files.
func allLogs(ctx context.Context, sess *session.Session, opts logsOptions, from journals, mistakes error) error {
	if from.direct && (len(from.defaults) == 0 || mistakes != nil) {
		deployed, err := deployedJournals(ctx, sess)
		if err != nil {
			return cmp.Or(mistakes, err)
		}
		from.add(deployed)
	}

	if len(from.defaults) == 0 {
		return ops.WithNext(fmt.Errorf("%s has no services", sess.Subject()), "%s shows the journal of a node", "logs main-1")
	}
	return serviceLogs(ctx, sess, opts, from, from.defaults)
}

// serviceLogs shows the output of services on all nodes.
func serviceLogs(ctx context.Context, sess *session.Session, opts logsOptions, from journals, names []string) error {
	opts.labelWidth = len(unitlog.NoteProgram)
	for _, name := range names {
		service, _ := from.service(name)
		if service.Trigger == nil {
			name += "-" + strconv.Itoa(service.MaxInstances())
		}
		opts.labelWidth = max(opts.labelWidth, len(name))
	}
	return unitLogs(ctx, sess, opts, from, names)
}

func (j journals) service(name string) (compose.Service, bool) {
	return lists.Find(j.services, func(s compose.Service) bool { return s.Name == name })
}

// areServices reports whether each name is that of a service or a database.
func (j journals) areServices(names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool {
		_, found := j.service(name)
		return !found
	})
}

// sayNoOutput explains an empty log. It is not an error, because many programs are quiet.
func sayNoOutput(sess *session.Session, from journals, names []string) {
	sess.Say("The stack's current nodes have no output of %s.", strings.Join(names, ", "))
	if service, _ := from.service(names[0]); len(names) == 1 && service.Trigger != nil {
		sess.Say("%s shows when it runs, and %s runs it now.", sess.Command("service show "+names[0]), sess.Command("run "+names[0]))
	}
}

// labeller gives the lines of one node the names of their instances, as Docker Compose does.
type labeller struct {
	width      int
	timestamps bool

	prefix string // of the current entry; empty if that is left out
}

// first returns the prefix and the text of an entry's first line. The text is nil for an entry of systemd or podman, which
// nodes still send among their oldest lines.
func (l *labeller) first(line journald.Parsed) (prefix string, text []byte) {
	_, label := units.InstanceOf(line.Program)
	isNote := unitlog.IsNote(line.Program)
	if isNote {
		label = unitlog.NoteProgram
	}
	if label == "" {
		l.prefix = ""
		return "", nil
	}

	l.prefix = l.padded(label)
	if l.timestamps || isNote {
		l.prefix += line.Time.Format(time.RFC3339) + " "
	}
	return l.prefix, []byte(line.Message)
}

// further is first for a line without a time.
func (l *labeller) further(line []byte) (prefix string, text []byte) {
	text, continues := bytes.CutPrefix(line, []byte(journald.Indent))
	switch {
	case !continues: // the node itself says something
		return l.padded(unitlog.NoteProgram), line
	case l.prefix == "":
		return "", nil
	}
	return l.prefix, text
}

func (l *labeller) padded(label string) string { return fmt.Sprintf("%-*s | ", l.width, label) }
