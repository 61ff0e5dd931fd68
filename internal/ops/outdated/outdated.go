// Package outdated finds newer versions of a stack's packages, operating system and images.
package outdated

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api/facts"
	"devctl/images"
	"devctl/internal/clouds"
	"devctl/internal/image/pins"
	"devctl/internal/ops"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/serviceimages"
	"devctl/internal/ops/updates"
	"devctl/stacks"
)

// Updates looks for newer versions of what a stack's machines run.
type Updates struct {
	Spec   *stacks.Spec
	Images *images.Set
	Store  func(architecture string) (serviceimages.Store, error)
	Newest Releases
	Say    func(format string, args ...any)
}

// Releases knows the newest versions: updates.Servers.
type Releases interface {
	// Packages returns the versions in a Debian release, by source package.
	Packages(ctx context.Context, suite, architecture string) (map[string]string, error)
	CoreOS(ctx context.Context, architecture string) (updates.CoreOS, error)
}

// Found says what is outdated, and what the stack's next update should use.
type Found struct {
	// Outdated are the parts with a newer version.
	Outdated []images.Package
	// Packages are all packages in the images with their newest versions, or none if those in the spec are still good.
	Packages images.Packages
	CoreOS   string // the newer value of Spec.CoreOS, or ""
}

// NewMajorRelease returns the first number of the newer Fedora CoreOS, or "" if that number stays.
func (f Found) NewMajorRelease() string {
	for _, p := range f.Outdated {
		if p.Image == OperatingSystem && majorOf(p.Old) != majorOf(p.New) {
			return majorOf(p.New)
		}
	}
	return ""
}

// OperatingSystem stands for the operating system of cloud machines, as the image of a package.
const OperatingSystem = "machines"

// Find compares the versions in the stack's images with the newest ones. With update, it first builds missing images,
// because they say which packages there are.
func (u Updates) Find(ctx context.Context, update bool) (Found, error) {
	tracked := u.tracked()
	installed, err := u.installed(ctx, tracked, update)
	if err != nil {
		return Found{}, err
	}

	newest := map[string]map[string]string{} // by Debian release
	var coreOS images.Package
	var found Found
	asking, ctx := errgroup.WithContext(ctx)
	asking.Go(func() (err error) {
		for _, image := range tracked {
			if suite := image.Release(); err == nil && newest[suite] == nil {
				newest[suite], err = u.Newest.Packages(ctx, suite, u.Spec.NodeArchitecture())
			}
		}
		return err
	})
	asking.Go(func() (err error) {
		found.CoreOS, coreOS, err = u.coreOS(ctx)
		return err
	})
	if err := asking.Wait(); err != nil {
		return Found{}, err
	}

	all, outdated := map[string][]images.Package{}, map[string][]images.Package{}
	unwritten := false
	for _, i := range tracked {
		image := i.Listed()
		written := u.Spec.Packages.In(image)
		unwritten = unwritten || len(written) == 0
		outdated[image] = nil // an image without outdated packages counts too
		for name, version := range installed[i.Name] {
			p := images.Package{Name: name, New: updates.Newest(version, newest[i.Release()][name])}
			if p.New != version {
				p.Old = version
				outdated[image] = append(outdated[image], p)
			} else if now, known := written[name]; known {
				p.Old, p.New = now.Old, now.New // do not build new images only because of a higher version here
			}
			all[image] = append(all[image], p)
		}
	}

	found.Outdated = images.Join(outdated)
	if len(found.Outdated) > 0 || unwritten && !clouds.Driver(u.Spec.Provider).HostImages {
		found.Packages = images.Join(all)
	}
	if found.CoreOS != "" {
		found.Outdated = append(found.Outdated, coreOS)
	}
	return found, nil
}

// tracked returns the images whose packages count.
func (u Updates) tracked() []images.Image {
	tracked := slices.DeleteFunc(u.Images.On(facts.Of(u.Spec.Provider)).Services, func(i images.Image) bool { return i.Name == images.Etcd })
	if clouds.Driver(u.Spec.Provider).HostImages {
		tracked = append(tracked, u.Images.Node)
	}
	return tracked
}

// installed returns the versions in each image, by package. A local stack runs the images of this machine. Those in the
// bucket of a cloud can be older, so there only the written versions count.
func (u Updates) installed(ctx context.Context, tracked []images.Image, update bool) (map[string]map[string]string, error) {
	local := clouds.Driver(u.Spec.Provider).HostImages
	all := map[string]map[string]string{}
	for _, image := range tracked {
		all[image.Name] = map[string]string{}
		for name, p := range u.Spec.Packages.In(image.Listed()) {
			all[image.Name][name] = p.New
		}
	}

	if local || update {
		store, err := u.Store(u.Spec.NodeArchitecture())
		if err != nil {
			return nil, err
		}
		defer store.Close()
		if update {
			if err := store.BuildImages(ctx, u.Images.Base, tracked, func(line string) { u.Say("%s", line) }); err != nil {
				return nil, err
			}
		}
		for _, image := range tracked {
			if err := u.read(ctx, store, image, local, all[image.Name]); err != nil {
				return nil, err
			}
		}
	}

	for _, image := range tracked {
		if len(all[image.Name]) == 0 {
			return nil, ops.WithNext(fmt.Errorf("the versions in the %s image of stack %q are not known", image.Name, u.Spec.Stack),
				"%s finds the newest ones, and the next update uses them", "outdated --update")
		}
	}
	return all, nil
}

