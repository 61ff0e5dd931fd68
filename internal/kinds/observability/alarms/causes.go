package alarms

import (
	"cmp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// explained holds back the findings that planned work or another finding explains. An outage names a cause that is
// not one, and the services that it takes down.
func (v survey) explained(all []finding) []finding {
	byCode := map[api.Code][]int{}
	for i, f := range all {
		byCode[f.Code] = append(byCode[f.Code], i)
	}

	out := slices.Clone(all)
	alsoDown := map[int][]string{}
	for i, f := range all {
		out[i].held = f.held || v.isPlanned(f) || v.crashLoops(f)
		var named *finding
		for _, code := range f.Code.Alarm().HiddenBy {
			at, found := lists.Find(byCode[code], func(at int) bool { return v.affects(all[at], f) })
			switch {
			case !found:
			case f.Severity != api.SeverityDown:
				out[i].held = true
			case all[at].Severity == api.SeverityDown:
				out[i].held = true
				alsoDown[at] = append(alsoDown[at], f.Subject)
			case named == nil:
				named = &all[at]
			}
		}
		if named != nil {
			out[i].Message = oneLine(f.Message) + "; the likely cause: " + named.Message
			out[i].Next = cmp.Or(named.Next, f.Next)
		}
	}

	for at, services := range alsoDown {
		out[at].Message += "; also down: " + strings.Join(lists.Union(services), ", ")
	}
	return out
}

// affects reports whether one finding is at a place where it can cause another.
func (v survey) affects(cause, f finding) bool {
	switch {
	case cause.Code == api.CodeDiskFull && !v.isOutOfRoom(cause.Subject):
		return false
	case cause.About == api.AboutNode:
		return v.touches(cause.Subject, f)
	case cause.of.kind == "":
		return cause.of.service == f.of.service
	case f.Code == api.CodeBackupIncomplete:
		return slices.ContainsFunc(v.status.Backups.Missing(), func(p api.MissingPart) bool { return cause.of.is(p.Kind, p.Name) })
	}
	return cause.of.is(f.of.kind, f.of.name) || v.uses(f.of.service, cause.of.kind, cause.of.name)
}

// is reports whether the subject is this thing. The shards of the Redis Cluster count as one.
func (s subject) is(kind, name string) bool {
	return s.kind == kind && (s.name == name || kind == kindCluster)
}

// isOutOfRoom reports whether writes fail on a node. A disk that is only nearly full breaks nothing.
func (v survey) isOutOfRoom(node string) bool {
	n, _ := v.state.Node(node)
	return slices.ContainsFunc(n.FullDisks, api.FullDisk.Full)
}

// touches reports whether a finding is on a node, or its subject has a unit or a volume there.
func (v survey) touches(node string, f finding) bool {
	service := f.Subject
	switch {
	case f.Node != "":
		return f.Node == node
	case f.About == api.AboutStack:
		return true
	case f.of.kind == kindFolder:
		return v.target.Folders.Named(f.Subject).On(node).Node != ""
	case f.About == api.AboutPostgres:
		service = api.PostgresServer{Name: f.Subject}.Service()
	case f.About == api.AboutRedis:
		service = cmp.Or(f.of.service, api.ServiceRedis)
	}

	for volume, location := range v.state.Volumes {
		if home, _ := api.SplitLocation(location); home == node && v.uses(service, string(api.AboutVolume), volume) {
			return true
		}
	}
	return slices.ContainsFunc(v.state.Assignments, func(a api.Assignment) bool { return a.Node == node && a.Service == service })
}

// isPlanned reports whether a finding follows from a node that is away as planned.
func (v survey) isPlanned(f finding) bool {
	now := v.state.Time
	switch {
	case f.Code == api.CodeNodeMissing:
		return v.record.Nodes[f.Subject].Lost.IsZero()
	case f.Code == api.CodeBackupIncomplete: // the next backup is due when the nodes return
		missing := v.status.Backups.Missing()
		return len(missing) > 0 && !slices.ContainsFunc(missing, func(p api.MissingPart) bool { return !p.Away })
	case !slices.Contains(f.Code.Alarm().HiddenBy, api.CodeNodeMissing):
		return false
	}

	if _, expected := v.record.Nodes[f.Node]; f.Node != "" && !expected { // it is being added or removed
		return v.record.planned(now)
	}
	for name, p := range v.record.Nodes {
		if p.excused(now) && v.touches(name, f) {
			return true
		}
	}
	return false
}

// crashLoops reports whether CrashLoop already fires for a unit that fails.
func (v survey) crashLoops(f finding) bool {
	fails := f.Code == api.CodeInstanceFailing || f.Code == api.CodeUnitFailing || f.Code == api.CodeAddonFailing
	return fails && slices.ContainsFunc(v.record.Firing, func(a api.Alarm) bool {
		return a.Name == crashAlarm && a.Labels["node"] == f.Node && a.Labels["unit"] == f.Unit
	})
}

// isDown reports whether a service is down, or data that it uses.
func (v survey) isDown(service string, all []finding) bool {
	return slices.ContainsFunc(all, func(f finding) bool {
		return f.Severity == api.SeverityDown && (f.of.service == service || v.uses(service, f.of.kind, f.of.name))
	})
}

// folded gives each of the status' groups one alarm, in place of those of its subjects. That alarm lasts until the
// last of them is well.
func (v survey) folded(all []finding) []finding {
	var loud api.Conditions
	for _, f := range all {
		if !f.held && !hasActions(v.target.Deployment, f.Code.Alarm().Rule.Name) {
			loud = append(loud, f.Condition)
		}
	}

	var many []finding
	for _, g := range loud.Groups() {
		if len(g.Subjects) == 0 {
			continue
		}
		many = append(many, finding{Condition: g.Condition, of: subject{code: g.Code, many: true}})
		for i, f := range all {
			all[i].held = f.held || f.Code == g.Code && f.Severity == g.Severity && f.About == g.About
		}
	}

	for _, f := range all {
		if slices.ContainsFunc(v.record.Firing, f.isAmong) {
			many = append(many, finding{Condition: f.Condition, of: subject{code: f.Code, many: true}, held: true})
		}
	}
	return append(many, all...)
}

// isAmong reports whether an alarm is that of many subjects with the finding's code.
func (f finding) isAmong(a api.Alarm) bool {
	code := cmp.Or(api.Code(a.Labels["code"]), f.Code)
	return a.Labels[labelSubjects] != "" && a.Name == f.Code.Alarm().Rule.Name && code == f.Code
}

// hasActions reports whether an alarm runs a task or lets something grow. These need the name of each subject.
func hasActions(d api.Deployment, alarm string) bool {
	return slices.ContainsFunc(tasksOf(d), func(s api.Service) bool { return slices.Contains(s.Trigger.Alarm.Names, alarm) }) ||
		slices.ContainsFunc(serviceGrowths(d), func(g ServiceGrowth) bool { return g.Alarm == alarm }) ||
		slices.ContainsFunc(redisGrowths(d), func(g RedisGrowth) bool { return g.Alarm == alarm })
}
