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
// first Ctrl-C (ctx) lets current steps finish, the second (d.Hard) stops the engine at once.
func RunOperation(ctx context.Context, s *Session, show *progress.Display, op stackstate.Operation,
	title, done string) (engine.Summary, error) {
	show.Start(title)

	stopWarning := context.AfterFunc(ctx, func() {
		show.Print(progress.Warn, "Interrupted: finishing the running steps. Ctrl-C again stops at once.")
	})
	defer stopWarning()
	stopHardWarning := context.AfterFunc(s.Hard, func() {
		show.Print(progress.Warn, "Stopping at once. Unfinished resources may be incomplete.")
	})
	defer stopHardWarning()

	view := RunView{Show: show, Busy: map[string]engine.Event{}, Interrupted: func() bool { return ctx.Err() != nil }}
	show.Wait("the engine")
	summary, err := op(ctx, view.Event)
	if summary.Op != "preview" {
		s.saveCopy()
	}

	switch {
	case err != nil:
		show.Close()
		s.addCauses(ctx, err)
		return summary, OperationError(s, summary, view.busyWith(), err)
	case summary.Changed():
		show.Done(done)
	default:
		show.Skip()
	}
	return summary, nil
}

// Operate returns RunOperation for operations of package ops.
func (s *Session) Operate(show *progress.Display) stackstate.Operate {
	return func(ctx context.Context, op stackstate.Operation, title, done string) (engine.Summary, error) {
		return RunOperation(ctx, s, show, op, title, done)
	}
}

// UpdateOnly updates the resources of one type, and nothing else. title and done are as for RunOperation.
func UpdateOnly(ctx context.Context, s *Session, spec *stacks.Spec, resourceType, title, done string) error {
	env, err := s.Rotate(ctx, spec, resourceType)
	if err != nil {
		return err
	}
	defer env.Close()
	show := s.Display()
	defer show.Close()
	_, err = RunOperation(ctx, s, show, stackstate.Operation(env.Up).ContinuedBy(s.Arguments()), title, done)
	return err
}

// OperationError says what a failed or interrupted run leaves behind, and what to do next. busy is what it was working
// on when it stopped.
func OperationError(s *Session, summary engine.Summary, busy []string, err error) error {
	failed, _ := errors.AsType[*engine.FailedError](err)
	if errors.Is(err, engine.ErrCancelled) {
		return interruptedError(s, summary, busy, failed)
	}
	if failed == nil {
		return err
	}

	next := fmt.Sprintf("%s checks this machine; the log is in %s", s.Command("doctor"), failed.Dir)
	if summary.Op != "preview" {
		next = remedy(failed) + s.Command(summary.Op) + " continues where it stopped; " + next
	}
	text := fmt.Sprintf("%s failed:%s", failed.Op, failuresText(failed))
	return ops.WithNext(&explainedError{text: text, cause: err}, next)
}

// interruptedError is OperationError after Ctrl-C. failed is nil if no step has failed.
func interruptedError(s *Session, summary engine.Summary, busy []string, failed *engine.FailedError) error {
	if summary.Op == "preview" {
		return &cmdutil.CancelledError{What: "nothing was changed"}
	}

	what := "done so far: " + changesText(summary.Changes)
	switch {
	case s.Hard.Err() != nil:
		what = stoppedText(what, failed, busy)
	case failed != nil:
		what += "; not complete:" + failuresText(failed)
	default:
		what += "; the rest was not started"
	}

	next := s.Command(summary.Op) + " continues where it stopped"
	if summary.Op == "up" {
		next += ", " + s.Command("destroy") + " removes the stack"
	}
	return ops.WithNext(&cmdutil.CancelledError{What: what}, next)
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
			half = append(half, verbs[f.Op].running+" "+resources.Noun(f.Type, f.Name))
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
			parts = append(parts, fmt.Sprintf("%d %s", n, verbs[op].done))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "nothing")
}

// verbs are the words for operations: while they run, and when they are done.
var verbs = map[engine.Op]struct{ running, done string }{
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

// Event shows one event of the engine.
func (v *RunView) Event(e engine.Event) {
	verb, changes := verbs[e.Op]
	what := resources.Noun(e.Type, e.Name)
	if e.Op == engine.OpDelete && resources.Kind(e.Type) == "Password" { // only the state has it
		changes = false
	}

	switch e.Kind {
	case engine.KindStarted:
		if !changes {
			return
		}
		v.Busy[e.URN] = e
	case engine.KindFinished:
		delete(v.Busy, e.URN)
		if changes {
			line := fmt.Sprintf("%s %s in %s", verb.done, what, progress.Elapsed(e.Elapsed))
			if e.Op == engine.OpCreate && e.Elapsed < time.Second { // such as a password
				v.Show.Detail(progress.Good, line)
			} else {
				v.Show.Print(progress.Good, line)
			}
		}
	case engine.KindFailed:
		delete(v.Busy, e.URN)
		if v.Interrupted() {
			v.Show.Print(progress.Warn, fmt.Sprintf("%s %s is not complete", verb.running, what))
		} else {
			v.Show.Print(progress.Bad, fmt.Sprintf("%s %s failed", verb.running, what)) // the run's error says why
		}
	case engine.KindDiagnostic:
		v.diagnostic(e)
		return
	default:
		return
	}

	v.update()
}

// diagnostic shows a message of the engine or of a provider.
func (v *RunView) diagnostic(e engine.Event) {
	if e.Message == EngineCancelled && v.Interrupted() {
		return // already reported in our words
	}

	level := map[string]progress.Level{engine.SeverityWarning: progress.Warn, engine.SeverityError: progress.Bad}[e.Severity]
	if e.Type == servers.GroupType { // this one resource does all the work
		v.Show.Print(level, e.Message)
		return
	}
	v.Show.Detail(level, e.Message)
}

// busyWith lists the resources in progress, in words.
func (v *RunView) busyWith() []string {
	var all []string
	for _, urn := range SortedKeys(v.Busy) {
		e := v.Busy[urn]
		all = append(all, verbs[e.Op].running+" "+resources.Noun(e.Type, e.Name))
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
		rows = append(rows, progress.Row{Key: e.URN, Cells: []string{verbs[e.Op].running, what}, Line: verbs[e.Op].running + " " + what, Since: e.Time})
	}

	v.Show.Rows(nil, rows)
	v.Show.Wait(strings.Join(names, ", "))
}
