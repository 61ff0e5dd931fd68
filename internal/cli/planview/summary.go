package planview

import (
	"cmp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/engine"
	"devctl/internal/ops/servicediff"
	"devctl/stacks"
	"devctl/units"
)

// ServiceChange is what happens to one of the stack's own services.
type ServiceChange struct {
	Name string    `json:"name"`
	Op   engine.Op `json:"op"` // create | update | delete
	// Changes are the keys that differ. A new service only has the main ones.
	Changes []KeyChange `json:"changes,omitempty"`
	// Runs is set for a task that the deployment runs, such as a migration.
	Runs bool `json:"runs,omitempty"`
	// SharesVolumes is set if its new version starts first, on the volumes that the old one still uses.
	SharesVolumes bool `json:"sharesVolumes,omitempty"`
}

// KeyChange is a key of the spec or of a service that gets another value. An empty value means that it is not set.
type KeyChange struct {
	Key string `json:"key"`
	Old string `json:"old,omitempty"`
	New string `json:"new,omitempty"`
}

// hidden replaces a secret, and the content of a file.
const hidden = "[hidden]"

// compared reports whether the plan knows what the deployment changes.
func (d *Deployment) compared() bool { return d != nil && d.Unknown == "" }

// serviceChanges returns the services that change, sorted by name.
func (d *Deployment) serviceChanges() (all []ServiceChange) {
	if !d.compared() {
		return nil
	}
	for _, s := range d.ServicesAfter {
		change := serviceChange(find(d.ServicesBefore, s.Name), s)
		change.Runs = slices.Contains(d.Runs, s.Name)
		if change.Op == engine.OpCreate || len(change.Changes) > 0 || change.Runs {
			all = append(all, change)
		}
	}
	for _, s := range d.ServicesBefore {
		if find(d.ServicesAfter, s.Name) == nil {
			all = append(all, ServiceChange{Name: s.Name, Op: engine.OpDelete})
		}
	}
	slices.SortFunc(all, func(a, b ServiceChange) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

func find(services []api.Service, name string) *api.Service {
	return (&api.Deployment{Services: services}).Service(name)
}

// serviceChange compares two versions of a service. old is nil for a new one.
func serviceChange(old *api.Service, s api.Service) ServiceChange {
	change := ServiceChange{Name: s.Name, Op: engine.OpCreate}
	before, after := servicediff.Description{}, servicediff.Describe(s)
	if old != nil {
		change.Op, before = engine.OpUpdate, servicediff.Describe(*old)
		change.SharesVolumes = sharesVolumes(*old, s)
	}
	shown := func(d servicediff.Description, key string) string {
		if d.Opaque(key) {
			return hidden
		}
		return d[key]
	}
	for _, key := range before.Differences(after) {
		c := KeyChange{key, shown(before, key), shown(after, key)}
		if key == "image" {
			c.Old, c.New = imageName(old), imageName(&s)
		}
		if old != nil || slices.Contains(servicediff.MainKeys, key) && c.New != built {
			change.Changes = append(change.Changes, c)
		}
	}
	return change
}

// sharesVolumes reports whether two different versions of a service run at once with the same volumes.
func sharesVolumes(old, next api.Service) bool {
	runsBoth := next.StartFirst && old.Instances > 0 && next.Instances > 0 && !units.SameInstances(old, next)
	sameName := func(a, b api.Volume) bool { return a.Name == b.Name }
	return runsBoth && len(next.Volumes) > 0 && slices.EqualFunc(old.Volumes, next.Volumes, sameName)
}

// built is the name of an image that devctl builds.
const built = "(built)"

// imageName returns what the Compose file calls the image of a service, which may be nil.
func imageName(s *api.Service) string {
	switch {
	case s == nil:
		return ""
	case s.Origin == nil:
		return servicediff.Describe(*s)["image"]
	case s.Origin.Image != nil:
		return s.Origin.Image.Name
	}
	return built
}

// values returns the settings of the stack before and after the update. They are nil if they are unknown.
func (d *Deployment) values() (before, after stacks.Values) {
	if !d.compared() {
		return nil, nil
	}
	return d.ValuesBefore, d.ValuesAfter
}

// specChanges returns the keys that differ. A mapping that is removed stands for its keys.
func specChanges(before, after stacks.Values) (all []KeyChange) {
	for _, key := range lists.Keys(before, after) {
		within := func(c KeyChange) bool { return c.New == "" && strings.HasPrefix(key, c.Key+".") }
		if before[key] != after[key] && !slices.ContainsFunc(all, within) {
			all = append(all, KeyChange{key, before[key], after[key]})
		}
	}
	return all
}

// maxValue is the length of the longest value that a summary shows.
const maxValue = 70

// words describes the change in a few words.
func (c KeyChange) words() string {
	shows := func(value string) bool {
		return value != hidden && len(value) <= maxValue && !strings.ContainsAny(value, "\r\n")
	}
	switch {
	case c.Key == "image" && c.Old == c.New:
		return "new image"
	case c.New == "":
		return c.Key + " removed"
	case c.Old == "" && shows(c.New):
		return c.Key + " set to " + c.New
	case c.Old == "":
		return c.Key + " added"
	case shows(c.Old) && shows(c.New) && c.Old != c.New: // they may only differ in a secret
		return c.Key + " " + c.Old + " → " + c.New
	}
	return c.Key + " changed"
}

// words describes all changes of the service.
func (s ServiceChange) words() string {
	parts := map[engine.Op][]string{engine.OpCreate: {"new service"}, engine.OpDelete: {"removed"}}[s.Op]
	for _, c := range s.Changes {
		if s.Op == engine.OpCreate {
			parts = append(parts, c.Key+" "+c.New)
		} else {
			parts = append(parts, c.words())
		}
	}
	if s.Runs {
		parts = append(parts, "runs once")
	}
	if s.SharesVolumes {
		parts = append(parts, "both versions share its volumes (order: start-first)")
	}
	return strings.Join(parts, ", ")
}

// uncompared returns what the preview should have compared and could not, in a few words each.
func (d *Deployment) uncompared() []string {
	switch {
	case d == nil:
		return nil
	case d.Unknown != "":
		return []string{"what runs on the nodes"}
	case d.Unreadable != nil:
		return []string{"your services"}
	}
	return d.Missing
}
