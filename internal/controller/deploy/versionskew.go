package deploy

import (
	_ "embed"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/version"
	"devctl/internal/kinds/kind"
)

// releasedFields has a line for each field of a deployment: its path, and the first release that knows it. A field
// without a line is new in this version. TestReleasedFields writes the file.
//
//go:embed fields.txt
var releasedFields string

var firstReleases = sync.OnceValue(func() map[string]string {
	out := map[string]string{}
	for line := range strings.Lines(releasedFields) {
		path, release, _ := strings.Cut(strings.TrimSpace(line), " ")
		out[path] = release
	}
	return out
})

// droppable reports whether a field only says where a part of a service comes from. The next deployment finds that out again.
func droppable(path string) bool {
	return strings.HasPrefix(path, "services[].origin") || path == "services[].secretTexts"
}

// checkKeepsFields refuses a request from an older devctl that would drop settings, because it does not know them. Such
// a devctl reads the deployment, and sends it back with a change. The services that the request removes do not count.
func checkKeepsFields(r *http.Request, running *api.Deployment, next api.Deployment) error {
	sender := api.VersionOf(r.Header)
	if running == nil || !version.Before(sender, version.Version) {
		return nil
	}
	before := *running
	before.Services = lists.Filter(before.Services, func(s api.Service) bool { return next.Service(s.Name) != nil })
	dropped := droppedFields(sender, before, next)
	for _, s := range before.Services { // another service may keep the same setting
		one := api.Deployment{Services: []api.Service{s}}
		sent := api.Deployment{Services: []api.Service{*next.Service(s.Name)}}
		dropped = lists.Union(dropped, droppedFields(sender, one, sent))
	}
	if len(dropped) == 0 {
		return nil
	}
	return kind.Refuse(http.StatusConflict, "Upgrade to devctl "+version.Version+", and run the command again.",
		"devctl %s would drop settings that it does not know, so nothing was changed: %s", sender, strings.Join(dropped, ", "))
}

// droppedFields returns the paths of the fields that are only set before, and that a release does not know.
func droppedFields(release string, before, after api.Deployment) []string {
	had := map[string]bool{}
	has := map[string]bool{}
	addFields(had, "", reflect.ValueOf(before))
	addFields(has, "", reflect.ValueOf(after))
	var dropped []string
	for _, path := range slices.Sorted(maps.Keys(had)) {
		first, released := firstReleases()[path]
		known := released && !version.Before(release, first)
		named := slices.ContainsFunc(dropped, func(parent string) bool { return strings.HasPrefix(path, parent+".") })
		if !known && !named && !has[path] && !droppable(path) {
			dropped = append(dropped, path)
		}
	}
	return dropped
}

// addFields adds the paths of all fields that are set in the JSON of a value, such as services[].front.errorPage.
func addFields(paths map[string]bool, path string, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		addFields(paths, path, v.Elem())
	case reflect.Slice:
		for _, item := range v.Seq2() {
			addFields(paths, path+"[]", item)
		}
	case reflect.Map:
		for _, item := range v.Seq2() {
			addFields(paths, path+".*", item)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			switch {
			case !field.IsExported(), name == "-", value.IsZero():
			case field.Anonymous && name == "":
				addFields(paths, path, value)
			default:
				inner := strings.TrimPrefix(path+"."+name, ".")
				paths[inner] = true
				addFields(paths, inner, value)
			}
		}
	}
}