// read adds the versions in an image to the written ones. It does nothing if this machine does not have the image.
func (u Updates) read(ctx context.Context, store serviceimages.Store, image images.Image, runs bool, versions map[string]string) error {
	id, err := store.ImageID(ctx, image.Ref)
	if err != nil || id == "" {
		return err
	}
	list, err := store.PackageList(ctx, u.Spec.Stack, image.Ref)
	if err != nil {
		return err
	}
	here, err := updates.Versions(bytes.NewReader(list))
	if err != nil {
		return fmt.Errorf("read the packages of the %s image: %w", image.Name, err)
	}
	for name := range versions {
		if here[name] == "" { // an older devctl installed it
			delete(versions, name)
		}
	}
	for name, version := range here {
		if versions[name] == "" || runs {
			versions[name] = updates.Newest(version, versions[name])
		}
	}
	return nil
}

var coreOSRelease = regexp.MustCompile(`[0-9]{2}\.[0-9]{8}\.[0-9]+\.[0-9]+`)

// lookupTimeout keeps a machine without the internet from waiting for a new stack's release.
const lookupTimeout = 5 * time.Second

// checkedCoreOS is a release from the last major release of Fedora CoreOS that devctl was checked against. The
// examples have it too.
const checkedCoreOS = "45.20261201.3.2"

func majorOf(release string) string {
	major, _, _ := strings.Cut(release, ".")
	return major
}

// NewerCoreOS returns the newer value of Spec.CoreOS for a new stack, or "" if there is none. It takes no major release
// after the checked one, unless the spec has it already. warn names such a release.
func NewerCoreOS(ctx context.Context, spec *stacks.Spec, newest Releases, warn func(string, ...any)) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	value, p, err := Updates{Spec: spec, Newest: newest}.coreOS(ctx)
	if err != nil || majorOf(p.New) <= max(majorOf(checkedCoreOS), majorOf(p.Old)) { // they have two digits
		return value, err
	}

	warn("Fedora CoreOS %s is the current release, but this devctl was only checked against %s, which gets no more updates. "+
		"Upgrade devctl, or try it with `devctl outdated --update -s %s`.", majorOf(p.New), majorOf(checkedCoreOS), spec.Stack)
	if updates.Newest(p.Old, checkedCoreOS) == p.Old {
		return "", nil
	}
	return strings.ReplaceAll(value, p.New, checkedCoreOS), nil
}

// coreOS returns the newer value of Spec.CoreOS and its releases, or nothing if there is none.
func (u Updates) coreOS(ctx context.Context) (value string, p images.Package, err error) {
	_, now := u.Spec.CoreOS()
	old := coreOSRelease.FindString(now)
	if old == "" {
		return "", p, nil
	}
	newest, err := u.Newest.CoreOS(ctx, u.Spec.NodeArchitecture())
	if err != nil {
		return "", p, err
	}
	region, _ := u.Spec.Bucket()
	release := newest.In(u.Spec.Provider, region)
	if coreOSRelease.FindString(release) != release || updates.Newest(old, release) == old {
		return "", p, nil
	}
	p = images.Package{Image: OperatingSystem, Name: "fedora-coreos", Old: old, New: release}
	return strings.ReplaceAll(now, old, release), p, nil
}

// ServiceImages returns the images of the running services that a deployment with Pull would replace, and what it cannot compare.
func ServiceImages(ctx context.Context, own deploy.Services, spec *stacks.Spec, controllers ops.Observer) (newer []pins.Newer, unknowns []string, _ error) {
	now, err := ops.Ask(ctx, controllers.Services)
	if err != nil || now.Deployment == nil {
		return nil, nil, err
	}
	store, err := own.Images(spec.NodeArchitecture())
	if err != nil {
		return nil, nil, err
	}
	defer store.Close()
	logins := map[string]string{}
	services, _ := own.Load(spec, deploy.VaultOf(nil)) // a machine without their secrets can still ask for public images
	for _, s := range services {
		logins[s.Name] = s.Login
	}
	newer, unknowns = pins.FindNewer(ctx, store, spec.NodeArchitecture(), now.Deployment.Services, logins)
	return newer, unknowns, nil
}
