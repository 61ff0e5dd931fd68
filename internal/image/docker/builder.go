package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/moby/moby/client"
	"github.com/moby/moby/client/pkg/versions"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/downloads"
	"devctl/internal/image/dockerfile"
	"devctl/internal/image/layers"
)

var errNoClient = errors.New("the program docker is missing: install Docker's command line (Debian package docker.io)")

// builder is one of Docker's own programs. Unlike the API, it has BuildKit's client and the logins of its user.
type builder struct {
	dockerfile.Builder
	program string
	buildx  bool // otherwise, any BuildKit is that of a client before version 23
}

// Builder describes what builds the images of services.
func (e *Engine) Builder(ctx context.Context) (dockerfile.Builder, error) {
	b, err := e.findBuilder(ctx)
	return b.Builder, err
}

// findBuilder returns the first docker on the PATH that has BuildKit, or else the first one.
func (e *Engine) findBuilder(ctx context.Context) (b builder, err error) {
	if b.program, err = exec.LookPath("docker"); err != nil {
		return b, errNoClient
	}
	b.CanGet = func(image string) bool {
		if downloads.CheckImage(image) == nil {
			return true
		}
		_, err := e.API.ImageInspect(ctx, image)
		return err == nil
	}
	if wanted, err := strconv.ParseBool(os.Getenv("DOCKER_BUILDKIT")); err == nil && !wanted {
		return b, nil
	}
	for _, folder := range filepath.SplitList(os.Getenv("PATH")) {
		program := filepath.Join(folder, "docker")
		if !filepath.IsAbs(program) {
			continue
		}
		if help := e.buildHelp(ctx, program); strings.Contains(help, "--secret") {
			b.program, b.BuildKit = program, true
			b.buildx = strings.Contains(help, "--cache-to")
			break
		}
	}
	err = e.Call(ctx, "ask Docker for its version", func(ctx context.Context) error {
		engine, err := e.API.Ping(ctx, client.PingOptions{})
		b.OldEngine = versions.LessThan(engine.APIVersion, "1.42")
		return err
	})
	return b, err
}

// buildHelp returns the options of a client's BuildKit, or "". Before version 23, that is built in. Later ones fail without
// the plugin buildx.
func (e *Engine) buildHelp(ctx context.Context, program string) string {
	ask, _ := e.buildKit.LoadOrStore(program, sync.OnceValue(func() string {
		help, err := dockerOutput(ctx, program, append(e.environ(), "DOCKER_BUILDKIT=1"), "build", "--help")
		if ctx.Err() != nil {
			e.buildKit.Delete(program)
		}
		if err != nil {
			return ""
		}
		return help
	}))
	return ask.(func() string)()
}

// buildImage builds the image of a service.
func (e *Engine) buildImage(ctx context.Context, ref string, b images.Build) error {
	text, err := b.Text()
	if err != nil {
		return err
	}
	docker, err := e.findBuilder(ctx)
	if err != nil {
		return err
	}
	unsupported := docker.Check(text, len(b.Secrets) > 0)
	if len(b.Secrets) > 0 && !docker.BuildKit {
		return unsupported
	}
	text, frontend := docker.Adapt(text)
	call := buildCall{env: e.environ(), args: []string{"build", "--network=host", "--tag=" + ref}} // as in ensureImage
	call.useBuilder(docker.BuildKit, frontend)
	call.addArgs(b)
	cache := e.cacheOf(ctx, docker, b)
	call.args = append(call.args, cache.args...)
	if err := call.addSecrets(b.Secrets); err != nil {
		return err
	}
	private, err := os.MkdirTemp(layers.TempDir(), "devctl-build-")
	if err != nil {
		return fmt.Errorf("create a temporary folder: %w; set TMPDIR to a writable folder", err)
	}
	defer os.RemoveAll(private)
	if err := call.addFiles(ctx, private, text, b); err != nil {
		return fmt.Errorf("copy its files: %w", err)
	}
	output, err := dockerOutput(ctx, docker.program, call.env, call.args...)
	if err == nil {
		cache.replace()
	}
	if !errors.As(err, new(*exec.ExitError)) {
		return err
	}
	report := reportBuild(redact(cmp.Or(output, err.Error()), call.secrets, b.Args))
	if foreign, _ := e.foreign(ctx); foreign && strings.Contains(output, "exec format error") {
		return fmt.Errorf("%s\n%w", report, e.noEmulator())
	}
	if unsupported != nil { // Docker got its chance, because the target may not need that line
		return fmt.Errorf("%w\n%s", unsupported, report)
	}
	return errors.New(report)
}

// buildCall collects a call of `docker build`. All users can see its arguments, so values are in its environment.
type buildCall struct {
	args, env []string
	secrets   []string // values
}

