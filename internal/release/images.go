package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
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

	"devctl/images"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/image/layers"
)

// saveImages writes the images of cloud machines to a new folder, as bundle.CopyShipped reads them. Docker builds
// missing images.
func saveImages(ctx context.Context, dir, bin string, created time.Time) error {
	set, err := images.Load(os.DirFS(bin), nil)
	if err != nil {
		return err
	}
	docker, err := localcloud.Connect()
	if err != nil {
		return err
	}
	defer func() { _ = docker.Close() }()
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)); err != nil {
		return err
	}
	var all []layers.Manifest
	for _, ref := range set.Refs() {
		var saved bytes.Buffer
		if err := docker.SaveService(ctx, set, ref, &saved, func(line string) { fmt.Println(line) }); err != nil {
			return err
		}
		image, err := unpackImage(dir, &saved, created)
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
func unpackImage(dir string, saved io.Reader, created time.Time) (layers.Manifest, error) {
	files := map[string][]byte{}
	for archive := tar.NewReader(saved); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return layers.Manifest{}, err
		}
		if files[header.Name], err = io.ReadAll(archive); err != nil {
			return layers.Manifest{}, err
		}
	}
	var manifests []layers.Manifest
	if err := json.Unmarshal(files[layers.ManifestFile], &manifests); err != nil || len(manifests) != 1 {
		return layers.Manifest{}, fmt.Errorf("the archive has %d images, want 1: %w", len(manifests), err)
	}
	image := manifests[0]
	var config struct {
		Architecture string         `json:"architecture"`
		OS           string         `json:"os"`
		Created      time.Time      `json:"created"`
		Config       map[string]any `json:"config"`
		RootFS       struct {
			Type   string   `json:"type"`
			Layers []string `json:"diff_ids"`
		} `json:"rootfs"`
	}
	if err := json.Unmarshal(files[image.Config], &config); err != nil {
		return layers.Manifest{}, fmt.Errorf("read the image's config: %w", err)
	}
	if config.OS+"/"+config.Architecture != cloudPlatform {
		return layers.Manifest{}, fmt.Errorf("it is for %s/%s, but cloud machines need %s", config.OS, config.Architecture, cloudPlatform)
	}
	config.Created = created
	delete(config.Config, "Image") // the parent's ID in this Docker engine
	for i, name := range image.Layers {
		layer, err := withoutTimes(files[name], created)
		if err != nil {
			return layers.Manifest{}, fmt.Errorf("read layer %s: %w", name, err)
		}
		sum := sha256.Sum256(layer)
		id := hex.EncodeToString(sum[:])
		image.Layers[i], config.RootFS.Layers[i] = id+".tar", "sha256:"+id
		if err := os.WriteFile(filepath.Join(dir, image.Layers[i]), layer, 0o644); err != nil {
			return layers.Manifest{}, err
		}
	}
	image.Config = strings.ReplaceAll(path.Base(image.RepoTags[0]), ":", "-") + ".json"
	return image, writeJSON(filepath.Join(dir, image.Config), config)
}

// passwordChange matches the day of the last change of each password in /etc/shadow.
var passwordChange = regexp.MustCompile(`(?m)^([^:]*:[^:]*):\d+:`)

// withoutTimes returns a layer with the same time for all files, and without the days in /etc/shadow.
func withoutTimes(layer []byte, created time.Time) ([]byte, error) {
	var in io.Reader = bytes.NewReader(layer)
	if bytes.HasPrefix(layer, []byte{0x1f, 0x8b}) { // Docker with containerd's image store saves compressed layers
		var err error
		if in, err = gzip.NewReader(in); err != nil {
			return nil, err
		}
	}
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
