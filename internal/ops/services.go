package ops

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/images"
	"devctl/internal/clouds"
	"devctl/internal/image/bundle"
	"devctl/internal/image/pins"
	"devctl/internal/kinds"
	"devctl/internal/kinds/plan"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// Services finds the stack's own services, and gives their images to its nodes.
type Services struct {
	Environ func() []string                           // variables for the Compose files, as NAME=VALUE
	Images  func(provider string) (ImageStore, error) // of this machine, for the provider's nodes
	Bundles func() (folder string, err error)         // for images on their way to a bucket
	// Project returns the absolute folder of the project, or "" for the built-in one.
	Project func() string
	// Record returns the file in which this machine keeps its last deployment of a stack.
	Record func(stack string) (file string, err error)
	// Buckets returns the client for the buckets in a region of a cloud.
	Buckets Buckets
	// Pull means that tags get the newest images of their registries, instead of those that the stack has.
	Pull bool
	// From is the stack whose images the services get, or nil.
	From *Promotion
	// Only names the services to deploy. Everything else then stays as it runs. If it is empty, all are deployed.
	Only []string
}

// ImageStore has the images of this machine, and gives them to the nodes of a stack.
type ImageStore interface {
	pins.Store
	// ImageID returns the ID of an image, or "" if this machine does not have it.
	ImageID(ctx context.Context, ref string) (string, error)
	// ImagePorts returns the TCP ports that an image on this machine exposes, sorted.
	ImagePorts(ctx context.Context, ref string) ([]int, error)
	// ImageCheck returns the HEALTHCHECK of an image on this machine, or nil.
	ImageCheck(ctx context.Context, ref string) (*api.HealthCheck, error)
	// ImageVolumes returns the folders that an image on this machine names with VOLUME, sorted.
	ImageVolumes(ctx context.Context, ref string) ([]string, error)
	// ImageEntrypoint returns the entrypoint of an image on this machine.
	ImageEntrypoint(ctx context.Context, ref string) ([]string, error)
	MakeImage(ctx context.Context, image images.Service, log func(string)) error
	BuildImages(ctx context.Context, base images.Image, others []images.Image, log func(string)) error
	// PackageList returns dpkg's list of the packages in an image.
	PackageList(ctx context.Context, stack, ref string) ([]byte, error)
	SaveImage(ctx context.Context, image images.Service, w io.Writer, log func(string)) error
	ProvideServices(ctx context.Context, stack string, set *images.Set, wanted []images.Service, used func() ([]string, error), log func(string)) error
	// DeployedID returns the ID of an image that a stack on this machine has, or "". SaveDeployed writes its archive.
	DeployedID(ctx context.Context, stack, ref string) (string, error)
	SaveDeployed(ctx context.Context, stack, ref string, w io.Writer) error
	LoadImage(ctx context.Context, archive io.Reader) error
	Close() error
}

// Load loads the services from the spec's Compose files. The vault gets their secrets. The last deployment from this machine says
// which mounted folders are volumes already.
func (own Services) Load(spec *stacks.Spec, vault *compose.Vault) ([]compose.Service, error) {
	if last, _ := own.readRecord(spec.Stack); last.Deployment != nil && vault.Running == nil { // there may be none
		vault.Running = last.Deployment.Services
	}
	return own.load(spec, vault)
}

