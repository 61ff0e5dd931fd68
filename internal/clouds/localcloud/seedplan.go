package localcloud

import (
	"encoding/json"
	"slices"

	"devctl/internal/base/lists"
)

// seedSource is a complete image store, with the lists that podman keeps there.
type seedSource struct {
	Dir            string
	Layers, Images []storeRecord
}

// storeRecord is a layer or an image in one of podman's lists. It is written exactly as it was read.
type storeRecord struct {
	fields struct {
		ID     string
		Parent string // of a layer
		Digest string `json:"diff-digest"`
		Flags  struct{ Incomplete bool }
		Layer  string // the top layer of an image
		Names  []string
	}
	text []byte
}

func (r *storeRecord) UnmarshalJSON(text []byte) error {
	r.text = slices.Clone(text)
	return json.Unmarshal(text, &r.fields)
}

func (r storeRecord) MarshalJSON() ([]byte, error) { return r.text, nil }

// seedPlan collects what a new store can copy from others.
type seedPlan struct {
	sources        []seedSource
	layers, images []storeRecord
	parts          []string // for seedScript
}

// add adds the lower layers of an image, as far as the sources have them. If they have all, it also looks for the image.
func (p *seedPlan) add(ref string, digests []string) {
	top := ""
	for _, digest := range digests {
		top = p.addLayer(top, digest)
		if top == "" {
			return
		}
	}
	p.addImage(ref, top)
}

// addLayer returns the ID of the layer with this content on top of parent, or "" if no source has it.
func (p *seedPlan) addLayer(parent, digest string) string {
	fits := func(r storeRecord) bool {
		return r.fields.Parent == parent && r.fields.Digest == digest && !r.fields.Flags.Incomplete
	}
	if layer, found := lists.Find(p.layers, fits); found {
		return layer.fields.ID
	}
	for _, source := range p.sources {
		if layer, found := lists.Find(source.Layers, fits); found {
			p.layers = append(p.layers, layer)
			p.parts = append(p.parts, "layer", source.Dir, layer.fields.ID+":"+parent)
			return layer.fields.ID
		}
	}
	return ""
}

// addImage also compares the top layer, because another build of the same sources may have other packages.
// It leaves an image with several names to podman.
func (p *seedPlan) addImage(ref, top string) {
	fits := func(r storeRecord) bool {
		taken := slices.ContainsFunc(p.images, func(other storeRecord) bool { return other.fields.ID == r.fields.ID })
		return !taken && r.fields.Layer == top && slices.Equal(r.fields.Names, []string{ref})
	}
	for _, source := range p.sources {
		if image, found := lists.Find(source.Images, fits); found {
			p.images = append(p.images, image)
			p.parts = append(p.parts, "image", source.Dir, image.fields.ID)
			return
		}
	}
}
