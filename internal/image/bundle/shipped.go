package bundle

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"devctl/internal/image/layers"
)

// Shipped returns the images in a folder of an installed devctl. The folder has the same files as an archive with all
// images, so that they share their layers. Without the folder, there are no images.
func Shipped(folder fs.FS) ([]layers.Manifest, error) {
	text, err := fs.ReadFile(folder, layers.ManifestFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var all []layers.Manifest
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		return nil, fmt.Errorf("read the list of shipped images: %w", err)
	}
	return all, nil
}

// ShippedDates returns when the shipped ones of some images were built. It leaves out what it cannot read.
func ShippedDates(folder fs.FS, images []string) map[string]time.Time {
	dates := map[string]time.Time{}
	all, _ := Shipped(folder) // whatever uses the images reports this
	for _, image := range all {
		var config struct{ Created time.Time }
		text, err := fs.ReadFile(folder, image.Config)
		if err != nil || json.Unmarshal(text, &config) != nil || config.Created.IsZero() {
			continue
		}
		for _, ref := range image.RepoTags {
			if slices.Contains(images, ref) {
				dates[ref] = config.Created
			}
		}
	}
	return dates
}

// CopyShipped writes the archive of a shipped image. It reports whether the folder has the image.
func CopyShipped(folder fs.FS, image string, w io.Writer) (found bool, err error) {
	all, err := Shipped(folder)
	i := slices.IndexFunc(all, func(m layers.Manifest) bool { return slices.Contains(m.RepoTags, image) })
	if err != nil || i < 0 {
		return false, err
	}
	archive := tar.NewWriter(w)
	text, err := json.Marshal(all[i : i+1])
	if err != nil {
		return true, err
	}
	if err := archive.WriteHeader(&tar.Header{Name: layers.ManifestFile, Mode: 0o644, Size: int64(len(text))}); err != nil {
		return true, err
	}
	if _, err := archive.Write(text); err != nil {
		return true, err
	}
	for _, name := range append([]string{all[i].Config}, all[i].Layers...) {
		if err := copyFile(archive, folder, name); err != nil {
			return true, fmt.Errorf("read shipped image %s: %w", image, err)
		}
	}
	return true, archive.Close()
}

// Unshipped returns those of some images that the folder lacks.
func Unshipped(folder fs.FS, images []string) ([]string, error) {
	all, err := Shipped(folder)
	isShipped := func(image string) bool {
		return slices.ContainsFunc(all, func(m layers.Manifest) bool { return slices.Contains(m.RepoTags, image) })
	}
	return slices.DeleteFunc(slices.Clone(images), isShipped), err
}

// AddShipped adds the shipped ones of some images to an archive, and returns the others.
func AddShipped(folder fs.FS, images []string, into *layers.Archive) ([]string, error) {
	others, err := Unshipped(folder, images)
	if err != nil {
		return nil, err
	}
	for _, image := range images {
		if slices.Contains(others, image) {
			continue
		}
		err := into.Add(func(w io.Writer) error {
			_, err := CopyShipped(folder, image, w)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return others, nil
}

func copyFile(archive *tar.Writer, folder fs.FS, name string) error {
	file, err := folder.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: info.Size()}); err != nil {
		return err
	}
	_, err = io.Copy(archive, file)
	return err
}