func (own Services) load(spec *stacks.Spec, vault *compose.Vault) ([]compose.Service, error) {
	services, err := compose.Load(spec, own.Environ(), vault)
	workers := slices.DeleteFunc(spec.Identities(), func(n api.Identity) bool { return n.Role != api.RoleWorker })
	var plain []api.Service
	for i := range services {
		if services[i].Global {
			services[i].Instances = len(workers)
		}
		plain = append(plain, services[i].Service)
	}
	secrets, size := len(vault.Values), 0
	for _, value := range vault.Values {
		size += len(value)
	}
	if facts.Of(spec.Provider).Anonymous {
		for _, s := range services {
			secrets += 1 + min(1, len(s.Parts)) // see sign
		}
	}
	loaded := err == nil && len(services) > 0
	switch err = cmp.Or(err, containers.CheckLimits(plain)); {
	case err != nil:
	case secrets > maxServiceSecrets:
		err = fmt.Errorf("the services have %d secrets and hidden variables, must be at most %d: each line of an env_file counts for each "+
			"service, so move those that are not secret to environment", secrets, maxServiceSecrets)
	case size > containers.MaxServicesSize:
		err = fmt.Errorf("the secrets of the services have %d KiB, must be at most %d KiB: make them smaller, or give them to fewer services",
			size>>10, containers.MaxServicesSize>>10)
	}
	if loaded && err != nil {
		problem := stacks.Problem{File: spec.ComposeFiles()[0], Message: err.Error()}
		err = &stacks.SpecError{Problems: []stacks.Problem{problem}, Next: "docs/reference/limits.md lists the limits"}
	}
	return services, err
}

// maxServiceSecrets leaves room for devctl's own secrets. All of them change in one transaction.
const maxServiceSecrets = api.EtcdMaxChanges - 100

// Render returns the services as the nodes run them, without asking for images: those that are not built keep their
// names.
func (own Services) Render(ctx context.Context, spec *stacks.Spec, vault *compose.Vault) ([]api.Service, error) {
	vault.StackUnknown = true
	services, _, err := own.render(ctx, spec, own.chooser(spec, nil, nil), vault)
	return services, err
}

// Architecture returns the processor type of a provider's nodes.
func Architecture(provider string) string {
	if clouds.Driver(provider).HostImages {
		return runtime.GOARCH
	}
	return "amd64" // stacks accept no other machine types
}

// chooser returns a chooser for a preview. store and running may be nil.
func (own Services) chooser(spec *stacks.Spec, store pins.Store, running *api.Deployment) *pins.Chooser {
	c := &pins.Chooser{Store: store, Architecture: Architecture(spec.Provider), Pull: own.Pull, Preview: true}
	c.OwnEnv = spec.EnvFile != "" && spec.EnvFile != stacks.DefaultEnvFile
	if own.From != nil {
		c.From = &own.From.Tested
	}
	if running != nil && len(running.Services) > 0 {
		c.Running = running.Services
		last, _ := own.readRecord(spec.Stack) // there may be none
		c.Recorded = last.Images
	}
	return c
}

