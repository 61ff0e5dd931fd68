package engine

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/auto/events"
	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
	"github.com/pulumi/pulumi/sdk/v3/go/common/diag/colors"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"

	"devctl/internal/base/lists"
)

// unknownPlaceholder is the engine's placeholder for a value that is not known before the update.
const unknownPlaceholder = "04da6b54-80e4-46f7-96ec-b56ff0331ba9"

// translator converts the engine's events of one run into Events.
type translator struct {
	op       string
	begun    time.Time
	started  map[string]time.Time // by operation and URN
	reasons  map[string]string    // by URN: errors that the engine reported before the failed operation
	changes  map[Op]int
	failures []Failure
}

func newTranslator(op string) *translator {
	return &translator{op: op, begun: time.Now(), started: map[string]time.Time{}, reasons: map[string]string{}, changes: map[Op]int{}}
}

// translate converts an event. It returns false for events without useful information.
func (t *translator) translate(e events.EngineEvent) (Event, bool) {
	switch {
	case e.Error != nil:
		// The stream broke because pulumi exited. Its exit status says why.
		return Event{}, false
	case e.ResourcePreEvent != nil:
		return t.pre(e.ResourcePreEvent.Metadata, e.ResourcePreEvent.Planning)
	case e.ResOutputsEvent != nil:
		return t.outputs(e.ResOutputsEvent.Metadata, e.ResOutputsEvent.Planning)
	case e.ResOpFailedEvent != nil:
		return t.failed(e.ResOpFailedEvent.Metadata)
	case e.DiagnosticEvent != nil:
		return t.diagnostic(*e.DiagnosticEvent)
	case e.ErrorEvent != nil:
		return t.diagnostic(apitype.DiagnosticEvent{Message: e.ErrorEvent.Error, Severity: SeverityError})
	case e.SummaryEvent != nil:
		ev := t.event(KindSummary)
		ev.Elapsed, ev.Changes = ev.Time.Sub(t.begun), maps.Clone(t.changes)
		return ev, true
	}
	return Event{}, false
}

// event returns an event with the current time, because the engine's timestamps only have seconds.
func (t *translator) event(k Kind) Event { return Event{Time: time.Now(), Kind: k} }

// resource returns an event for a resource. It returns false for the engine's internal resources.
func (t *translator) resource(k Kind, m apitype.StepEventMetadata) (Event, bool) {
	op, ok := operation(m.Op)
	if !ok || structural(m.Type) {
		return Event{}, false
	}
	e := t.event(k)
	e.Op, e.URN, e.Type, e.Name = op, flat(m.URN), m.Type, urnName(m.URN)
	return e, true
}

func operation(op apitype.OpType) (Op, bool) {
	switch op {
	case apitype.OpSame:
		return OpSame, true
	case apitype.OpCreate, apitype.OpImport:
		return OpCreate, true
	case apitype.OpUpdate:
		return OpUpdate, true
	case apitype.OpDelete, apitype.OpDiscardReplaced, apitype.OpReadDiscard:
		return OpDelete, true
	case apitype.OpReplace, apitype.OpCreateReplacement, apitype.OpImportReplacement:
		return OpReplace, true
	case apitype.OpDeleteReplaced:
		return OpDeleteReplaced, true
	case apitype.OpRead, apitype.OpReadReplacement:
		return OpRead, true
	case apitype.OpRefresh:
		return OpRefresh, true
	}
	return "", false
}

// pre converts the start of a step. In a preview that is the whole step. A replacement has three steps: creating the
// new resource, deleting the old one, and "replace", which does nothing but has all differences.
func (t *translator) pre(m apitype.StepEventMetadata, planning bool) (Event, bool) {
	k := KindStarted
	if planning {
		k = KindPlanned
	}
	e, ok := t.resource(k, m)
	logical := m.Op == apitype.OpReplace
	if _, replaced := t.started[string(OpReplace)+e.URN]; planning && e.Op == OpDeleteReplaced && m.Old != nil && m.Old.Delete && !replaced {
		// An interrupted run has only created the new resource. This run completes the replacement.
		e.Op, logical, m.New = OpReplace, true, m.Old
	}
	if !ok || planning && e.Op == OpReplace && !logical || planning && e.Op == OpDeleteReplaced || !planning && logical {
		return Event{}, false
	}
	if m.New != m.Old {
		m.Old = withRealSets(m.Old)
	}
	e.Diff = diff(m)
	t.started[string(e.Op)+e.URN] = e.Time
	if planning {
		t.changes[e.Op]++
		if m.Old != nil {
			e.Old, e.OldOutputs = inputs(m.Old.Inputs), inputs(m.Old.Outputs)
		}
		if m.New != nil {
			e.New = inputs(m.New.Inputs)
		}
	}
	return e, true
}

