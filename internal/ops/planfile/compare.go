package planfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/internal/base/lists"
)

// Unknown replaces the digest of a value that was not known yet when the plan was created.
const Unknown = "unknown"

// Compare lists what has changed since the plan was created, one sentence per field. It returns none if the plan may
// run. It ignores what was unknown at one of the two times.
func Compare(plan, now File) []string {
	if plan.Project != now.Project || plan.Stack != now.Stack {
		return []string{fmt.Sprintf("the plan is for stack %q of project %q, and this is stack %q of project %q", plan.Stack, plan.Project, now.Stack, now.Project)}
	}
	out := values("spec", plan.Spec, now.Spec)
	out = append(out, values("program", plan.Program, now.Program)...)
	out = append(out, digests("secrets", plan.Secrets, now.Secrets)...)
	if plan.Services != nil && now.Services != nil {
		out = append(out, digests("services", plan.Services, now.Services)...)
	}
	out = append(out, states(plan.State, now.State)...)
	out = append(out, operations(plan.Operations, now.Operations)...)
	out = append(out, running(plan.Compared, now.Compared)...)

	// Any other difference would explain this one.
	if len(out) == 0 && plan.Compared != nil && plan.Compared.Result != nil && now.Compared.Result != nil {
		out = digests("deployment", plan.Compared.Result, now.Compared.Result)
	}
	if plan.DeploymentKnown && now.DeploymentKnown {
		out = append(out, deployments(plan.Deployment, now.Deployment)...)
	}
	return out
}

// Overtaken reports whether the stack has had another deployment since the plan was created.
func Overtaken(plan, now File) bool { return len(running(plan.Compared, now.Compared)) > 0 }

// running lists what has changed on the stack. The plan would undo that, although it never showed it.
func running(was, is *Compared) []string {
	if was == nil && is == nil {
		return nil
	}
	if was == nil || is == nil {
		return []string{"stack: a deployment may have come after the plan"}
	}

	var out []string
	for _, name := range lists.Keys(was.Running, is.Running) {
		if was.Running[name] != is.Running[name] {
			out = append(out, fmt.Sprintf("stack: a deployment or a rollback has changed service %s since the plan was created", name))
		}
	}
	for _, key := range lists.Keys(was.Settings, is.Settings) {
		if was.Settings[key] != is.Settings[key] {
			out = append(out, fmt.Sprintf("stack: a deployment has changed %s since the plan was created", key))
		}
	}
	return out
}

func values(part string, was, is map[string]string) []string {
	var out []string
	for _, key := range lists.Keys(was, is) {
		before, had := was[key]
		after, has := is[key]
		switch {
		case !had:
			out = append(out, fmt.Sprintf("%s: %s was not set in the plan, is %s", part, key, after))
		case !has:
			out = append(out, fmt.Sprintf("%s: %s was %s in the plan, is not set", part, key, before))
		case before != after:
			out = append(out, fmt.Sprintf("%s: %s was %s in the plan, is %s", part, key, before, after))
		}
	}
	return out
}

// digests is values for those that cannot be shown.
func digests(part string, was, is map[string]string) []string {
	var out []string
	for _, name := range lists.Keys(was, is) {
		before, had := was[name]
		after, has := is[name]
		switch {
		case !had:
			out = append(out, fmt.Sprintf("%s: %s was not set in the plan, is set", part, name))
		case !has:
			out = append(out, fmt.Sprintf("%s: %s was set in the plan, is not set", part, name))
		case before != after:
			out = append(out, fmt.Sprintf("%s: %s has a different value than in the plan", part, name))
		}
	}
	return out
}

// maxNamed is the largest number of added or removed resources that are listed by name.
const maxNamed = 5

