package containers

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// runs returns the units of the runs that are due. Each service runs once at a time, in the order of its runs. A run that has
// begun continues as it is. The instances must have their places.
func (p *placer) runs(current []api.Assignment) []kind.Unit {
	d := p.d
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
			i.node = append(nodesFor(d, *service), api.Identity{})[0] // the first with a disk, if there is one
		}
		if i.node.Name = cmp.Or(p.home(*service), i.node.Name); i.node.Name == "" { // no worker is alive
			continue
		}
		p.claimVolumes(&i)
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
		unit := units.Run(i.service, run.Number, run.Hold)
		ended := api.File{Path: path.Join(api.ServicesDir, unit.Name, units.EndedFile), Mode: 0o600}
		out = append(out, kind.Unit{Assignment: i.assignment(unit, append(files(d, i, unit.Name), ended)), Image: i.service.Image, Reason: run.Reason})
	}
	return out
}
