package fakeprovider

import "github.com/pulumi/pulumi/sdk/v3/go/property"

// refreshed returns a saved input after a refresh. Like the real providers, it only updates what the input has, and
// pairs the elements of a set by position, although their order differs.
func refreshed(saved, real property.Value) property.Value {
	switch {
	case saved.IsArray() && real.IsArray():
		var elements []property.Value
		for i := range min(saved.AsArray().Len(), real.AsArray().Len()) {
			elements = append(elements, refreshed(saved.AsArray().Get(i), real.AsArray().Get(i)))
		}
		return property.New(property.NewArray(elements)).WithSecret(real.Secret())
	case saved.IsMap() && real.IsMap():
		fields := map[string]property.Value{}
		for name, old := range saved.AsMap().All {
			if now, found := real.AsMap().GetOk(name); found {
				fields[name] = refreshed(old, now)
			}
		}
		return property.New(fields).WithSecret(real.Secret())
	}
	return real
}