func (c *buildCall) useBuilder(buildKit bool, frontend string) {
	if !buildKit {
		c.env = append(c.env, "DOCKER_BUILDKIT=0")
		c.args = append(c.args, "--force-rm") // otherwise a failed step leaves its container
		return
	}
	c.env = append(c.env, "DOCKER_BUILDKIT=1")
	c.args = append(c.args, "--progress=plain")
	if frontend != "" {
		c.args = append(c.args, "--build-arg=BUILDKIT_SYNTAX="+frontend)
	}
}

// dockersOwn matches the variables that Docker's own program obeys. A build argument of such a name must not change
// them, so it is passed as an argument. Other names, such as DOCKER_PASSWORD, may hold a secret.
var dockersOwn = regexp.MustCompile(`^(HOME|PATH|TMPDIR|BUILDKIT_HOST|BUILDX_(BUILDER|CONFIG)|` +
	`DOCKER_(API_VERSION|BUILDKIT|CERT_PATH|CONFIG|CONTEXT|DEFAULT_PLATFORM|HOST|TLS|TLS_VERIFY))$`)

func (c *buildCall) addArgs(b images.Build) {
	for _, name := range proxyVariables {
		if _, set := os.LookupEnv(name); set {
			c.args = append(c.args, "--build-arg="+name)
		}
	}
	for name, value := range b.Args {
		if dockersOwn.MatchString(name) {
			c.args = append(c.args, "--build-arg="+name+"="+value)
			continue
		}
		c.args = append(c.args, "--build-arg="+name)
		c.env = append(c.env, name+"="+value)
	}
	if b.Target != "" {
		c.args = append(c.args, "--target="+b.Target)
	}
}

func (c *buildCall) addSecrets(secrets map[string]images.BuildSecret) error {
	var problems []error
	for id, secret := range secrets {
		source, err := c.offer(secret)
		if err != nil {
			problems = append(problems, fmt.Errorf("read the secret %s: %w", id, err))
		}
		c.args = append(c.args, "--secret="+csvField("id="+id)+","+csvField(source))
	}
	return errors.Join(problems...)
}

// offer returns where Docker finds a secret. It writes none to the disk.
func (c *buildCall) offer(secret images.BuildSecret) (source string, _ error) {
	if secret.File != "" {
		value, err := os.ReadFile(secret.File)
		c.secrets = append(c.secrets, string(value))
		return "src=" + secret.File, err
	}
	value, err := secret.Read()
	c.secrets = append(c.secrets, value)
	variable := fmt.Sprintf("DEVCTL_BUILD_SECRET_%d", len(c.secrets))
	c.env = append(c.env, variable+"="+value)
	return "env=" + variable, err
}

func csvField(text string) string { return `"` + strings.ReplaceAll(text, `"`, `""`) + `"` }

// addFiles writes the Dockerfile and a copy of the context into a private folder.
func (c *buildCall) addFiles(ctx context.Context, private, text string, b images.Build) error {
	file := filepath.Join(private, "Dockerfile")
	// BuildKit reuses the files of an earlier folder with the same name, if their sizes and times are the same.
	folder := filepath.Join(private, api.HashOf(b.Context)[:12])
	c.args = append(c.args, "--file="+file, folder)
	return cmp.Or(
		os.WriteFile(file, []byte(text), 0o600),
		os.WriteFile(file+".dockerignore", []byte("# The copy has no ignored files.\n"), 0o600),
		b.Copy(ctx, folder),
	)
}

// environ returns the environment of Docker's own program when it gets images for services.
func (e *Engine) environ() []string {
	// The user's current context may be another engine, and another builder would keep the image for itself.
	env := append(os.Environ(), "DOCKER_HOST="+e.API.DaemonHost(), "BUILDX_BUILDER=")
	if e.Architecture == "" {
		return env
	}
	return append(env, "DOCKER_DEFAULT_PLATFORM=linux/"+e.Architecture)
}

// runDocker runs Docker's own program. Its error contains the last lines of the output.
func runDocker(ctx context.Context, env []string, args ...string) error {
	output, err := dockerOutput(ctx, "docker", env, args...)
	if errors.As(err, new(*exec.ExitError)) {
		return fmt.Errorf("docker %s: %w\n%s", args[0], err, LastLines(output, 15))
	}
	return err
}

// dockerOutput runs one of Docker's own programs, and returns all that it prints.
func dockerOutput(ctx context.Context, program string, env []string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = env
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // so that it stops buildx
	cmd.WaitDelay = 2 * time.Second
	output, err := cmd.CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		err = errNoClient
	}
	return string(output), cmp.Or(ctx.Err(), err)
}
