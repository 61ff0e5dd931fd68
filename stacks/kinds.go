package stacks

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"reflect"
	"slices"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/maintenance/patching"
	"devctl/internal/kinds/observability/alarms"
	"devctl/internal/kinds/services/volumebackups"
)

// ownFields returns where the settings are that released versions keep in fields of a spec and of a deployment.
func (s *Spec) ownFields() map[string]any {
	return map[string]any{
		"devctl:page": &s.Page, "devctl:page.port": &s.Page.Port, "devctl:page.memory": &s.Page.Memory, "devctl:page.time": &s.Page.Time,
		"devctl:page.connections": &s.Page.Connections, "devctl:page.perCaller": &s.Page.PerCaller, "devctl:page.total": &s.Page.Total,
		"devctl:mrRedis": &s.MrRedis, "devctl:mrRedis.port": &s.MrRedis.Port,
	}
}

// kindKeys returns the keys that the kinds of services declare.
func kindKeys() []key {
	return lists.Map(kinds.Settings(), keyOf)
}

func keyOf(one kind.Setting) key {
	k := key{
		path: one.Key, doc: one.Doc, want: one.Want, min: one.Min, max: one.Max, pattern: one.Pattern, check: one.Check,
		required: one.Required, example: one.Default, preset: one.Default,
	}

	switch value := one.Default.(type) {
	case string:
		k.example = cmp.Or(value, one.Example)
	case []string:
		if one.Example != "" {
			k.example = []string{one.Example}
		}
	case kind.Bytes:
		k.preset, k.example, k.pattern = Size(value), cmp.Or(one.Example, Size(value).String()), patternSize
	case time.Duration:
		k.preset, k.example, k.pattern = Duration(value), cmp.Or(one.Example, Duration(value).String()), patternDuration
	}

	if one.Items != nil {
		example := map[string]any{}
		for _, setting := range one.Items {
			item := keyOf(setting)
			k.items, example[item.path] = append(k.items, item), item.example
		}
		k.example = []any{example}
	}

	if k.preset != nil {
		k.field = func(s *Spec) any {
			return cmp.Or(s.ownFields()[k.path], s.Settings[k.path], reflect.New(reflect.TypeOf(k.preset)).Interface())
		}
	}
	return k
}

// validateRequired reports the required keys that are missing in their mappings.
func (l *loader) validateRequired(keys []key) {
	for _, k := range keys {
		if in, _ := parent(k.path); k.required && l.spec.source.has(in) && l.sound(k.path) && !l.spec.source.has(k.path) {
			l.missing(k.path, k.want)
		}
	}
}

// emptySettings returns a place for each key of a kind that has no field.
func emptySettings() (out map[string]any) {
	var s Spec
	for _, k := range kindKeys() {
		if s.ownFields()[k.path] != nil {
			continue
		}
		if out == nil {
			out = map[string]any{}
		}
		if out[k.path] = new(true); k.field != nil {
			out[k.path] = k.field(&s)
		}
	}
	return out
}

// HasDisks reports whether the stack can have volumes.
func (s *Spec) HasDisks() bool { return !s.Facts().Disks || s.Nodes.Data.Disk > 0 }

// turnsOn reports whether a kind's mapping counts. Those that protect a stack do without a line in the file.
func (s *Spec) turnsOn(mapping string) bool {
	return s.source.has(mapping) ||
		mapping == api.SettingMonitoring && s.source.has(alarms.Setting) ||
		mapping == volumebackups.Setting && s.HasDisks() ||
		mapping == patching.Setting && s.Facts().Installed
}

// fillInKinds sets the defaults in the kinds' mappings that are on, and removes the other mappings.
func (s *Spec) fillInKinds() {
	for _, one := range kinds.Settings() {
		k := keyOf(one)
		switch in, _ := parent(k.path); {
		case s.source.has(k.path), s.turnsOn(k.path):
		case k.field != nil && !one.Optional && in != "" && s.turnsOn(in):
			reflect.ValueOf(k.field(s)).Elem().Set(reflect.ValueOf(k.preset))
		default:
			delete(s.Settings, k.path)
		}
	}
	if len(s.Settings) == 0 {
		s.Settings = nil
	}
}

// kindSettings returns the Settings as a deployment has them.
func (s *Spec) kindSettings() map[string]json.RawMessage {
	if len(s.Settings) == 0 {
		return nil
	}
	out := map[string]json.RawMessage{}
	for key, value := range s.Settings {
		if number := reflect.Indirect(reflect.ValueOf(value)); number.CanInt() { // sizes and times lose their units
			value = number.Int()
		}
		out[key], _ = json.Marshal(value) // it is plain data
	}
	return out
}

// kindImages returns the images that the kinds of services need for the spec and for its own services.
func (s *Spec) kindImages() []kind.Image {
	d := s.wanted()
	d.Services, d.Images = s.Composed, s.LastImages
	return kinds.Images(d)
}

// Images returns the images of this stack: the usual ones in set, and those of the kinds of services that it uses.
func (s *Spec) Images(set *images.Set) (*images.Set, error) {
	var others []images.Extra
	for _, image := range s.kindImages() {
		if image.Sources != nil {
			others = append(others, images.Extra{Name: image.Name, Sources: image.Sources})
		}
	}
	return set.Including(others, s.Packages)
}

// LoadImages is images.Load for this stack.
func (s *Spec) LoadImages(bin fs.FS) (*images.Set, error) {
	set, err := images.Load(bin, s.Packages)
	if err != nil || !s.needsOwnImages() {
		return set, err
	}
	return s.Images(set)
}

// needsOwnImages reports whether the stack has images that images.Load does not know.
func (s *Spec) needsOwnImages() bool {
	return slices.ContainsFunc(s.kindImages(), func(i kind.Image) bool { return i.Sources != nil })
}

// RoleImages returns the names of the images that the machines of each role may download.
func (s *Spec) RoleImages() map[api.Role][]string {
	out := map[api.Role][]string{api.RoleMain: {images.Etcd}}
	for _, image := range s.kindImages() {
		out[image.Role] = append(out[image.Role], image.Name)
	}
	return out
}
