package imageload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/child"
	"devctl/internal/base/lists"
	"devctl/internal/image/integrity"
	"devctl/internal/image/layers"
	"devctl/units"
)

// strayImage is the name that layers without an image get, because podman can only remove images.
const strayImage = ownImages + "stray"

// Named returns the images that the units with these files load, by unit.
func Named(pattern string) map[string]string {
	out := map[string]string{}
	files, _ := filepath.Glob(pattern) // only a wrong pattern fails
	for _, file := range files {
		text, _ := os.ReadFile(file) // the agent may have just removed it
		if _, rest, found := strings.Cut(string(text), units.KeyImage+"="); found {
			out[filepath.Base(file)], _, _ = strings.Cut(rest, "\n")
		}
	}
	return out
}

// openStore returns an empty store if podman's lists are unreadable. podman then reports that itself.
func (l Loader) openStore() integrity.Store {
	store, err := integrity.Open(l.Store)
	if err != nil {
		l.Log.Warn("cannot check the stored images", "error", err)
	}
	return store
}

// intact reports whether an image that podman has can run.
func (l Loader) intact(image string) bool {
	store := l.openStore()
	digests, _ := store.Layers(image)
	if reason := store.Check(digests).Reason; reason != "" {
		l.Log.Warn("the image is broken", "image", image, "reason", reason)
		l.writeChecked(nil)
		return false
	}
	l.noteChecked(store, digests)
	return true
}

// checked returns the layers that were found intact since the boot. Only a power cut damages one, so a new image need not
// look at all files of its base again.
func (l Loader) checked() []string {
	text, _ := os.ReadFile(l.Checked) // without it, all layers are checked
	return strings.Fields(string(text))
}

func (l Loader) noteChecked(store integrity.Store, digests []string) {
	stored := store.Digests()
	l.writeChecked(lists.Filter(lists.Union(l.checked(), digests), func(digest string) bool { return stored[digest] }))
}

func (l Loader) writeChecked(digests []string) {
	if l.Checked == "" {
		return
	}
	if err := atomicfile.Write(l.Checked, []byte(strings.Join(digests, "\n")), 0o600); err != nil {
		l.Log.Warn("cannot note which layers are intact", "error", err)
	}
}

// removeBroken removes the broken ones among the stored layers of an image, which podman would use again. All images
// that share them go too, and their units load them again.
func (l Loader) removeBroken(ctx context.Context, image string, digests []string) error {
	damage := l.openStore().Check(lists.Without(digests, l.checked()))
	if damage.Reason == "" {
		return nil
	}
	var names []string
	for _, i := range damage.Images {
		names = append(names, i.Names...)
	}
	foreign := func(name string) bool { return !strings.HasPrefix(name, "localhost/devctl") }
	if at := slices.IndexFunc(names, foreign); at >= 0 {
		const text = "a layer is broken (%s), and an image that is not devctl's shares it: run `podman rmi --force %s`"
		return fmt.Errorf(text, damage.Reason, names[at])
	}
	for _, stray := range damage.Strays {
		if err := l.removeStray(ctx, stray); err != nil {
			return fmt.Errorf("remove the layers of an interrupted load: %w", err)
		}
	}
	for _, i := range damage.Images {
		if _, err := l.podman(ctx, "image", "rm", "--force", "--ignore", i.ID); err != nil {
			return fmt.Errorf("remove a broken image: %w", err)
		}
	}
	l.reloadOthers(ctx, image, names)
	if left := l.openStore().Check(digests).Reason; left != "" {
		return fmt.Errorf("podman keeps a broken layer: %s", left)
	}
	name, _, _ := strings.Cut(path.Base(image), ":")
	message := fmt.Sprintf("loads the image of %s again, because its copy was broken: %s", name, damage.Reason)
	if err := l.Repairs.Add("image-"+name, message); err != nil {
		l.Log.Warn("cannot report the repair", "error", err)
	}
	return nil
}

// removeStray makes an image of stored layers, and removes it.
func (l Loader) removeStray(ctx context.Context, digests []string) error {
	var config struct {
		Architecture string `json:"architecture"`
		OS           string `json:"os"`
		RootFS       struct {
			Type    string   `json:"type"`
			Digests []string `json:"diff_ids"`
		} `json:"rootfs"`
	}
	config.Architecture, config.OS = runtime.GOARCH, runtime.GOOS
	config.RootFS.Type, config.RootFS.Digests = "layers", digests
	text, _ := json.Marshal(config) // it is plain data
	name, stored := strayImage+":"+api.HashOf(string(text))[:12], map[string]bool{}
	for _, digest := range digests {
		stored[digest] = true
	}
	file, err := os.CreateTemp(l.Dir, "stray-*.tar")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	image := layers.Image{Names: []string{name}, Config: text, Layers: digests}
	if err := errors.Join(layers.Join(file, []layers.Image{image}, stored, nil), file.Close()); err != nil {
		return err
	}
	if _, err := l.podman(ctx, "load", "--quiet", "--input="+file.Name()); err != nil {
		return err
	}
	_, err = l.podman(ctx, "image", "rm", "--force", name)
	return err
}

// reloadOthers restarts the units of the removed images, except those of the one that is being loaded.
func (l Loader) reloadOthers(ctx context.Context, image string, removed []string) {
	for unit, other := range Named(l.Units) {
		if other == image || !slices.Contains(removed, other) {
			continue
		}
		if err := child.Run(ctx, "systemctl", "try-restart", "--no-block", unit); err != nil {
			l.Log.Warn("cannot load another image again", "unit", unit, "error", err) // the agent does when it is needed
		}
	}
}

// sync writes the store with a new image to the disk. podman only does that for its lists.
func (l Loader) sync(ctx context.Context, image string) error {
	l.Log.Info("writing to the disk")
	if err := child.Run(ctx, "sync", "--file-system", l.Store); err != nil {
		return fmt.Errorf("write the image to the disk: %w", err)
	}

	store := l.openStore()
	digests, _ := store.Layers(image)
	l.noteChecked(store, digests)
	return nil
}
