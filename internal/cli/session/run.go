package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api/facts"
	"devctl/components/servers"
	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/progress"
	"devctl/internal/clouds"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/resources"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// RunOperation runs the engine and shows its progress. title and done name the step while it runs and afterwards. The
// first Ctrl-C (ctx) lets current steps finish, the second (d.hard) stops the engine at once.
func RunOperation(ctx context.Context, d *Session, show *progress.Display, op stackstate.Operation, title, done string) (engine.Summary, error) {
	show.Start(title)
	told := context.AfterFunc(ctx, func() {
		show.Print(progress.Warn, "Interrupted: finishing the running steps. Ctrl-C again stops at once.")
	})
	defer told()
	toldHard := context.AfterFunc(d.Hard, func() {
		show.Print(progress.Warn, "Stopping at once. Unfinished resources may be incomplete.")
	})
	defer toldHard()
	view := RunView{Show: show, Busy: map[string]engine.Event{}, Interrupted: func() bool { return ctx.Err() != nil }}
	show.Wait("the engine")
	summary, err := op(ctx, view.Event)
	if summary.Op != "preview" {
		d.saveCopy()
	}
	switch {
	case err != nil:
		show.Close()
		d.addCauses(ctx, err)
		return summary, OperationError(d, summary, view.busyWith(), err)
	case summary.Changed():
		show.Done(done)
	default:
		show.Skip()
	}
	return summary, nil
}

// Operate returns RunOperation for operations of package ops.
func (d *Session) Operate(show *progress.Display) stackstate.Operate {
	return func(ctx context.Context, op stackstate.Operation, title, done string) (engine.Summary, error) {
		return RunOperation(ctx, d, show, op, title, done)
	}
}

// UpdateOnly updates the resources of one type, and nothing else. title and done are as for RunOperation.
func UpdateOnly(ctx context.Context, d *Session, spec *stacks.Spec, resourceType, title, done string) error {
	env, err := d.Rotate(ctx, spec, resourceType)
	if err != nil {
		return err
	}
	defer env.Close()
	show := d.Display()
	defer show.Close()
	_, err = RunOperation(ctx, d, show, stackstate.Operation(env.Up).ContinuedBy(d.Arguments()), title, done)
	return err
}

// OperationError says what a failed or interrupted run leaves behind, and what to do next. busy is what it was working
// on when it stopped.
func OperationError(d *Session, summary engine.Summary, busy []string, err error) error {
	again := d.Command(summary.Op)
	var failed *engine.FailedError
	switch {
	case errors.Is(err, engine.ErrCancelled):
		if summary.Op == "preview" {
			return &cmdutil.CancelledError{What: "nothing was changed"}
		}
		next := again + " continues where it stopped"
		if summary.Op == "up" {
			next += ", " + d.Command("destroy") + " removes the stack"
		}
		what := "done so far: " + changesText(summary.Changes)
		errors.As(err, &failed)
		switch {
		case d.Hard.Err() != nil:
			what = stoppedText(what, failed, busy)
		case failed != nil:
			what += "; not complete:" + failuresText(failed)
		default:
			what += "; the rest was not started"
		}
		return ops.WithNext(&cmdutil.CancelledError{What: what}, next)
	case errors.As(err, &failed):
		text := fmt.Sprintf("%s failed:%s", failed.Op, failuresText(failed))
		next := remedy(failed) + again + " continues where it stopped; "
		if summary.Op == "preview" {
			next = ""
		}
		return ops.WithNext(&explainedError{text: text, cause: err}, fmt.Sprintf("%s%s checks this machine; the log is in %s", next, d.Command("doctor"), failed.Dir))
	}
	return err
}

// remedy says what to do before running the command again, if running it again is not enough.
func remedy(failed *engine.FailedError) string {
	for _, cloud := range facts.Names() {
		for part, what := range clouds.Driver(cloud).Remedies {
			if strings.Contains(failed.Error(), part) {
				return what + "; then "
			}
		}
	}
	return ""
}

func failuresText(failed *engine.FailedError) string {
	var b strings.Builder
	for _, f := range failed.Failures {
		what := ""
		if f.Name != "" {
			what = fmt.Sprintf("%s %s: ", f.Op, resources.Noun(f.Type, f.Name))
		}
		b.WriteString("\n  " + what + strings.ReplaceAll(strings.TrimSpace(f.Message), "\n", "\n    "))
	}
	return b.String()
}

