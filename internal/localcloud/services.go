package localcloud

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/registry"

	"devctl/images"
	"devctl/internal/api"
	"devctl/internal/layers"
)

// servicesDir is where workers mount the image store of the stack's own services.
const servicesDir = "/usr/lib/devctl-services"

// servicesScript loads images from stdin, see fillScript. It removes those that are not in $KEEP last, because the new ones
// may need their layers.
const servicesScript = `set -eu
store() { podman --root ` + servicesDir + ` --runroot /run/fill --storage-opt "" "$@"; }
store load --quiet
for image in $(store images --filter dangling=false --format '{{.Repository}}:{{.Tag}}'); do
	case " $KEEP " in *" $image "*) ;; *) store rmi "$image" ;; esac
done
sync`

// servicesMount returns the mount of the volume with the images of a stack's own services. All workers share it, and it
// is deleted with the stack. It starts as the empty store in the node image.
func servicesMount(stack string, readOnly bool) mount.Mount {
	return stackVolume(stack, api.ResourceName(stack, "services"), servicesDir, readOnly)
}

// volumesMount returns the mount of the disk with the volumes of services. It belongs to the worker's name, so the next
// machine with this name has the same data. It is deleted with the stack. The node's containers.conf has its path.
func volumesMount(node api.Identity) mount.Mount {
	return stackVolume(node.Stack, api.ResourceName(node.Stack, "volumes", node.Name), api.VolumesDir, false)
}

// ImageID returns the ID of an image on this machine. It is empty if there is none, or only one for other processors.
func (c *Cloud) ImageID(ctx context.Context, ref string) (id string, err error) {
	err = c.call(ctx, fmt.Sprintf("look for image %q", ref), func(ctx context.Context) error {
		found, err := c.docker.ImageInspect(ctx, ref)
		if errdefs.IsNotFound(err) || err == nil && c.Architecture != "" && c.Architecture != found.Architecture {
			return nil
		}
		id = found.ID
		return err
	})
	return id, err
}

// ImagePorts returns the TCP ports that an image on this machine exposes, sorted.
func (c *Cloud) ImagePorts(ctx context.Context, ref string) (ports []int, err error) {
	err = c.call(ctx, fmt.Sprintf("read the ports of image %q", ref), func(ctx context.Context) error {
		found, err := c.docker.ImageInspect(ctx, ref)
		if err != nil || found.Config == nil {
			return err
		}
		for text := range found.Config.ExposedPorts {
			if port, err := strconv.Atoi(strings.TrimSuffix(text, "/tcp")); err == nil && port > 0 {
				ports = append(ports, port)
			}
		}
		return nil
	})
	slices.Sort(ports)
	return slices.Compact(ports), err
}

// ImageEntrypoint returns the entrypoint of an image on this machine.
func (c *Cloud) ImageEntrypoint(ctx context.Context, ref string) (entrypoint []string, err error) {
	err = c.call(ctx, fmt.Sprintf("read the entrypoint of image %q", ref), func(ctx context.Context) error {
		found, err := c.docker.ImageInspect(ctx, ref)
		if err == nil && found.Config != nil {
			entrypoint = found.Config.Entrypoint
		}
		return err
	})
	return entrypoint, err
}

// Pull downloads an image. login is USER:PASSWORD. Without it, Docker's own program pulls, because it has the logins of its user.
func (c *Cloud) Pull(ctx context.Context, ref, login string) error {
	action := fmt.Sprintf("pull image %q", ref)
	if login == "" {
		return c.explain(ctx, action, runDocker(ctx, c.environ(), "", "pull", "--quiet", ref))
	}
	return c.explain(ctx, action, c.pullAs(ctx, ref, login))
}

// pullAs sends the login in a request to Docker's engine, so it is in no file and no argument.
func (c *Cloud) pullAs(ctx context.Context, ref, login string) error {
	name, err := reference.ParseNormalizedNamed(ref)
	if err != nil {
		return err
	}
	var options image.PullOptions
	if c.Architecture != "" {
		options.Platform = "linux/" + c.Architecture
	}
	user, password, _ := strings.Cut(login, ":")
	options.RegistryAuth, err = registry.EncodeAuthConfig(registry.AuthConfig{Username: user, Password: password, ServerAddress: reference.Domain(name)})
	if err != nil {
		return err
	}
	progress, err := c.docker.ImagePull(ctx, ref, options)
	if err != nil {
		return err
	}
	defer progress.Close()
	for messages := json.NewDecoder(progress); ; {
		var message struct{ ErrorDetail struct{ Message string } }
		switch err := messages.Decode(&message); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case message.ErrorDetail.Message != "":
			return errors.New(message.ErrorDetail.Message)
		}
	}
}

