package api

import (
	"cmp"
	"fmt"
	"strings"

	"devctl/internal/base/lists"
)

// fewSubjects is how many subjects with one code are listed one by one. More of them usually have one cause.
const fewSubjects = 3

// Group is one condition, or stands for many with the same code and severity. It then has no subject, and its message
// has their number and an example.
type Group struct {
	Condition
	// Subjects are the names of the many.
	Subjects []string `json:"subjects,omitempty"`
}

// Groups returns the conditions in their order. Those that more than a few subjects have become one entry.
func (all Conditions) Groups() (out []Group) {
	alike := map[Condition]Conditions{}
	for _, c := range all {
		alike[c.common()] = append(alike[c.common()], c)
	}
	subjects := map[Condition][]string{}
	for common, members := range alike {
		subjects[common] = lists.Union(lists.Map(members, Condition.name))
	}

	grouped := map[Condition]bool{}
	for _, c := range all {
		common := c.common()
		switch {
		case len(subjects[common]) <= fewSubjects:
			out = append(out, Group{Condition: c})
		case !grouped[common]:
			grouped[common] = true
			out = append(out, groupOf(c, subjects[common]))
		}
	}
	return out
}

// Grouped returns the Groups without their subjects.
func (all Conditions) Grouped() Conditions {
	return lists.Map(all.Groups(), func(g Group) Condition { return g.Condition })
}

// common returns what a condition shares with the others of its group.
func (c Condition) common() Condition {
	return Condition{Code: c.Code, Severity: c.Severity, About: c.About}
}

// name returns the subject, or else the part or the node.
func (c Condition) name() string { return cmp.Or(c.Subject, c.Part, c.Node) }

func groupOf(example Condition, subjects []string) Group {
	plurals := map[About]string{AboutStack: "parts", AboutPostgres: "PostgreSQL servers", AboutRedis: "Redis servers"}
	plural := cmp.Or(plurals[example.About], string(example.About)+"s")
	switch {
	case example.Subject != "":
	case example.Part != "":
		plural = "parts"
	default:
		plural = "nodes"
	}

	named := strings.Join(subjects, ", ")
	if more := len(subjects) - fewSubjects; more > 1 {
		named = fmt.Sprintf("%s and %d more", strings.Join(subjects[:fewSubjects], ", "), more)
	}

	g := Group{Condition: example.common(), Subjects: subjects}
	g.Message = fmt.Sprintf("%d %s (%s), for example: %s", len(subjects), plural, named, example.Message)
	g.Next = example.Next
	return g
}
