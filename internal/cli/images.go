package cli

import (
	"fmt"
	"os"
	"sync"

	"devctl/images"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/image/registry"
	"devctl/internal/ops/host"
	"devctl/internal/ops/serviceimages"
)

// imageSource implements session.ImageSource with devctl's installation, Docker and registries.
type imageSource struct {
	d          *session.Session
	registries *registry.Client

	once sync.Once
	set  *images.Set
	err  error
}

// Images reads the programs for nodes only once, because they are large.
func (s *imageSource) Images() (*images.Set, error) {
	s.once.Do(func() { s.set, s.err = loadImages(s.d) })
	return s.set, s.err
}

func loadImages(d *session.Session) (*images.Set, error) {
	_, spec, err := d.Files()
	if err != nil {
		return nil, err
	}
	bin := host.BinDir(d.Getenv)
	dir := host.NodeDir(bin, spec)
	if err := host.CheckProcessor(dir, spec); err != nil {
		return nil, fmt.Errorf("%w; %s", err, host.GetPrograms(bin, spec))
	}
	set, err := d.Services().ForImages(spec).LoadImages(os.DirFS(dir))
	if err != nil {
		return nil, fmt.Errorf("read the programs for nodes in %s: %w; %s", dir, err, host.GetPrograms(bin, spec))
	}
	return set, nil
}

func (s *imageSource) DeployImages() (*images.Set, error) {
	_, spec, err := s.d.Files()
	if err != nil {
		return nil, err
	}
	return s.d.Services().ForImages(spec).LoadImages(nil)
}

func (s *imageSource) ImageStore(architecture string) (serviceimages.Store, error) {
	docker, err := localcloud.Connect()
	if err != nil {
		return nil, err
	}
	docker.Architecture = architecture
	return struct {
		*localcloud.Cloud
		*registry.Client
	}{docker, s.registries}, nil
}