// ProvideServices makes the images available on the stack's workers. It builds and sends only what is missing, and removes
// images that are neither wanted nor in use. It asks for those as late as it can. set contains the node image.
func (c *Cloud) ProvideServices(ctx context.Context, stack string, set *images.Set, wanted []images.Service, used func() ([]string, error), log func(string)) error {
	if err := c.ensureNodeImage(ctx, set, log); err != nil {
		return err
	}
	var index []struct{ Names []string }
	isNew := func(image images.Service) bool {
		return !slices.ContainsFunc(index, func(i struct{ Names []string }) bool { return slices.Contains(i.Names, image.Ref) })
	}
	var known []struct {
		Digest string `json:"diff-digest"`
		Flags  struct{ Incomplete bool }
	}
	err := c.withStore(ctx, stack, set, nil, func(helper string) error {
		read := func(file string, into any) error {
			return c.readMounted(ctx, helper, servicesMount(stack, false), file, func(_ string, r io.Reader) error { return json.NewDecoder(r).Decode(into) })
		}
		if err := read("overlay-images/images.json", &index); err != nil || !slices.ContainsFunc(wanted, isNew) {
			return err
		}
		return read("overlay-layers/layers.json", &known)
	})
	if err != nil && !errors.Is(err, errNotInVolume) {
		return err
	}
	var missing, keep []string
	for _, image := range wanted {
		keep = append(keep, image.Ref)
		if !isNew(image) {
			continue
		}
		if err := c.MakeImage(ctx, image, log); err != nil {
			return err
		}
		missing = append(missing, image.Ref)
	}
	if len(missing) == 0 {
		return nil
	}
	running, err := used()
	if err != nil {
		return err
	}
	stored := map[string]bool{}
	for _, layer := range known {
		stored[layer.Digest] = !layer.Flags.Incomplete
	}
	loading, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	err = c.withStore(loading, stack, set, append(keep, running...), func(helper string) error { return c.sendLayers(loading, helper, missing, stored, log) })
	return c.explain(ctx, "send images to the workers", err)
}

// ensureNodeImage builds the image for withStore. A new devctl may have another one than the stack's machines.
func (c *Cloud) ensureNodeImage(ctx context.Context, set *images.Set, log func(string)) error {
	if exists, err := c.imageExists(ctx, set.Node.Ref); err != nil || exists {
		return err
	}
	unlock, err := c.lockCache(ctx, log)
	if err != nil {
		return err
	}
	defer unlock()
	return c.ensureImages(ctx, set.Base, []images.Image{set.Node}, log)
}

// sendLayers loads images into the helper's store, without the layers that are stored there.
func (c *Cloud) sendLayers(ctx context.Context, helper string, refs []string, stored map[string]bool, log func(string)) error {
	started := time.Now()
	archive, err := layers.Split(func(w io.Writer) error { return c.export(ctx, refs, w) })
	if err != nil {
		return err
	}
	defer archive.Close()
	var count, size int64
	err = c.load(ctx, helper, func(w io.Writer) error {
		return layers.Join(w, archive.Images, stored, func(digest string) (*io.SectionReader, error) {
			layer := archive.Layer(digest)
			count, size = count+1, size+layer.Size()
			return layer, nil
		})
	})
	if err == nil {
		log(fmt.Sprintf("service images: %d sent to the workers in %s (new layers: %d, %.1f MiB)", len(refs), seconds(started), count, float64(size)/(1<<20)))
	}
	return err
}

// MakeImage ensures that Docker has an image under the name that it has on the nodes.
func (c *Cloud) MakeImage(ctx context.Context, image images.Service, log func(string)) error {
	if image.Build == nil {
		return c.call(ctx, fmt.Sprintf("tag image %q", image.From), func(ctx context.Context) error {
			if err := c.docker.ImageTag(ctx, image.From, image.Ref); err != nil {
				return err
			}
			return c.claim(ctx, image.Stack+"."+image.Name, image.Ref) // services may use different versions of one image
		})
	}
	exists, err := c.imageExists(ctx, image.Ref)
	if err != nil {
		return err
	}
	if !exists {
		started := time.Now()
		if err := c.buildImage(ctx, image.Ref, *image.Build); err != nil {
			return fmt.Errorf("build the image of %s: %w", image.Build.Context, err)
		}
		if image.Stale() { // later deployments of the old sources would take this image
			return errors.Join(fmt.Errorf("build the image of %s: its files have changed meanwhile; try again, and add files that keep changing to .dockerignore",
				image.Build.Context), c.removeTag(ctx, image.Ref))
		}
		log(fmt.Sprintf("image of %s: built in %s", image.Build.Context, seconds(started)))
	}
	return c.call(ctx, fmt.Sprintf("tag image %q", image.Ref), func(ctx context.Context) error { return c.claim(ctx, image.Stack, image.Ref) })
}

