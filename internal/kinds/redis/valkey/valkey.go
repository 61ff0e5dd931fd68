// Package valkey gives the nodes Valkey if a stack asks for it. The kinds for Redis run it with their usual units.
//
// Valkey reads the files of Redis 7.0, and can be its replica. The reverse does not work, so an engine only changes in
// one direction.
package valkey

import (
	"embed"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// Setting is the key of the spec that gives the nodes Valkey although nothing else in the files names it.
const Setting = "devctl:valkey"

const image = string(api.EngineValkey)

//go:embed valkey
var sources embed.FS

// Kind has no units.
var Kind = kind.Kind{
	Spec: kind.Spec{
		Settings: []kind.Setting{{Key: Setting, Want: "a mapping without keys: {}",
			Doc: "Gives the nodes Valkey, for `devctl redis create --engine valkey`. `{}` turns it on. " +
				"`engine: valkey` does so too, under `devctl:redis` or `x-devctl.redis`."}},
		Images: wantedImages,
	},
	Admission: kind.Admission{Obstacles: obstacles},
}

// On reports whether the nodes can run Valkey.
func On(d api.Deployment) bool { return d.Images.Of(api.EngineValkey) != "" }

// Runs reports whether a unit runs Valkey.
func Runs(a api.Assignment) bool { return strings.Contains(a.Text, "/devctl/"+image+":") }

// named reports whether the spec or a service has Valkey as an engine.
func named(d api.Deployment) bool {
	asks := func(s api.Service) bool { return s.ServerEngine == api.EngineValkey }
	return d.Redis.Engine == api.EngineValkey || slices.ContainsFunc(d.Services, asks)
}

// wantedImages also keeps the image of a local stack that has it, because a server may still need it.
func wantedImages(d api.Deployment) []kind.Image {
	if !named(d) && !kind.Value[bool](d, Setting) && !On(d) {
		return nil
	}
	return []kind.Image{{Name: image, Role: api.RoleData, Sources: sources}}
}

// obstacles returns what needs Valkey, if the nodes would not have it.
func obstacles(d api.Target, _ []api.Assignment) (out []string) {
	if On(d.Deployment) {
		return nil
	}
	if named(d.Deployment) && len(d.Apps.Names) > 0 {
		out = append(out, "the nodes have no Valkey (the stack's owner must have `"+Setting+": {}` in the spec, and run `devctl up`)")
	} else if named(d.Deployment) {
		out = append(out, "the nodes have no Valkey yet (an admin must run `devctl up`)")
	}
	for _, s := range d.Servers {
		if s.Engine == api.EngineValkey && !s.Deleted {
			out = append(out, fmt.Sprintf("Redis server %s would lose Valkey (add `%s: {}` to the spec)", s.Name, Setting))
		}
	}
	return out
}
