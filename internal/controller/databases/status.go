package databases

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
)

// Conditions returns the half-filled volumes, and what the services with databases wait for. It needs a deployment.
func Conditions(s state.State) (out api.Conditions) {
	for _, name := range slices.Sorted(maps.Keys(s.Databases)) {
		d := s.Databases[name]
		for _, volume := range slices.Sorted(maps.Keys(d.FirstStarts)) {
			if d.FirstStarts[volume].CutShort != "" && s.Volumes[volume] != "" {
				out = append(out, halfFilled(s, d, volume))
			}
		}
	}

	var seen []string
	for _, server := range kinds.DatabaseServers(s.WithEnvironments().Deployment.Services) {
		name := server.Service.Name
		if doing := progressOf(s, server); doing != "" && !slices.Contains(seen, name) {
			seen = append(seen, name)
			out = append(out, api.CodeDatabaseChanging.Of(name, "%s %s", name, doing))
		}
	}
	return out
}

// progressOf says what a server does before it serves, or returns "".
func progressOf(s state.State, server kinds.DatabaseServer) string {
	d := s.Databases[server.Volume.Name]
	switch {
	case server.Service.Control.Stopped:
		return ""
	case s.Fills(server.Service.Name):
		return "is in its first start, which may take long and is not interrupted"
	case d.Problem != "": // usually a rollback follows at once
		return "is held back. " + strings.TrimSuffix(strings.ReplaceAll(d.Problem, "\n", " "), ".")
	case !d.Asked.IsZero():
		return "gets its new image after a backup of volume " + server.Volume.Name
	case d.Upgrading && !crashes(s, server.Service.Name):
		return "starts its new image, which may take long and is not interrupted"
	}
	return ""
}

func crashes(s state.State, service string) bool {
	return slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool {
		return a.Service == service && s.Units[a.Node][a.Unit].Crashes > 0
	})
}

// halfFilled describes a volume whose first start was cut short.
func halfFilled(s state.State, d state.Database, volume string) api.Condition {
	c := api.CodeVolumeHalfFilled.Of(volume, "volume %s is only half filled, because its first start was cut short", volume)
	if s.InEnvironment(userOf(s, volume)) { // it harms no visitor
		c.Severity = api.SeverityNote
	}
	return c.WithNext("if it has all that you need, run `%s`; to begin again, %s", allowCommand(d, api.FirstStart), beginAgain(s, volume))
}

// beginAgain returns the steps that let a database fill a volume once more.
func beginAgain(s state.State, volume string) string {
	switch service := userOf(s, volume); {
	case service == "":
		return fmt.Sprintf("run `devctl volume delete %s`, and deploy", volume)
	case s.InEnvironment(service):
		return fmt.Sprintf("run `devctl env delete %s`, and deploy", s.Owners().Of(service).Environment)
	default:
		const text = "run `devctl service stop %[1]s` and `devctl volume delete %[2]s`, " +
			"deploy any correction with `devctl deploy %[1]s`, and run `devctl service start %[1]s`"
		return fmt.Sprintf(text, service, volume)
	}
}

// userOf returns the deployed service whose database is in a volume, or "".
func userOf(s state.State, volume string) string {
	if s.Deployment == nil {
		return ""
	}
	all := kinds.DatabaseServers(s.WithEnvironments().Deployment.Services)
	found, _ := lists.Find(all, func(server kinds.DatabaseServer) bool { return slices.Contains(volumesOf(s, server), volume) })
	return found.Service.Name
}
