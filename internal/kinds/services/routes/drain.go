package routes

import (
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"

	"devctl/api"
	"devctl/units"
)

// DrainFile has the Drain of each service with a host. It is a file of the proxy, so a new host restarts no instance.
var DrainFile = units.Config(units.ServicesProxyName, "drain.json")

// Drain says how long the requests to a service's hosts may delay the stop of an instance.
type Drain struct {
	Ports   []int `json:"ports"` // in the container
	Seconds int   `json:"seconds"`
}

// parseDrains returns the content of a DrainFile by service. A stack without hosts has no such file.
func parseDrains(text string) (all map[string]Drain) {
	_ = json.Unmarshal([]byte(text), &all)
	return all
}

// instanceName matches the name of an instance's container, with its service. See units.InstanceName.
var instanceName = regexp.MustCompile(`^` + api.InstancePrefix + `(.+?)-\d+(` + units.AnyVersion + `)?$`)

// DrainOf returns the Drain of a container in the text of a DrainFile, or the zero value.
func DrainOf(container, text string) Drain {
	match := instanceName.FindStringSubmatch(container)
	if match == nil {
		return Drain{}
	}
	return parseDrains(text)[match[1]]
}

// drainFiles returns the DrainFile, if the stack needs it. The instances of a removed service only stop after their
// assignments are gone. So such a service stays in the file until that changes for another reason.
func drainFiles(d api.Target, current []api.Assignment) []api.File {
	all := map[string]Drain{}
	former := parseDrains(proxyFiles(current)[DrainFile])
	changed := false
	for _, s := range d.Services {
		if len(s.Sites) > 0 {
			all[s.Name] = drainOf(s)
		}
		changed = changed || !reflect.DeepEqual(all[s.Name], former[s.Name])
		delete(former, s.Name)
	}
	if changed {
		maps.DeleteFunc(former, func(service string, _ Drain) bool {
			return !slices.ContainsFunc(current, func(a api.Assignment) bool { return a.Service == service })
		})
	}
	maps.Copy(all, former)
	if len(all) == 0 {
		return nil
	}
	text, _ := json.Marshal(all) // it is plain data
	return []api.File{{Path: DrainFile, Mode: 0o444, Content: string(text) + "\n", Live: true}}
}

func drainOf(s api.Service) Drain {
	var ports []int
	for _, site := range s.Sites {
		ports = append(ports, s.PortOf(site))
	}
	slices.Sort(ports)
	return Drain{Ports: slices.Compact(ports), Seconds: s.StopGrace}
}

// onlyServesSites reports whether a host leads to a port that is not published. The proxy then also balances the
// requests of other services, whose idle connections would delay each stop. A published port passes all data unchanged.
func onlyServesSites(s api.Service, target int) bool {
	published := func(p api.ServicePort) bool { return p.Target == target && p.Published > 0 }
	return s.HasSiteAt(target) && !slices.ContainsFunc(s.Ports, published)
}
