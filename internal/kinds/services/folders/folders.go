// Package folders keeps a copy of each replicated folder on every node with a disk, with Syncthing.
//
// Each copy reports its state in its node's heartbeats. The leading controller introduces the copies to each other, and decides which
// are complete. Package scheduler leads instances to those.
package folders

import (
	"embed"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

const image = "syncthing"

// Setting is the key of the spec that gives the nodes the image, although none of its own files has a folder.
const Setting = "devctl:folders"

var specKeys = []kind.Setting{{Key: Setting, Want: "a mapping without keys: {}",
	Doc: "Lets the nodes keep replicated volumes for apps. `{}` turns it on. `replicated: true` in the stack's own Compose files does so too."}}

//go:embed syncthing/Containerfile
var sources embed.FS

// Kind is the replicated folders. Their ports are among those of the instances, which firewalls already allow.
var Kind = kind.Kind{
	Units:     place,
	Keeper:    func(kind.Controller) kind.Keeper { return kind.Keeper{Key: Key, Pass: pass} },
	Spec:      kind.Spec{Settings: specKeys, Images: wantedImages},
	Admission: kind.Admission{Obstacles: obstacles},
	Access:    kind.Access{Correct: correct},
	Health:    kind.Health{Status: status, Metrics: metrics},
	Agent:     kind.Agent{Roles: []api.Role{api.RoleWorker, api.RoleData}, Run: runAgent},
	Commands:  []kind.Command{{Use: "keep-copy NAME", Help: "keep the copy of a replicated folder in sync (nodes with volumes)", Run: keepCopy}},
}

// Key contains what the controllers know about the folders.
const Key kind.Key[api.Folders] = api.KeyRoot + "folders"

// wantedImages keeps an image that the stack already has. When the last folder is no longer replicated, its copies still have work to do.
func wantedImages(d api.Deployment) (out []kind.Image) {
	if len(api.FolderNames(d.Services...)) == 0 && !kind.Value[bool](d, Setting) && d.Images.Ref(image) == "" {
		return nil
	}
	for _, role := range []api.Role{api.RoleWorker, api.RoleData} {
		out = append(out, kind.Image{Name: image, Role: role, Sources: sources})
	}
	return out
}