// claim tags an image as the version that a user needs. It removes the user's previous version, unless another one claims it.
func (c *Cloud) claim(ctx context.Context, user, ref string) error {
	repository, _, _ := strings.Cut(ref, ":")
	usedBy := repository + ".used-by:"
	previous, err := c.docker.ImageInspect(ctx, usedBy+user)
	if err != nil && !errdefs.IsNotFound(err) {
		return err
	}
	if err := c.docker.ImageTag(ctx, ref, usedBy+user); err != nil {
		return err
	}
	otherClaim := func(tag string) bool { return strings.HasPrefix(tag, usedBy) && tag != usedBy+user }
	if slices.ContainsFunc(previous.RepoTags, otherClaim) {
		return nil
	}
	for _, tag := range previous.RepoTags {
		if tag != ref && strings.HasPrefix(tag, repository+":") { // other services may have the same image
			if err := c.removeTag(ctx, tag); err != nil {
				return err
			}
		}
	}
	return nil
}

// dockersOwn matches the variables that Docker's own program obeys. A build argument of such a name must not change them, so it
// is passed as an argument, which all users can see. Other names, such as DOCKER_PASSWORD, may hold a secret.
var dockersOwn = regexp.MustCompile(`^(HOME|PATH|TMPDIR|BUILDKIT_HOST|BUILDX_(BUILDER|CONFIG)|` +
	`DOCKER_(API_VERSION|BUILDKIT|CERT_PATH|CONFIG|CONTEXT|DEFAULT_PLATFORM|HOST|TLS|TLS_VERIFY))$`)

// buildImage builds an image with Docker's own program. It knows .dockerignore, BuildKit and the logins of its user.
func (c *Cloud) buildImage(ctx context.Context, ref string, b images.Build) error {
	args := []string{"build", "--quiet", "--network=host", "--tag=" + ref} // the network as in ensureImage
	env := c.environ()
	for _, name := range proxyVariables {
		if _, set := os.LookupEnv(name); set {
			args = append(args, "--build-arg="+name)
		}
	}
	for name, value := range b.Args {
		if dockersOwn.MatchString(name) {
			args = append(args, "--build-arg="+name+"="+value)
			continue
		}
		args, env = append(args, "--build-arg="+name), append(env, name+"="+value) // arguments are visible to all users
	}
	if b.Target != "" {
		args = append(args, "--target="+b.Target)
	}
	file := b.Dockerfile
	if b.Inline != "" {
		file = "-"
	}
	return runDocker(ctx, env, b.Inline, append(args, "--file="+file, b.Context)...)
}

// environ returns the environment of Docker's own program when it gets images for services.
func (c *Cloud) environ() []string {
	env := append(os.Environ(), "DOCKER_HOST="+c.docker.DaemonHost()) // its current context may be another engine
	if c.Architecture == "" || c.Architecture == runtime.GOARCH {
		return env
	}
	return append(env, "DOCKER_DEFAULT_PLATFORM=linux/"+c.Architecture)
}

// runDocker runs Docker's own program. Its error contains the last lines of the output.
func runDocker(ctx context.Context, env []string, input string, args ...string) error {
	cmd := exec.CommandContext(ctx, "docker", args...)
	cmd.Env, cmd.Stdin = env, strings.NewReader(input)
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	err := cmd.Run()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, exec.ErrNotFound):
		return errors.New("the program docker is missing: install Docker's command line (Debian package docker.io)")
	case err != nil:
		return fmt.Errorf("docker %s: %w\n%s", args[0], err, lastLines(output.String(), 15))
	}
	return nil
}

// withStore calls use with a container that can read and fill the image store of a stack's own services. If it is started, it
// removes the images that are not in keep.
func (c *Cloud) withStore(ctx context.Context, stack string, set *images.Set, keep []string, use func(helper string) error) (err error) {
	host := c.nodeHostConfig()
	host.NetworkMode = "none"
	host.Mounts = []mount.Mount{servicesMount(stack, false)}
	helper := ""
	err = c.call(ctx, "open the image store of stack "+stack, func(ctx context.Context) error {
		helper, err = c.createMachine(ctx, &container.Config{
			Image:       set.Node.Ref,
			Entrypoint:  []string{"/bin/sh", "-c", servicesScript},
			Env:         []string{"KEEP=" + strings.Join(keep, " ")},
			Labels:      map[string]string{labelStack: stack, labelNode: "reader"}, // as in createReader
			AttachStdin: true,
			OpenStdin:   true,
			StdinOnce:   true,
		}, host, nil, "")
		return err
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.removeContainer(context.WithoutCancel(ctx), helper)) }()
	return use(helper)
}