func (t *translator) outputs(m apitype.StepEventMetadata, planning bool) (Event, bool) {
	e, ok := t.resource(KindFinished, m)
	if !ok || planning || m.Op == apitype.OpReplace {
		return Event{}, false
	}
	e.Elapsed = t.elapsed(e)
	if t.op == "refresh" && e.Op == OpUpdate {
		m.Old, m.New = withRealSets(m.Old), withRealSets(m.New)
		// Some providers report a difference after a refresh if only the order or empty values differ.
		if e.Diff = detailed(m); len(e.Diff) == 0 && len(m.DetailedDiff) > 0 {
			e.Op = OpSame
		}
	}
	if e.Op != OpDeleteReplaced {
		t.changes[e.Op]++
	}
	return e, true
}

func (t *translator) failed(m apitype.StepEventMetadata) (Event, bool) {
	e, ok := t.resource(KindFailed, m)
	if !ok {
		return Event{}, false
	}
	e.Elapsed, e.Severity, e.Message = t.elapsed(e), SeverityError, t.reasons[e.URN]
	delete(t.reasons, e.URN)
	t.failures = append(t.failures, Failure{URN: e.URN, Type: e.Type, Name: e.Name, Op: e.Op, Message: e.Message})
	return e, true
}

func (t *translator) elapsed(e Event) time.Duration {
	began, known := t.started[string(e.Op)+e.URN]
	if !known {
		return 0
	}
	return e.Time.Sub(began)
}

// interrupted is the start of the engine's warning about creations that were in progress when a run was killed. It asks
// the user to check them, but the providers do this with labels. The list stays in the state. To remove it, devctl
// would have to write the state without a lock, and could overwrite the changes of another machine.
const interrupted = "Attempting to deploy or update resources with "

// diagnostic converts a message. It saves the error of a resource for the failed event that follows.
func (t *translator) diagnostic(d apitype.DiagnosticEvent) (Event, bool) {
	e := t.event(KindDiagnostic)
	e.Message = message(d)
	e.Severity = strings.TrimSuffix(d.Severity, "#err")
	if d.Ephemeral || e.Message == "" || e.Severity == "debug" || strings.HasPrefix(e.Message, interrupted) {
		return Event{}, false
	}
	if d.URN != "" && resource.URN(d.URN).IsValid() {
		e.URN, e.Type, e.Name = flat(d.URN), string(resource.URN(d.URN).Type()), urnName(d.URN)
	}
	if e.Severity != SeverityError {
		return e, true
	}
	if e.URN != "" && e.Type != string(resource.RootStackType) {
		t.reasons[e.URN] = join(t.reasons[e.URN], e.Message)
		return Event{}, false
	}
	e.URN, e.Type, e.Name = "", "", ""
	switch e.Message {
	case "update failed", "preview failed": // the resources explain this
		return Event{}, false
	case "update canceled", "preview canceled": // ErrCancelled says this
		return Event{}, false
	}
	t.failures = append(t.failures, Failure{Message: e.Message})
	return e, true
}

// unsaid returns errors of resources without a failed operation, for example from a check or a diff.
func (t *translator) unsaid() []Failure {
	return lists.Map(slices.Sorted(maps.Keys(t.reasons)), func(urn string) Failure {
		return Failure{URN: urn, Type: string(resource.URN(urn).Type()), Name: urnName(urn), Op: "check", Message: t.reasons[urn]}
	})
}

func join(a, b string) string {
	if a == "" || a == b {
		return b
	}
	return a + "; " + b
}

// wrapping matches the text that the engine, the SDK, gRPC and providers add to every error.
var wrapping = regexp.MustCompile(`^(error: |warning: |rpc error: code = \w+ desc = |an unhandled error occurred: |program failed: |\d+ errors? occurred:\s*\* |` +
	`\S+\.go:\d+: |sdk\.helper_schema: |\s+)+|: provider=\S+@\S+\s*$`)

// message returns the text of a diagnostic without colours and wrapping.
func message(d apitype.DiagnosticEvent) string {
	text := wrapping.ReplaceAllString(colors.Never.Colorize(d.Message), "")
	return strings.TrimSpace(strings.ReplaceAll(text, "\n\t* ", "; "))
}

// inputs returns the inputs of a resource with masked secrets, or the ones in the state.
func inputs(of map[string]any) map[string]any {
	if of == nil {
		return nil
	}
	return masked(of).(map[string]any)
}

// text formats a value: strings unchanged, others as JSON.
func text(v any) string {
	v = masked(v)
	switch v := v.(type) {
	case string:
		return v
	case nil:
		return ""
	}
	data, err := json.Marshal(v)
	if err != nil {
		return "[unreadable]"
	}
	return string(data)
}

// hidden replaces secrets.
const hidden = "[secret]"

// internal is the start of the names of data that providers and the SDK keep for themselves in properties.
const internal = "__"

// masked replaces secrets and unknown values with placeholders, and removes internal data.
func masked(v any) any {
	switch v := v.(type) {
	case string:
		if v == unknownPlaceholder {
			return "[unknown]"
		}
	case []any:
		out := make([]any, len(v))
		for i := range v {
			out[i] = masked(v[i])
		}
		return out
	case map[string]any:
		if v[resource.SigKey] == resource.SecretSig {
			return hidden
		}
		out := map[string]any{}
		for key := range v {
			if !strings.HasPrefix(key, internal) {
				out[key] = masked(v[key])
			}
		}
		return out
	}
	return v
}
