package main

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"devctl/images"
	"devctl/internal/base/arch"
	"devctl/internal/image/docker"
	"devctl/internal/image/layers"
	"devctl/internal/kinds"
)

// allImages returns the images that any stack may need. bin is as for images.Load.
func allImages(bin fs.FS) (*images.Set, error) {
	set, err := images.Load(bin, nil)
	if err != nil {
		return nil, err
	}
	return set.Including(kinds.OptionalImages(), nil)
}

// saveImages writes the images of cloud machines to a new folder, as bundle.CopyShipped reads them. Docker builds
// missing images.
func saveImages(ctx context.Context, dir, bin string, created time.Time) error {
	set, err := allImages(os.DirFS(bin))
	if err != nil {
		return err
	}
	engine, err := docker.Connect()
	if err != nil {
		return err
	}
	defer func() { _ = engine.Close() }()
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)); err != nil {
		return err
	}
	var all []layers.Manifest
	for _, ref := range set.Refs() {
		var saved bytes.Buffer
		if err := engine.For(arch.AMD64).SaveService(ctx, set, ref, &saved, func(line string) { fmt.Println(line) }); err != nil {
			return err
		}
		image, err := unpackImage(dir, ref, saved.Bytes(), created)
		if err != nil {
			return fmt.Errorf("unpack image %s: %w", ref, err)
		}
		all = append(all, image)
	}
	return writeJSON(filepath.Join(dir, layers.ManifestFile), all)
}

// packagesOf returns dpkg's list of the packages in an image. Every layer with new packages contains the whole list.
func packagesOf(folder fs.FS, image layers.Manifest) (list []byte, err error) {
	for _, name := range image.Layers {
		layer, err := fs.ReadFile(folder, name)
		if err != nil {
			return nil, err
		}
		for r := tar.NewReader(bytes.NewReader(layer)); ; {
			header, err := r.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			if err == nil && path.Clean(header.Name) == "var/lib/dpkg/status" {
				list, err = io.ReadAll(r)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return list, nil
}

// unpackImage writes the config and the layers of an image from `docker save`. It leaves out what differs between two
// builds from the same packages.
func unpackImage(dir, ref string, saved []byte, created time.Time) (layers.Manifest, error) {
	image := layers.Manifest{RepoTags: []string{ref}}
	archive, err := tarball.Image(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(saved)), nil }, nil)
	if err != nil {
		return image, err
	}
	built, err := archive.ConfigFile()
	if err != nil {
		return image, err
	}
	if built.OS+"/"+built.Architecture != cloudPlatform {
		return image, fmt.Errorf("it is for %s, but cloud machines need %s", built.Platform(), cloudPlatform)
	}
	config := v1.ConfigFile{Architecture: built.Architecture, OS: built.OS, Created: v1.Time{Time: created}, Config: built.Config, RootFS: v1.RootFS{Type: "layers"}}
	config.Config.Image = "" // the parent's ID in this Docker engine
	all, err := archive.Layers()
	if err != nil {
		return image, err
	}
	for i, layer := range all {
		content, err := withoutTimes(layer, created)
		if err != nil {
			return image, fmt.Errorf("read layer %d: %w", i+1, err)
		}
		id, _, _ := v1.SHA256(bytes.NewReader(content)) // reading from memory cannot fail
		image.Layers, config.RootFS.DiffIDs = append(image.Layers, id.Hex+".tar"), append(config.RootFS.DiffIDs, id)
		if err := os.WriteFile(filepath.Join(dir, image.Layers[i]), content, 0o644); err != nil {
			return image, err
		}
	}
	image.Config = strings.ReplaceAll(path.Base(ref), ":", "-") + ".json"
	return image, writeJSON(filepath.Join(dir, image.Config), config)
}

// passwordChange matches the day of the last change of each password in /etc/shadow.
var passwordChange = regexp.MustCompile(`(?m)^([^:]*:[^:]*):\d+:`)

// withoutTimes returns a layer with the same time for all files, and without the days in /etc/shadow.
func withoutTimes(layer v1.Layer, created time.Time) ([]byte, error) {
	in, err := layer.Uncompressed()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for r := tar.NewReader(in); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			err := w.Close()
			return out.Bytes(), err
		}
		if err != nil {
			return nil, err
		}
		data, err := io.ReadAll(r)
		if err != nil {
			return nil, err
		}
		if name := path.Clean(header.Name); name == "etc/shadow" || name == "etc/shadow-" {
			data = passwordChange.ReplaceAll(data, []byte("$1::"))
		}
		header.Size, header.ModTime, header.AccessTime, header.ChangeTime = int64(len(data)), created, time.Time{}, time.Time{}
		if err := w.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := w.Write(data); err != nil {
			return nil, err
		}
	}
}

func writeJSON(file string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}
