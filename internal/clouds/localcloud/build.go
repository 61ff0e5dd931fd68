package localcloud

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/layers"
)

// MakeImage ensures that Docker has an image under the name that it has on the nodes.
func (c *Cloud) MakeImage(ctx context.Context, image images.Service, log func(string)) error {
	if image.Build == nil && image.Copies == nil {
		from, err := c.fetch(ctx, image)
		if err != nil {
			return err
		}
		return c.call(ctx, fmt.Sprintf("tag image %q", image.From), func(ctx context.Context) error {
			if err := c.docker.ImageTag(ctx, from, image.Ref); err != nil {
				return err
			}
			return c.claim(ctx, image.Stack+"."+image.Name, image.Ref) // services may use different versions of one image
		})
	}
	exists, err := c.imageExists(ctx, image.Ref)
	if err != nil {
		return err
	}
	if !exists && image.Copies != nil {
		if err := c.importCopies(ctx, image, log); err != nil {
			return err
		}
	} else if !exists {
		started := time.Now()
		if err := c.buildOnBases(ctx, image); err != nil {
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

// fetch returns a name under which Docker has the pinned version of an image. It pulls by digest, so the user's tags stay.
func (c *Cloud) fetch(ctx context.Context, image images.Service) (string, error) {
	if image.Origin == nil {
		return image.From, nil
	}
	if exists, err := c.imageExists(ctx, image.Ref); err != nil || exists {
		return image.Ref, err
	}
	pin := *image.Origin.Image
	if err := c.checkStored(ctx, pin); err == nil || pin.Manifest == "" {
		return pin.Name, err
	}
	name := images.AtDigest(pin.Name, pin.Manifest)
	if err := c.Pull(ctx, name, image.Login); err != nil {
		return "", fmt.Errorf("%w\n%s", err, goneHint)
	}
	return name, nil
}

const goneHint = "If the registry no longer has the stack's version of an image, `devctl deploy --pull` takes the newest one."

// checkStored checks that a name stands for the pinned image on this machine.
func (c *Cloud) checkStored(ctx context.Context, pin api.Pin) error {
	stored, err := c.StoredImage(ctx, pin.Name)
	if err == nil && (stored.ID == "" || stored.ID != pin.ID) {
		err = fmt.Errorf("this machine does not have the stack's version of image %q: load it, or get another version and run `devctl deploy --pull`", pin.Name)
	}
	return err
}

// buildOnBases builds an image on its pinned bases.
func (c *Cloud) buildOnBases(ctx context.Context, image images.Service) error {
	for _, pin := range image.Origin.Pins() {
		if pin.Local { // the Dockerfile has no digest for it
			if err := c.checkStored(ctx, pin); err != nil {
				return err
			}
		}
	}
	b := *image.Build
	b.Inline = cmp.Or(image.Dockerfile, b.Inline)
	err := c.buildImage(ctx, image.Ref, b)
	if err != nil && goneBase.MatchString(err.Error()) {
		err = fmt.Errorf("%w\n%s", err, goneHint)
	}
	return err
}

var goneBase = regexp.MustCompile(`@sha256:[0-9a-f]{64}"?:? not found`)

// dockersOwn matches the variables that Docker's own program obeys. A build argument of such a name must not change them, so it
// is passed as an argument, which all users can see. Other names, such as DOCKER_PASSWORD, may hold a secret.
var dockersOwn = regexp.MustCompile(`^(HOME|PATH|TMPDIR|BUILDKIT_HOST|BUILDX_(BUILDER|CONFIG)|` +
	`DOCKER_(API_VERSION|BUILDKIT|CERT_PATH|CONFIG|CONTEXT|DEFAULT_PLATFORM|HOST|TLS|TLS_VERIFY))$`)

// buildImage builds an image with Docker's own program. It knows BuildKit and the logins of its user.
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
	text, err := b.Text()
	if err != nil {
		return err
	}
	private, err := os.MkdirTemp(layers.TempDir(), "devctl-build-")
	if err != nil {
		return fmt.Errorf("create a temporary folder: %w; set TMPDIR to a writable folder", err)
	}
	defer os.RemoveAll(private)
	// BuildKit reuses the files of an earlier folder with the same name, if their sizes and times are the same.
	file, folder := filepath.Join(private, "Dockerfile"), filepath.Join(private, api.HashOf(b.Context)[:12])
	const ignored = "# The copy has no ignored files.\n"
	if err := cmp.Or(os.WriteFile(file, []byte(text), 0o600), os.WriteFile(file+".dockerignore", []byte(ignored), 0o600), b.Copy(ctx, folder)); err != nil {
		return fmt.Errorf("copy its files: %w", err)
	}
	return runDocker(ctx, env, append(args, "--file="+file, folder)...)
}

// environ returns the environment of Docker's own program when it gets images for services.
func (c *Cloud) environ() []string {
	env := append(os.Environ(), "DOCKER_HOST="+c.docker.DaemonHost()) // its current context may be another engine
	if c.Architecture == "" {
		return env
	}
	return append(env, "DOCKER_DEFAULT_PLATFORM=linux/"+c.Architecture)
}

// runDocker runs Docker's own program. Its error contains the last lines of the output.
func runDocker(ctx context.Context, env []string, args ...string) error {
	cmd := exec.CommandContext(ctx, "docker", args...)
	cmd.Env = env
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
