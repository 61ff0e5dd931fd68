package ops

import (
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
)

// Migration returns what adapts the state of an older devctl to the program for a provider, or nil.
func Migration(provider string) engine.Migration {
	migrate := clouds.Driver(provider).Migrate
	if migrate == nil {
		return nil
	}
	return func(old engine.Existing, inputs map[string]any) (all []engine.Successor) {
		for _, r := range migrate(driver.Resource{Type: old.Type, Name: old.Name, ID: old.ID, Properties: inputs}) {
			all = append(all, engine.Successor{Name: r.Name, ID: r.ID, Properties: r.Properties})
		}
		return all
	}
}
