package containers

import (
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/internal/api"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// runs returns the units of the runs that are due. Each service runs once at a time, in the order of its runs. A run that has
// begun continues as it is. all are the instances of the other services.
func runs(d api.Deployment, all []instance, current []api.Assignment) []kind.Unit {
	var out []kind.Unit
	busy := map[string]bool{}
	for _, run := range d.Runs {
		service := d.Service(run.Service)
		if service == nil || service.Trigger == nil || busy[run.Service] {
			continue
		}
		busy[run.Service] = true
		i := instance{service: *service, node: api.Identity{Name: run.Node}, reach: api.Instance{Run: run.Number}}
		if len(service.Volumes) > 0 && d.Endpoint.Platform.Cloud() {
			i.node = diskNode(d, all, *service)
		}
		for _, v := range i.service.Volumes {
			i.reach.Volumes = append(i.reach.Volumes, v.Name)
			if has := d.Volumes[v.Name]; has != "" {
				i.node.Name, _ = api.SplitLocation(has)
			}
		}
		if i.node.Name == "" { // no worker is alive
			continue
		}
		if at := slices.IndexFunc(current, func(a api.Assignment) bool { return a.Once() && a.Instance.Run == run.Number }); at >= 0 && current[at].Node == i.node.Name {
			begun := current[at]
			if image := slices.IndexFunc(current, func(a api.Assignment) bool {
				return a.Node == begun.Node && a.Unit == begun.Needs && units.IsImage(a.Unit)
			}); image >= 0 {
				out = append(out, kind.Unit{Assignment: current[image], Reason: run.Reason})
			}
			out = append(out, kind.Unit{Assignment: begun, Reason: run.Reason})
			continue
		}
		i.setDisk(d)
		if len(run.Args) > 0 {
			i.service.Command = slices.Concat(i.service.Command, run.Args)
		}
		i.service.Environment = maps.Clone(i.service.Environment)
		if i.service.Environment == nil {
			i.service.Environment = map[string]string{}
		}
		// The reason contains log lines of other services. The agent must not fill in secrets there.
		reason := strings.ReplaceAll(run.Reason, "${", "$ {")
		maps.Copy(i.service.Environment, map[string]string{
			"DEVCTL_STACK": d.Stack, "DEVCTL_EVENT": strconv.FormatInt(run.Number, 10), "DEVCTL_TIME": run.Time.UTC().Format(time.RFC3339),
			"DEVCTL_REASON": reason, "DEVCTL_ZONE": run.Zone,
		})
		unit := units.Run(i.service, run.Number)
		ended := api.File{Path: path.Join(api.ServicesDir, unit.Name, units.EndedFile), Mode: 0o600}
		out = append(out, kind.Unit{Assignment: i.assignment(unit, append(files(d, i, unit.Name), ended)), Image: i.service.Image, Reason: run.Reason})
	}
	return out
}

// diskNode returns the node for a run's new volumes on a cloud: that of an instance with one of them, or else the first with a disk.
func diskNode(d api.Deployment, all []instance, s api.Service) api.Identity {
	for _, i := range all {
		if slices.ContainsFunc(s.Volumes, func(v api.Volume) bool { return slices.Contains(i.reach.Volumes, v.Name) }) {
			return i.node
		}
	}
	if nodes := nodesFor(d, s); len(nodes) > 0 {
		return nodes[0]
	}
	return api.Identity{}
}
