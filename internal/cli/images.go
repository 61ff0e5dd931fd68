package cli

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"devctl/images"
	"devctl/internal/base/lists"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/image/bundle"
	"devctl/internal/image/registry"
	"devctl/internal/ops/host"
	"devctl/internal/ops/serviceimages"
	"devctl/stacks"
)

// imageSource implements session.ImageSource with devctl's installation, Docker and registries.
type imageSource struct {
	sess       *session.Session
	registries *registry.Client

	once sync.Once
	set  *images.Set
	err  error
}

// Images reads the programs for nodes only once, because they are large.
func (s *imageSource) Images() (*images.Set, error) {
	s.once.Do(func() { s.set, s.err = loadImages(s.sess) })
	return s.set, s.err
}

func loadImages(sess *session.Session) (*images.Set, error) {
	_, spec, err := sess.Files()
	if err != nil {
		return nil, err
	}
	bin := host.BinDir(sess.Getenv)
	dir := host.NodeDir(bin, spec)
	if err := host.CheckProcessor(dir, spec); err != nil {
		return nil, fmt.Errorf("%w; %s", err, host.GetPrograms(bin, spec))
	}
	set, err := sess.Services().ForImages(spec).LoadImages(os.DirFS(dir))
	if err != nil {
		return nil, fmt.Errorf("read the programs for nodes in %s: %w; %s", dir, err, host.GetPrograms(bin, spec))
	}
	return set, nil
}

func (s *imageSource) DeployImages() (*images.Set, error) {
	_, spec, err := s.sess.Files()
	if err != nil {
		return nil, err
	}
	return s.sess.Services().ForImages(spec).LoadImages(nil)
}

func (s *imageSource) ImageDates(ctx context.Context) map[string]time.Time {
	_, spec, err := s.sess.Files()
	if err != nil || spec == nil || !spec.Facts().Remote {
		return nil
	}
	set, err := s.DeployImages()
	if err != nil {
		return nil
	}
	dates := bundle.ShippedDates(shippedFolder(s.sess, spec), set.Refs())
	docker, err := localcloud.Connect()
	if err != nil { // shipped images need no Docker
		return dates
	}
	defer docker.Close()

	for _, ref := range lists.Without(set.Refs(), slices.Collect(maps.Keys(dates))) {
		if created, err := docker.For(spec.NodeArchitecture()).ImageCreated(ctx, ref); err == nil {
			dates[ref] = created
		}
	}
	return dates
}

// shippedFolder returns the images that devctl was installed with.
func shippedFolder(sess *session.Session, spec *stacks.Spec) fs.FS {
	return os.DirFS(filepath.Join(host.NodeDir(host.BinDir(sess.Getenv), spec), "images"))
}

func (s *imageSource) ImageStore(architecture string) (serviceimages.Store, error) {
	docker, err := localcloud.Connect()
	if err != nil {
		return nil, err
	}
	docker.Architecture = architecture
	docker.Daemon = func(processor string) string {
		return filepath.Join(host.MachineDir(host.BinDir(s.sess.Getenv), processor), images.DaemonBinary)
	}
	return struct {
		*localcloud.Cloud
		*registry.Client
	}{docker, s.registries}, nil
}
