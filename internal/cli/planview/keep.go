package planview

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
)

// keep says how a Compose file keeps the data, or returns "".
func (d *Deployment) keep(left containers.Left) string {
	old := left.Service
	switch {
	case left.Data.Kind == containers.Volume:
		return keepVolume(old, left.Volume, d.ServicesBefore, d.ServicesAfter)
	case find(d.ServicesAfter, old.Name) == nil:
		return ""
	case left.Data.Kind == containers.Database:
		return keepLink("postgres", old.Postgres)
	}
	return keepServer(old)
}

// keepVolume says how a Compose file keeps a volume that seems to be renamed: no service uses it any more, and a new
// one takes its path. It returns "" for any other volume.
func keepVolume(old api.Service, v api.Volume, before, after []api.Service) string {
	if usesVolume(after, v.Name) {
		return ""
	}

	// Its service comes first, and else one that is new too.
	var heirs []api.Service
	if s := find(after, old.Name); s != nil {
		heirs = append(heirs, *s)
	} else {
		heirs = slices.DeleteFunc(slices.Clone(after), func(s api.Service) bool { return find(before, s.Name) != nil })
	}

	for _, s := range heirs {
		for _, next := range s.Stored() {
			if next.Target == v.Target && !usesVolume(before, next.Name) && !v.IsFile() {
				return renameText(s, next, v.Name)
			}
		}
	}
	return ""
}

// renameText says how a service gets the volume with the old name in place of another one.
func renameText(s api.Service, next api.Volume, oldName string) string {
	key := next.Name
	if app, rest, found := strings.Cut(key, "."); found && strings.HasPrefix(s.Name, app+"-") {
		key = rest
	}
	if !strings.Contains(key, ".") {
		return fmt.Sprintf("To keep the data, write `%s: {name: %s}` under volumes.", key, oldName)
	}

	// devctl has named it after a path, so the file has no key for it.
	const text = "To keep the data, mount `kept:%s` in %s, and write `kept: {name: %s}` under volumes."
	return fmt.Sprintf(text, next.Target, s.Name, oldName)
}

func usesVolume(services []api.Service, name string) bool {
	return slices.ContainsFunc(services, func(s api.Service) bool {
		return slices.ContainsFunc(s.Stored(), func(v api.Volume) bool { return v.Name == name })
	})
}

// keepLink says how a service keeps its database or its server. key is that under x-devctl.
func keepLink(key, name string) string {
	return fmt.Sprintf("To keep the data, write `%s: %s` under x-devctl.", key, name)
}
