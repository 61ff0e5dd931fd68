package api

import (
	"cmp"
	"fmt"
	"slices"

	"devctl/internal/base/lists"
)

// Condition is one problem of a stack, or one piece of work in progress. Programs decide by its code and severity.
// Its texts are for users, and may change in any release.
type Condition struct {
	Code     Code     `json:"code"`
	Severity Severity `json:"severity"`
	// About says what the subject is, and Subject is its name. For the stack, it is empty or names a part.
	About   About  `json:"about"`
	Subject string `json:"subject,omitempty"`
	Part    string `json:"part,omitempty"` // tells its conditions with one code apart, such as a disk or a shard
	App     string `json:"app,omitempty"`  // that owns the subject
	Node    string `json:"node,omitempty"` // where it happens
	Unit    string `json:"unit,omitempty"` // on that node
	Message string `json:"message"`        // what is wrong, in one sentence that names the subject
	Next    string `json:"next,omitempty"` // what to do, usually with a command
}

// Severity says what a condition means for the verdict.
type Severity string

// The severities.
const (
	SeverityDown     Severity = "down"     // clients are not served, so the stack is down
	SeverityDegraded Severity = "degraded" // something needs attention, so the stack is degraded
	SeverityProgress Severity = "progress" // work goes as planned
	SeverityNote     Severity = "note"     // worth knowing, but no visitor notices it
)

var worstFirst = []Severity{SeverityDown, SeverityDegraded, SeverityProgress, SeverityNote}

// About is the kind of a condition's subject.
type About string

// The kinds of subjects.
const (
	AboutStack    About = "stack"
	AboutNode     About = "node"
	AboutService  About = "service" // also a task
	AboutVolume   About = "volume"
	AboutHost     About = "host"
	AboutPostgres About = "postgres"
	AboutRedis    About = "redis" // a server, or the Redis Cluster if the subject is empty
)

// Of returns a condition with this code. subject is a name, or empty for the stack.
func (code Code) Of(subject, format string, args ...any) Condition {
	meaning := code.Meaning()
	c := Condition{
		Code:     code,
		Severity: meaning.Severity,
		About:    meaning.About,
		Subject:  subject,
		Message:  fmt.Sprintf(format, args...),
	}
	if c.About == AboutNode {
		c.Node = subject
	}
	return c
}

// On returns the condition with the node where it happens.
func (c Condition) On(node string) Condition {
	c.Node = node
	return c
}

// WithNext returns the condition with what to do about it.
func (c Condition) WithNext(format string, args ...any) Condition {
	c.Next = fmt.Sprintf(format, args...)
	return c
}

// String returns the message, and what to do.
func (c Condition) String() string {
	if c.Next == "" {
		return c.Message
	}
	return c.Message + "; " + c.Next
}

// Blocks reports whether changes of machines wait until the condition has ended.
func (c Condition) Blocks() bool { return c.Code.Meaning().Blocks }

// Conditions is a list of conditions.
type Conditions []Condition

// With returns those that have one of the codes.
func (all Conditions) With(codes ...Code) Conditions {
	return lists.Filter(all, func(c Condition) bool { return slices.Contains(codes, c.Code) })
}

// At returns those that have one of the severities.
func (all Conditions) At(severities ...Severity) Conditions {
	return lists.Filter(all, func(c Condition) bool { return slices.Contains(severities, c.Severity) })
}

// Find returns the first condition of a subject that has one of the codes.
func (all Conditions) Find(subject string, codes ...Code) (c Condition, found bool) {
	return lists.Find(all.With(codes...), func(c Condition) bool { return c.Subject == subject })
}

// Blocking returns those for which changes of machines wait.
func (all Conditions) Blocking() Conditions { return lists.Filter(all, Condition.Blocks) }

// Sentences returns each condition as text.
func (all Conditions) Sentences() (out []string) {
	for _, c := range all {
		out = append(out, c.String())
	}
	return out
}

// Verdict returns the verdict of a stack with these conditions. A severity of a later release degrades it.
func (all Conditions) Verdict() Verdict {
	switch {
	case len(all.At(SeverityDown)) > 0:
		return VerdictDown
	case len(all.At(SeverityProgress, SeverityNote)) < len(all):
		return VerdictDegraded
	}
	return VerdictHealthy
}

// Add adds conditions to the status, and sets all fields that follow from them.
func (st *Status) Add(more ...Condition) {
	st.setConditions(slices.Concat(st.Conditions, more))
	st.Verdict = st.Conditions.Verdict()
	st.Healthy = len(st.Conditions.Blocking()) == 0
}

// setConditions stores the conditions, the worst first, and the groups and sentences that users see.
func (st *Status) setConditions(all Conditions) {
	slices.SortStableFunc(all, func(a, b Condition) int {
		return cmp.Compare(slices.Index(worstFirst, a.Severity), slices.Index(worstFirst, b.Severity))
	})

	st.Conditions = append(Conditions{}, all...) // never null in JSON
	st.Groups = all.Groups()

	entries := all.Grouped()
	st.Problems = append([]string{}, entries.Sentences()...)
	st.Outages = entries.At(SeverityDown).Sentences()
	st.Notes = entries.At(SeverityProgress, SeverityNote).Sentences()
}

// Works reports whether the stack is Healthy, and nothing is down. Users and their scripts ask for that.
func (st Status) Works() bool { return st.Healthy && st.Verdict != VerdictDown }
