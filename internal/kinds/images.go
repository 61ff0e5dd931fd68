package kinds

import (
	"encoding/json"

	"devctl/api"
	"devctl/images"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/redis/valkey"
	"devctl/internal/kinds/services/volumebackups"
)

// OptionalImages returns all images that only some stacks have, as they are with the default settings.
func OptionalImages() (all []images.Extra) {
	on := json.RawMessage("true")
	everything := api.Deployment{
		Settings: map[string]json.RawMessage{
			postgreshost.Setting: on, valkey.Setting: on, volumebackups.Setting: on, api.SettingMonitoring: on,
		},
		Services: []api.Service{{Folders: []api.Volume{{Name: "any"}}}},
	}
	for _, image := range Images(everything) {
		if image.Sources != nil {
			all = append(all, images.Extra{Name: image.Name, Sources: image.Sources})
		}
	}
	return all
}
