// Package alarms tells users of trouble, and acts on it. It writes the rules of Prometheus and the receivers of Alertmanager, which
// package monitoring runs. The leading controller turns their alarms into events and actions.
package alarms

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/containers"
)

// Kind is the alarms of a stack.
var Kind = kind.Kind{
	Keeper:    newKeeper,
	Spec:      kind.Spec{Settings: settings},
	Admission: kind.Admission{Obstacles: obstacles},
	Access:    kind.Access{Rights: rights},
	Health:    kind.Health{Status: status, Metrics: metrics},
}

func enabled(d *api.Deployment) bool { return d != nil && kind.Value[bool](*d, api.SettingMonitoring) }

// CheckName refuses a name that no alarm of the deployment has.
func CheckName(d api.Deployment, name string) error {
	known := Names(d)
	if slices.Contains(known, name) {
		return nil
	}
	if near := suggest.Nearest(name, known); near != "" {
		return fmt.Errorf("unknown alarm %.64q: did you mean %s?", name, near)
	}
	return fmt.Errorf("unknown alarm %.64q; valid: %s", name, strings.Join(known, ", "))
}

// obstacles refuses actions that could never work.
func obstacles(d api.Target, _ []api.Assignment) (out []string) {
	if !enabled(&d.Deployment) {
		return nil
	}
	for _, task := range tasksOf(d.Deployment) {
		for _, name := range task.Trigger.Alarm.Names {
			if err := CheckName(d.Deployment, name); err != nil {
				out = append(out, fmt.Sprintf("x-devctl.alarm of %s: %s", task.Name, err))
			}
		}
	}
	largest := d
	largest.Services = slices.Clone(d.Services)
	for _, g := range serviceGrowths(d.Deployment) {
		switch s := largest.Service(g.Service); {
		case s == nil: // operators can remove a service, but cannot change the spec
		case !canGrow(*s):
			out = append(out, fmt.Sprintf("%s names %s, which cannot grow: it has volumes or autoscale, or is global, a singleton or a task",
				SettingGrowServices, s.Name))
		default:
			s.Instances = max(s.Instances, g.Max)
		}
	}
	tooMany := containers.CheckCounts(&d.Deployment, largest.Deployment)
	for _, err := range []error{containers.CheckLimits(largest.Services), tooMany} {
		if err != nil && len(serviceGrowths(d.Deployment)) > 0 {
			out = append(out, fmt.Sprintf("at the limits of %s, %s", SettingGrowServices, err))
		}
	}
	return out
}

const addReceiver = "add a receiver to " + Setting + ", see `devctl docs alarms`"

func status(v kind.View) (st kind.Status) {
	d := v.Deployment
	if !enabled(&d) {
		for _, task := range tasksOf(d) {
			st.Add(api.CodeSettingUnused.Of(task.Name, "no alarm runs %s, because the spec lacks %s", task.Name, Setting))
		}
		if d.Facts().Remote {
			st.Rows = []api.KindStatus{{Name: "alarms", Text: "off, so no problem reaches you; " + addReceiver}}
		}
		return st
	}
	for _, g := range serviceGrowths(d) {
		if d.Service(g.Service) == nil {
			st.Add(api.CodeSettingUnused.Of(SettingGrowServices, "%s names the unknown service %s", SettingGrowServices, g.Service))
		}
	}
	st.Rows = []api.KindStatus{{Name: "alarms", Text: Key.In(v.Values).summary(d)}}
	return st
}

func (r Record) summary(d api.Deployment) string {
	names := lists.Map(r.Firing, func(a api.Alarm) string { return a.Name })
	text := "none firing"
	if slices.Sort(names); len(names) > 0 {
		text = fmt.Sprintf("%d firing: %s", len(names), strings.Join(slices.Compact(names), ", "))
	}
	if r.Unknown {
		text = "unknown, no Alertmanager responds"
	}
	if len(receivers(d)) == 0 {
		text += "; none would reach you; " + addReceiver
	}
	for _, service := range slices.Sorted(maps.Keys(r.Grown)) {
		text += fmt.Sprintf("; %s has grown to %d instances", service, r.Grown[service])
	}
	return text
}