// render returns the services as the nodes run them, and the source of each one's image. In a preview, an unknown image keeps its
// name, and the chooser gets a warning.
func (own Services) render(ctx context.Context, spec *stacks.Spec, chooser *pins.Chooser, vault *compose.Vault) (services []api.Service, sources []images.Service, _ error) {
	vault.Running = chooser.Running
	found, err := own.load(spec, vault)
	if err == nil {
		found, err = own.selected(found, chooser.Running)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, s := range found {
		s.Control = plan.ControlOf(s.Service, chooser.Running)
		s.Source.Stack, s.Source.Name, s.Source.Login = spec.Stack, s.Name, s.Login
		err := chooser.Choose(ctx, s.Service, &s.Source)
		switch _, unknown := errors.AsType[pins.UnknownError](err); {
		case unknown && chooser.Preview:
			chooser.Warnings = append(chooser.Warnings, fmt.Sprintf("Which image %s gets: %s.", s.Name, err))
		case unknown:
			login := "`docker login`"
			if s.Login != "" {
				login = "the secret in x-devctl.login"
			}
			return nil, nil, WithNext(err, "check the image's name and "+login+", or give service "+s.Name+" an image that `docker images` lists; then run the command again")
		case err != nil:
			return nil, nil, err
		}
		for _, folder := range s.Uncopied {
			chooser.Warnings = append(chooser.Warnings, fmt.Sprintf("Service %s does not get the files in %s, because the stack has its own data there. Add :ro for a copy instead.", s.Name, folder))
		}
		if err := nameCopies(ctx, &s); err != nil {
			return nil, nil, err
		}
		s.Image, s.Origin = s.Source.Ref, s.Source.Origin
		services, sources = append(services, s.Service), append(sources, s.Source)
	}
	return services, sources, nil
}

// vaultOf returns a vault for the secrets of the services on a stack that is up, or nil.
func vaultOf(out *stacks.Outputs) *compose.Vault {
	if out == nil {
		return &compose.Vault{Key: []byte(rand.Text())} // what is printed must not help to guess a value
	}
	return &compose.Vault{Key: []byte(out.VaultKey())}
}

// remoteVault returns a vault for an operator. Only the controllers have its key.
func remoteVault(ctx context.Context, stack Stack) *compose.Vault {
	return &compose.Vault{Hash: func(text string) (string, error) { return stack.API.Hash(ctx, text) }}
}

// provide gives the images of the services to the stack's nodes, and keeps those that run now. It returns what render does, and the
// vault gets the secrets. running asks what runs. check refuses services before images are sent.
func (d Deploy) provide(ctx context.Context, running func(context.Context) (api.Assigned, error), vault *compose.Vault, check func([]api.Service) error) ([]api.Service, []images.Service, error) {
	own, stack, spec := d.Services, d.Stack, d.Spec
	store, err := own.Images(spec.Provider)
	if err != nil {
		return nil, nil, err
	}
	defer store.Close()
	stack.Show.Wait("the images of the stack's own services")
	before, err := d.running(ctx, running)
	if err != nil {
		return nil, nil, err
	}
	chooser := own.chooser(spec, store, before.Deployment)
	chooser.Preview = false
	services, sources, err := own.render(ctx, spec, chooser, vault)
	if err == nil && own.From != nil {
		promoting := own.From.Into(spec, store, own.Buckets)
		store, err = promoting, promoting.rename(ctx, services, sources)
	}
	if vault.Environment != "" {
		tagForEnvironment(services, sources, chooser.Running)
	}
	for _, warning := range chooser.Warnings {
		stack.Say("warning: %s", warning)
	}
	if err == nil {
		err = check(services)
	}
	if err != nil {
		return nil, nil, err
	}
	build := func(image images.Service) error { return store.MakeImage(ctx, image, d.log) }
	inherited := imageVolumes{spec: spec, running: before.Deployment, store: store, build: build}
	notes, err := inherited.Apply(ctx, services, sources)
	if err != nil {
		return nil, nil, err
	}
	for _, note := range notes {
		d.log(note)
	}
	if err := inherited.checkWatchers(ctx, services, sources); err != nil {
		return nil, nil, err
	}
	warnOfServers(ctx, store, services, d.log)
	used := func() ([]string, error) { // another user may deploy while images are built
		now, err := d.running(ctx, running)
		return imagesOf(now), err
	}
	return services, sources, d.ship(ctx, store, sources, used, vault.Hash != nil)
}

func (d Deploy) log(line string) { d.Stack.Say("%s", line) }

// ship puts images where the nodes get them. used returns those that the stack needs already.
func (d Deploy) ship(ctx context.Context, store ImageStore, sources []images.Service, used func() ([]string, error), operator bool) error {
	var wanted []images.Service
	for _, s := range sources {
		if !slices.ContainsFunc(wanted, func(other images.Service) bool { return other.Ref == s.Ref }) {
			wanted = append(wanted, s)
		}
		if s.Mounted != nil {
			wanted = append(wanted, *s.Mounted)
		}
	}
	if clouds.Driver(d.Spec.Provider).HostImages {
		return store.ProvideServices(ctx, d.Spec.Stack, d.Images, wanted, used, d.log)
	}
	// An operator may have no rights in the bucket. An admin checks all images: one may be deleted, or have an old signature.
	if operator {
		refs, err := used()
		if err != nil {
			return err
		}
		wanted = slices.DeleteFunc(wanted, func(s images.Service) bool { return slices.Contains(refs, s.Ref) })
	}
	return d.upload(ctx, store, wanted)
}

// imagesOf returns the images of the services that run, that will, or that may have to run again.
func imagesOf(now api.Assigned) (refs []string) {
	for _, a := range now.Assignments {
		for word := range strings.FieldsSeq(a.Text) {
			if strings.HasPrefix(word, images.ServicesRepository) {
				refs = append(refs, word)
			}
		}
	}
	for _, s := range slices.Concat(now.Worked, cmp.Or(now.Deployment, &api.Deployment{}).Services) {
		if refs = append(refs, s.Image); s.Copies.Image != "" {
			refs = append(refs, s.Copies.Image)
		}
	}
	return append(refs, now.Kept...)
}

// checkWatchers refuses a watcher that has no program. Its arguments replace the CMD of its image.
func (v imageVolumes) checkWatchers(ctx context.Context, services []api.Service, sources []images.Service) error {
	needsEntrypoint := func(s api.Service) bool {
		return s.Trigger != nil && len(s.Trigger.Watches) > 0 && len(s.Command)+len(s.Entrypoint) == 0
	}
	for i, s := range services {
		if old := v.running.Service(s.Name); !needsEntrypoint(s) || old != nil && old.Image == s.Image && needsEntrypoint(*old) {
			continue
		}
		if err := v.build(sources[i]); err != nil {
			return err
		}
		entrypoint, err := v.store.ImageEntrypoint(ctx, s.Image)
		if err != nil {
			return err
		}
		if len(entrypoint) == 0 {
			return WithNext(fmt.Errorf("deploy service %s: it watches others, but has no program for the arguments of an event", s.Name),
				"give the service a command, or its image an ENTRYPOINT; then %s", "deploy")
		}
	}
	return nil
}

// checkPorts checks that the cloud's firewall lets clients use the published ports. Only up changes the firewall.
func checkPorts(spec *stacks.Spec, services []api.Service, out *stacks.Outputs) error {
	if clouds.Driver(spec.Provider).OpenPorts {
		return nil
	}
	for _, s := range services {
		if len(s.Sites) > 0 && len(out.Records) == 0 {
			return WithNext(fmt.Errorf("deploy service %s: the firewall does not let clients reach hosts yet", s.Name), "%s opens their ports", "up")
		}
		for _, p := range s.UDP {
			if !out.UsesUDP || p.Published > 0 && !slices.Contains(out.PublishedUDP, p.Published) {
				return WithNext(fmt.Errorf("deploy service %s: the firewall still blocks its port %d/udp", s.Name, cmp.Or(p.Published, p.Target)), "%s opens it", "up")
			}
		}
		for _, p := range s.Ports {
			if p.Published > 0 && !slices.Contains(out.Published, p.Published) {
				return WithNext(fmt.Errorf("deploy service %s: the firewall does not let clients use its port %d yet", s.Name, p.Published), "%s opens it", "up")
			}
		}
	}
	return nil
}

// checkOwn refuses a spec without services, because an operator can change nothing else. Deploying it would delete all services.
func checkOwn(spec *stacks.Spec) error {
	if len(spec.Services) > 0 {
		return nil
	}
	return WithNext(fmt.Errorf("the spec of stack %q names no Compose files, and an operator can only deploy services", spec.Stack), "add devctl:services to the spec")
}

// keepArchives gives services the URLs of images that run already. An operator cannot create others.
func keepArchives(now api.Assigned, services []api.Service) {
	if now.Deployment == nil {
		return
	}
	for i := range services {
		s := &services[i]
		for _, other := range now.Deployment.Services {
			if other.Image == s.Image {
				s.Archive = other.Archive
			}
			if other.Copies.Image == s.Copies.Image {
				s.Copies.Archive = other.Copies.Archive
			}
		}
	}
}

// refusals returns why the controllers would refuse services from an operator.
func refusals(now api.Assigned, services []api.Service) []string {
	if now.Deployment == nil {
		return []string{"an admin must run `devctl up` first"}
	}
	return kinds.Refusals(*now.Deployment, services)
}

// errUpload means that an image is not in the stack's bucket.
var errUpload = errors.New("the workers cannot get a new image")

// sign gives each service the URL of its image, if nodes have no permission to read it in the bucket. The URL is a secret,
// because anyone who has it can download the image.
func sign(services []api.Service, spec *stacks.Spec, out *stacks.Outputs, vault *compose.Vault) error {
	if out == nil || !facts.Of(spec.Provider).Anonymous {
		return nil
	}
	if out.Reader == nil {
		return WithNext(errors.New("deploy services: the stack has no access key for their images yet"), "%s creates it", "up")
	}
	for i := range services {
		s := &services[i]
		signed := func(key, image string) string {
			archive := api.BucketServices + "/" + api.ImageArchive(image)
			return vault.Hide(s.Name, key, clouds.Driver(spec.Provider).SignedURL(spec.BucketURL(), archive, out.Reader.ID, out.Reader.Secret))
		}
		if s.Archive = signed("image", s.Image); s.Copies.Image != "" {
			s.Copies.Archive = signed("files", s.Copies.Image)
		}
	}
	return nil
}

// upload uploads the images that are not in the stack's bucket yet. Workers download them from there.
func (d Deploy) upload(ctx context.Context, store ImageStore, wanted []images.Service) error {
	if len(wanted) == 0 {
		return nil
	}
	own, spec := d.Services, d.Spec
	var signer func(key string) string
	if reader := d.Outputs.Reader; reader != nil && facts.Of(spec.Provider).Anonymous {
		signer = func(key string) string {
			_, query, _ := strings.Cut(clouds.Driver(spec.Provider).SignedURL(spec.BucketURL(), key, reader.ID, reader.Secret), "?")
			return query
		}
	}
	upload := (*bundle.Store).Upload
	if (signer != nil || !facts.Of(spec.Provider).Anonymous) && d.nodesLoadLayers(ctx) {
		upload = (*bundle.Store).UploadLayers
	}
	folder, err := own.Bundles()
	if err != nil {
		return err
	}
	for _, image := range wanted {
		bundles := bundle.Store{
			Dir: folder, Images: []string{image.Ref},
			Save: func(ctx context.Context, _ string, w io.Writer, log func(string)) error {
				return store.SaveImage(ctx, image, w, log)
			},
			Buckets: own.Buckets, Sign: signer,
		}
		if err := upload(&bundles, ctx, bundleOf(spec, image.Ref), image.Ref, d.log); err != nil {
			return fmt.Errorf("%w: %w", errUpload, err)
		}
	}
	return nil
}

// nodesLoadLayers reports whether all nodes that can run services are known to download images layer by layer.
func (d Deploy) nodesLoadLayers(ctx context.Context) bool {
	st, err := ask(ctx, d.Stack.API.Status)
	nodes := slices.DeleteFunc(slices.Concat(st.Nodes, st.Missing), func(n api.NodeStatus) bool { return n.Role == api.RoleMain })
	return err == nil && len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n api.NodeStatus) bool { return !n.Layers })
}

// planned returns the services for a preview, which changes nothing, and what it cannot know. running may be nil.
func (own Services) planned(ctx context.Context, spec *stacks.Spec, vault *compose.Vault, running *api.Deployment) (_ []api.Service, unknowns []string, _ error) {
	if len(spec.Services) == 0 {
		return nil, nil, nil
	}
	store, err := own.Images(spec.Provider)
	if err != nil {
		return nil, nil, err
	}
	defer store.Close()
	chooser := own.chooser(spec, store, running)
	vault.Partial = true
	services, sources, err := own.render(ctx, spec, chooser, vault)
	vault.AssumeUnchanged(services, chooser.Running)
	if err == nil && own.From != nil && running != nil {
		err = own.From.Into(spec, store, own.Buckets).rename(ctx, services, sources)
	}
	if err != nil {
		return nil, nil, err
	}
	notes, err := imageVolumes{spec: spec, running: running, store: store}.Apply(ctx, services, sources)
	if err != nil {
		return nil, nil, err
	}
	services, err = own.withOthers(services, running, vault)
	return services, append(chooser.Warnings, notes...), err
}
