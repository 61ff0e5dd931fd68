package containers

import (
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
	"devctl/units"
)

// runs returns the units of the runs that are due. Each service runs once at a time, in the order of its runs. A run that has
// begun continues as it is.
func runs(d api.Target, p *scheduler.Schedule, current []api.Assignment) []kind.Unit {
	var out []kind.Unit
	busy := map[string]bool{}
	for _, run := range d.Runs {
		service := d.Service(run.Service)
		if service == nil || service.Trigger == nil && !run.Hold || busy[run.Service] {
			continue
		}
		busy[run.Service] = true

		i, placed := p.Run(asTask(*service), run)
		if !placed {
			continue
		}

		begun, found := lists.Find(current, func(a api.Assignment) bool { return a.Once() && a.Instance.Run == run.Number })
		if found && begun.Node == i.Node.Name {
			for _, a := range append(downloads(begun, current), begun) {
				out = append(out, kind.Unit{Assignment: a, Reason: run.Reason})
			}
			continue
		}
		if !d.ClosesVolume(i.Reach.Volumes...) {
			out = append(out, runUnit(d, i, run, service.Environment))
		}
	}
	return out
}

// runUnit returns the unit that begins a run. environment has the variables of its service.
func runUnit(d api.Target, i scheduler.Instance, run api.Run, environment map[string]string) kind.Unit {
	if len(run.Args) > 0 {
		i.Service.Command = slices.Concat(i.Service.Command, run.Args)
	}

	i.Service.Environment = map[string]string{}
	maps.Copy(i.Service.Environment, environment)
	for name, value := range variables(d.Stack, run) {
		// They contain log lines and labels of other services. The agent must not fill in secrets there.
		i.Service.Environment[name] = strings.ReplaceAll(value, "${", "$ {")
	}

	i.Reach.Folders = api.FolderNames(i.Service)
	unit := units.Run(i.Service, run.Number, run.Hold)
	ended := api.File{Path: path.Join(api.ServicesDir, unit.Name, units.EndedFile), Mode: 0o600}
	assignment := i.Assignment(unit, append(files(d, i, unit.Name), ended))
	return kind.Unit{Assignment: assignment, Image: i.Service.Image, Reason: run.Reason}
}

// asTask returns a service for the unit of a run. One that runs all the time only gets such a unit to hold the image,
// the files and the volumes of its first instance for a command.
func asTask(s api.Service) api.Service {
	if s.Trigger == nil {
		s = s.OfInstance(1)
		s.Trigger = &api.Trigger{Attempts: 1}
		s.Check = nil
		s.Metrics = api.ServiceMetrics{}
	}
	return s
}

// variables returns what a run learns about its cause.
func variables(stack string, run api.Run) map[string]string {
	out := map[string]string{
		"DEVCTL_STACK": stack, "DEVCTL_EVENT": strconv.FormatInt(run.Number, 10), "DEVCTL_TIME": run.Time.UTC().Format(time.RFC3339),
		"DEVCTL_REASON": run.Reason, "DEVCTL_ZONE": run.Zone,
	}
	if a := run.Alarm; a != nil {
		out["DEVCTL_ALARM"] = a.Name
		out["DEVCTL_ALARM_STATE"] = a.State()
		out["DEVCTL_ALARM_SEVERITY"] = a.Severity
		out["DEVCTL_ALARM_SUMMARY"] = a.Summary
		for _, name := range slices.Sorted(maps.Keys(a.Labels)) { // two names may only differ in case
			out["DEVCTL_LABEL_"+strings.ToUpper(name)] = a.Labels[name]
		}
	}
	return out
}

// downloads returns the units that download the images of an assignment, in their order.
func downloads(a api.Assignment, current []api.Assignment) []api.Assignment {
	at := slices.IndexFunc(current, func(b api.Assignment) bool { return b.Node == a.Node && b.Unit == a.Needs && units.IsImage(b.Unit) })
	if at < 0 {
		return nil
	}
	return append(downloads(current[at], current), current[at])
}