// stoppedText says what a stopped run leaves half done. This is what failed because of the stop, and what the engine
// had not reported yet.
func stoppedText(done string, failed *engine.FailedError, busy []string) string {
	half := slices.Clone(busy)
	if failed != nil {
		for _, f := range failed.Failures {
			half = append(half, verbs[f.Op][0]+" "+resources.Noun(f.Type, f.Name))
		}
	}
	if len(half) == 0 {
		return done + "; the rest was not started"
	}
	slices.Sort(half)
	return done + "; may be incomplete: " + strings.Join(slices.Compact(half), ", ")
}

// changesText counts the changes: "2 created, 1 updated".
func changesText(changes map[engine.Op]int) string {
	var parts []string
	for _, op := range resources.Changing {
		if n := changes[op]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, verbs[op][1]))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "nothing")
}

// verbs are the words for operations: while they run, and when they are done.
var verbs = map[engine.Op][2]string{
	engine.OpCreate:         {"creating", "created"},
	engine.OpUpdate:         {"updating", "updated"},
	engine.OpReplace:        {"replacing", "replaced"},
	engine.OpDelete:         {"deleting", "deleted"},
	engine.OpDeleteReplaced: {"deleting the old", "deleted the old"},
}

// EngineCancelled is the engine's message about an interrupt.
const EngineCancelled = "update canceled"

// RunView shows the engine's events as progress.
type RunView struct {
	Show *progress.Display
	Busy map[string]engine.Event // resources in progress, by URN
	// Interrupted reports whether you asked to stop the run.
	Interrupted func() bool
}

func (v *RunView) Event(e engine.Event) {
	verb, changes := verbs[e.Op]
	what := resources.Noun(e.Type, e.Name)
	switch e.Kind {
	case engine.KindStarted:
		if !changes {
			return
		}
		v.Busy[e.URN] = e
	case engine.KindFinished:
		delete(v.Busy, e.URN)
		if changes {
			line := fmt.Sprintf("%s %s in %s", verb[1], what, progress.Elapsed(e.Elapsed))
			if e.Op == engine.OpCreate && e.Elapsed < time.Second { // such as a password
				v.Show.Detail(progress.Good, line)
			} else {
				v.Show.Print(progress.Good, line)
			}
		}
	case engine.KindFailed:
		delete(v.Busy, e.URN)
		level, end := progress.Bad, "failed" // the run's error says why
		if v.Interrupted() {
			level, end = progress.Warn, "is not complete"
		}
		v.Show.Print(level, fmt.Sprintf("%s %s %s", verb[0], what, end))
	case engine.KindDiagnostic:
		if e.Message == EngineCancelled && v.Interrupted() {
			return // already reported in our words
		}
		level := map[string]progress.Level{engine.SeverityWarning: progress.Warn, engine.SeverityError: progress.Bad}[e.Severity]
		if e.Type == servers.GroupType { // this one resource does all the work
			v.Show.Print(level, e.Message)
			return
		}
		v.Show.Detail(level, e.Message)
		return
	default:
		return
	}
	v.update()
}

// busyWith lists the resources in progress, in words.
func (v *RunView) busyWith() []string {
	var all []string
	for _, urn := range SortedKeys(v.Busy) {
		e := v.Busy[urn]
		all = append(all, verbs[e.Op][0]+" "+resources.Noun(e.Type, e.Name))
	}
	return all
}

func (v *RunView) update() {
	busy := lists.Map(SortedKeys(v.Busy), func(urn string) engine.Event { return v.Busy[urn] })
	slices.SortStableFunc(busy, func(a, b engine.Event) int { return a.Time.Compare(b.Time) })
	var rows []progress.Row
	var names []string
	for _, e := range busy {
		what := resources.Noun(e.Type, e.Name)
		names = append(names, what)
		rows = append(rows, progress.Row{Key: e.URN, Cells: []string{verbs[e.Op][0], what}, Line: verbs[e.Op][0] + " " + what, Since: e.Time})
	}
	v.Show.Rows(nil, rows)
	v.Show.Wait(strings.Join(names, ", "))
}
