package planview

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"devctl/api"
	"devctl/ignition/diff"
	"devctl/internal/ops/servicediff"
	"devctl/internal/planner"
)

// kindService is the kind of the settings of a service that are in none of its units.
const kindService diff.Kind = "service"

const stepsTitle = "planned order (the controllers adapt it to what is ready)"

func unitName(a api.Assignment) string { return strings.TrimSuffix(a.Unit, ".service") }

// successors returns the new versions of instances whose unit gets another name, by the old unit. start-first causes this.
func (d *Deployment) successors() map[string]api.Assignment {
	key := func(a api.Assignment) string { return fmt.Sprint(a.Service, " ", a.Instance.Number) }
	deleted := map[string]string{}
	for _, op := range d.Operations {
		if a := op.Assignment; op.Kind == planner.Delete && a.Instance != nil {
			deleted[key(a)] = a.Unit
		}
	}
	out := map[string]api.Assignment{}
	for _, op := range d.Operations {
		if a := op.Assignment; op.Creates() && a.Instance != nil && deleted[key(a)] != "" && deleted[key(a)] != a.Unit {
			out[deleted[key(a)]] = a
		}
	}
	return out
}

// renamed gives assignments the names and nodes of their successors, so that the two are compared.
func renamed(all []api.Assignment, successors map[string]api.Assignment) []api.Assignment {
	all = slices.Clone(all)
	for i, a := range all {
		next, found := successors[a.Unit]
		if !found {
			continue
		}
		rename := strings.NewReplacer(unitName(a), unitName(next)).Replace
		files := func(old []api.File) (out []api.File) {
			for _, f := range old {
				f.Path, f.Content = rename(f.Path), rename(f.Content)
				out = append(out, f)
			}
			return out
		}
		all[i] = api.Assignment{Node: next.Node, Unit: next.Unit, Text: rename(a.Text), Files: files(a.Files), Dirs: files(a.Dirs)}
	}
	return all
}

// steps describes the operations. An instance and its successor are one step.
func (d *Deployment) steps(successors map[string]api.Assignment) []string {
	replaced := map[string]string{} // by the new unit
	for _, a := range d.Before {
		if next, found := successors[a.Unit]; found {
			replaced[next.Unit] = ", replaces " + unitName(a) + " on " + a.Node
		}
	}
	var out []string
	for _, op := range d.Operations {
		a, verb := op.Assignment, "update"
		switch _, succeeded := successors[a.Unit]; {
		case succeeded:
			continue
		case op.Creates():
			verb = "start"
		case op.Kind == planner.Delete:
			verb = "remove"
		}
		reason := strings.ReplaceAll(op.Reason, path.Join(api.ServicesDir, a.Unit)+"/", "") + replaced[a.Unit]
		for _, other := range a.After {
			if op.Creates() || op.Kind == planner.Put && other.Ended {
				reason += ", waits for " + other.Service
			}
		}
		out = append(out, fmt.Sprintf("%s %s on %s: %s", verb, unitName(a), a.Node, reason))
	}
	return out
}

// serviceConfigs returns the changes of services that their units do not show.
func (d *Deployment) serviceConfigs() []Config {
	var out []Config
	for _, change := range diff.Compare(d.settings(d.ServicesBefore), d.settings(d.ServicesAfter)) {
		if change.Op == diff.Removed && change.Before == "" { // the plan lists its units
			continue
		}
		var nodes []string
		for _, a := range d.After {
			if a.Instance != nil && a.Service == change.Name {
				nodes = append(nodes, a.Node)
			}
		}
		if len(nodes) == 0 {
			nodes = []string{"the node of each run"}
		}
		out = append(out, newConfig(nodes, []diff.Change{change}, false))
	}
	return out
}

// settings returns what the differences of the services' units do not show. That is everything for a new service, and for a task,
// which only has a unit while it runs.
func (d *Deployment) settings(services []api.Service) (out diff.Config) {
	for _, s := range api.WithoutOrigins(services) {
		part := diff.Part{Kind: kindService, Name: s.Name}
		set := func(name string, value any) {
			part.Attributes = append(part.Attributes, diff.Attribute{Name: name, Value: fmt.Sprint(value)})
		}

		for _, other := range s.DependsOn {
			set("depends_on."+other.Service, servicediff.Condition(other))
		}
		if a := s.Autoscale; a != nil {
			set("x-devctl.autoscale", fmt.Sprintf("min %d, max %d, cpu %d, down_after %ds", a.Min, a.Max, a.CPU, a.DownAfter))
			s.Autoscale = nil
		}
		if s.Global {
			set("deploy.mode", "global")
			s.Global = false
		}
		if s.Trigger == nil {
			set("deploy.update_config.monitor", fmt.Sprint(s.Patience, "s"))
			set("deploy.update_config.order", map[bool]string{true: "start-first", false: "stop-first"}[s.StartFirst])
			s.Patience, s.StartFirst = 0, false
		}
		if c := s.Check; c != nil {
			set("x-devctl.check.expect", fmt.Sprintf("%q", c.Expect))
			set("x-devctl.check.interval", c.Interval)
			set("x-devctl.check.tolerance", c.Tolerance)
			if c.Host != "" {
				set("x-devctl.check.path", c.Path)
			} else {
				set("x-devctl.check.url", fmt.Sprintf("http://127.0.0.1:%d%s", c.Port, c.Path))
			}
		}

		isNew := !slices.ContainsFunc(d.ServicesBefore, func(old api.Service) bool { return old.Name == s.Name })
		if isNew { // YAML would have whole files, and times in nanoseconds
			for _, f := range s.Files {
				set("file "+f.Path, fmt.Sprintf("mode %#o, owner %d:%d", f.Mode, f.UID, f.GID))
			}
			if h := s.Health; h != nil {
				set("healthcheck.test", fmt.Sprintf("%q", h.Command))
				set("healthcheck", fmt.Sprintf("interval %v, timeout %v, retries %d, start_period %v", h.Interval, h.Timeout, h.Retries, h.StartPeriod))
				if h.StartInterval != 0 {
					set("healthcheck.start_interval", h.StartInterval.String())
				}
			}
			s.Files, s.Health, s.Front.ErrorPage = nil, nil, ""
		}

		if isNew || s.Trigger != nil {
			s.DependsOn, s.Check = nil, nil
			part.Text = asYAML(s)
		}
		out.Parts = append(out.Parts, part)
	}
	return out
}