func states(was, is map[string]Resource) []string {
	var out, came, gone []string
	for _, urn := range lists.Keys(was, is) {
		before, had := was[urn]
		after, has := is[urn]
		switch {
		case !had:
			came = append(came, after.Label)
			continue
		case !has:
			gone = append(gone, before.Label)
			continue
		}
		changed := lists.Filter(lists.Keys(before.Properties, after.Properties), func(property string) bool {
			return before.Properties[property] != after.Properties[property]
		})
		if len(changed) > 0 {
			out = append(out, fmt.Sprintf("state: %s: %s changed since the plan was created", before.Label, strings.Join(changed, ", ")))
		}
	}
	switch {
	case len(came) > 0 && len(was) == 0:
		out = append(out, fmt.Sprintf("state: empty in the plan, now has %s", listed(came)))
	case len(came) > 0:
		out = append(out, fmt.Sprintf("state: added since the plan was created: %s", listed(came)))
	}
	if len(gone) > 0 {
		out = append(out, fmt.Sprintf("state: removed since the plan was created: %s", listed(gone)))
	}
	return out
}

func listed(names []string) string {
	if len(names) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
	}
	return strings.Join(names, ", ")
}

func operations(was, is []Operation) []string {
	before, after := map[string]Operation{}, map[string]Operation{}
	for _, o := range was {
		before[o.URN] = o
	}
	for _, o := range is {
		after[o.URN] = o
	}
	var out []string
	for _, urn := range lists.Keys(before, after) {
		b, had := before[urn]
		a, has := after[urn]
		switch {
		case !had:
			out = append(out, fmt.Sprintf("operations: would %s %s%s, which is not in the plan", a.Op, a.Label, paths(a.Diff)))
		case !has:
			out = append(out, fmt.Sprintf("operations: the plan would %s %s%s, which is no longer needed", b.Op, b.Label, paths(b.Diff)))
		case a.Op != b.Op:
			out = append(out, fmt.Sprintf("operations: the plan would %s %s, and now it would be a %s%s", b.Op, b.Label, a.Op, paths(a.Diff)))
		default:
			out = append(out, changes(b, a)...)
		}
	}
	return out
}

// paths returns the changed properties in brackets. It returns "" for a resource that is added or removed as a whole.
func paths(diff map[string]Change) string {
	if len(diff) == 0 || len(diff) > maxNamed {
		return ""
	}
	return " (" + strings.Join(slices.Sorted(maps.Keys(diff)), ", ") + ")"
}

func changes(was, is Operation) []string {
	var out []string
	for _, path := range lists.Keys(was.Diff, is.Diff) {
		before, had := was.Diff[path]
		after, has := is.Diff[path]
		switch {
		case !had:
			out = append(out, fmt.Sprintf("operations: %s %s: %s changes too, which is not in the plan", was.Op, was.Label, path))
		case !has:
			out = append(out, fmt.Sprintf("operations: %s %s: %s no longer changes", was.Op, was.Label, path))
		case before.Replaces != after.Replaces:
			out = append(out, fmt.Sprintf("operations: %s %s: the plan differs on whether %s replaces it", was.Op, was.Label, path))
		case differ(before.Old, after.Old) || differ(before.New, after.New):
			out = append(out, fmt.Sprintf("operations: %s %s: %s changes differently than in the plan", was.Op, was.Label, path))
		}
	}
	return out
}

func differ(a, b string) bool { return a != b && a != Unknown && b != Unknown }

func deployments(was, is []Deployed) []string {
	index := func(all []Deployed) map[string]Deployed {
		m := map[string]Deployed{}
		for _, d := range all {
			m[d.Unit+" on "+d.Node] = d
		}
		return m
	}
	before, after := index(was), index(is)
	var out []string
	for _, what := range lists.Keys(before, after) {
		b, had := before[what]
		a, has := after[what]
		switch {
		case !had:
			out = append(out, fmt.Sprintf("deployment: would %s %s, which is not in the plan", a.Op, what))
		case !has:
			out = append(out, fmt.Sprintf("deployment: the plan would %s %s, which is no longer needed", b.Op, what))
		case a != b:
			out = append(out, fmt.Sprintf("deployment: %s changes differently than in the plan", what))
		}
	}
	return out
}
