package docker

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/build"
	"github.com/moby/moby/client"

	"devctl/images"
	"devctl/internal/base/arch"
	"devctl/internal/base/child"
	"devctl/internal/base/downloads"
	"devctl/internal/base/excerpt"
)

const (
	// registryTimeout is how long a registry has to answer.
	registryTimeout = 10 * time.Second
	// buildTimeout limits the build of one image.
	buildTimeout = 20 * time.Minute
)

// proxyVariables are passed to builds, so that apt-get uses the same proxy as devctl.
var proxyVariables = []string{"http_proxy", "https_proxy", "no_proxy", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"}

// ImageExists reports whether Docker has an image with this name.
func (e *Engine) ImageExists(ctx context.Context, ref string) (exists bool, err error) {
	id, err := e.ImageID(ctx, ref)
	return id != "", err
}

// ensureBase makes sure that the base image exists. It pulls the image from a registry, or builds it from Debian
// packages if no registry responds.
func (e *Engine) ensureBase(ctx context.Context, base images.Image, log func(string)) error {
	if exists, err := e.ImageExists(ctx, base.Ref); err != nil || exists {
		return err
	}
	started := time.Now()
	foreign, err := e.foreign(ctx)
	if err != nil {
		return err
	}
	publisher := "library"
	if foreign { // Docker Hub has the same images there. The usual tag must stay that of Docker's own processor.
		publisher = strings.Replace(e.Architecture, arch.ARM64, "arm64v8", 1)
	}
	registryBase := "docker.io/" + publisher + "/debian:" + base.Release() + "-slim"
	pullErr := e.pullBase(ctx, registryBase)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	// The image may also be left from an earlier pull.
	if exists, err := e.ImageExists(ctx, registryBase); err != nil {
		return err
	} else if exists {
		log(fmt.Sprintf("%s image: got %s in %s", base.Name, registryBase, Seconds(started)))
		return e.tagBase(ctx, registryBase, base)
	}
	log(base.Name + " image: building it from Debian packages, without a registry")
	if err := e.bootstrapBase(ctx, base); err != nil {
		return errors.Join(err, pullErr)
	}
	log(fmt.Sprintf("%s image: built in %s", base.Name, Seconds(started)))
	return nil
}

func (e *Engine) pullBase(ctx context.Context, registryBase string) error {
	action := "pull " + registryBase
	if err := downloads.CheckImage(registryBase); err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	pulling, cancel := context.WithCancel(ctx)
	defer cancel()
	// Docker answers after the registry has answered. After that, do not give up because of a slow connection.
	silence := time.AfterFunc(registryTimeout, cancel)
	answer, err := e.API.ImagePull(pulling, registryBase, e.pullOptions())
	if !silence.Stop() && err == nil {
		err = context.DeadlineExceeded
		answer.Close()
	}
	if err != nil {
		if ctx.Err() == nil && pulling.Err() != nil {
			err = fmt.Errorf("no answer within %s", registryTimeout)
		}
		return fmt.Errorf("%s: %w", action, err)
	}
	defer answer.Close()
	if _, err := drain(answer); err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	return nil
}

// bootstrapBase builds the base image with mmdebstrap.
func (e *Engine) bootstrapBase(ctx context.Context, base images.Image) (err error) {
	const hint = "connect this machine to a registry, or run `apt-get install mmdebstrap debian-archive-keyring gpg` and then devctl as root"
	tool, err := exec.LookPath("mmdebstrap")
	if err != nil {
		return fmt.Errorf("build the base image without a registry: mmdebstrap is not installed: %s", hint)
	}
	if os.Geteuid() != 0 {
		return fmt.Errorf("build the base image without a registry: mmdebstrap needs root: %s", hint)
	}
	ctx, cancel := context.WithTimeout(ctx, buildTimeout)
	defer cancel()
	dir, err := os.MkdirTemp("", "devctl-base-")
	if err != nil {
		return fmt.Errorf("build the base image: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	for _, f := range base.Files {
		if err := os.WriteFile(filepath.Join(dir, f.Name), f.Data, fs.FileMode(f.Mode)); err != nil {
			return fmt.Errorf("build the base image: %w", err)
		}
	}
	options := []string{"--quiet", "--variant=minbase", "--format=tar", "--include=ca-certificates", `--aptopt=Acquire::Languages "none"`}
	if base.Release() == images.Bookworm { // otherwise a package with all of Perl merges /usr; later releases need neither
		options = append(options, "--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr")
	}
	if e.Architecture != "" {
		options = append(options, "--architectures="+e.Architecture)
	}
	options = append(options, "--extract-hook="+filepath.Join(dir, "unpacked"), base.Release(), filepath.Join(dir, rootArchive))
	if err := child.Run(ctx, tool, options...); err != nil {
		return fmt.Errorf("build the base image: %w", err)
	}
	return e.importBase(ctx, dir, base)
}

// rootArchive is the tar file with the files of a base image.
const rootArchive = "root.tar"

// importBase makes the rootArchive in a folder the base for the machines' processor.
func (e *Engine) importBase(ctx context.Context, dir string, base images.Image) error {
	foreign, err := e.foreign(ctx)
	if err != nil {
		return err
	}
	if foreign { // an import into Docker 20.10 ignores the platform
		return e.buildImage(ctx, e.foreignName(base.Ref), images.Build{Context: dir, Inline: "FROM scratch\nADD " + rootArchive + " /\n"})
	}
	rootfs, err := os.Open(filepath.Join(dir, rootArchive))
	if err != nil {
		return fmt.Errorf("import the base image: %w", err)
	}
	defer rootfs.Close()
	id, err := e.importImage(ctx, rootfs)
	if err != nil {
		return err
	}
	return e.tagBase(ctx, id, base)
}

// tagBase makes an image the base for the machines' processor.
func (e *Engine) tagBase(ctx context.Context, source string, base images.Image) error {
	name, err := e.NameInDocker(ctx, base.Ref)
	if err != nil {
		return err
	}
	return e.Call(ctx, fmt.Sprintf("tag image %q", name), func(ctx context.Context) error {
		return e.tag(ctx, source, name)
	})
}

func (e *Engine) importImage(ctx context.Context, rootfs io.Reader) (id string, err error) {
	options := client.ImageImportOptions{Platform: e.nodesPlatform()}
	answer, err := e.API.ImageImport(ctx, client.ImageImportSource{Source: rootfs, SourceName: "-"}, "", options)
	if err != nil {
		return "", e.Explain(ctx, "import the base image", err)
	}
	defer answer.Close()
	output, err := drain(answer)
	if err != nil {
		return "", e.Explain(ctx, "import the base image", err)
	}
	return LastLines(output, 1), nil
}

// ensureImage builds the image if it does not exist.
func (e *Engine) ensureImage(ctx context.Context, img images.Image, base string, log func(string)) error {
	if exists, err := e.ImageExists(ctx, img.Ref); err != nil || exists {
		return err
	}
	foreign, err := e.foreign(ctx)
	if err != nil {
		return err
	}
	if foreign {
		return e.buildForeign(ctx, img, base, log)
	}
	started := time.Now()
	arguments := map[string]*string{"BASE": &base}
	if img.Versions != "" {
		arguments["VERSIONS"] = &img.Versions
	}
	for _, name := range proxyVariables {
		if value := cmp.Or(os.Getenv(name), os.Getenv(strings.ToUpper(name))); value != "" { // apt only reads names in lower case
			arguments[name] = &value
		}
	}
	archive, err := Pack(img.Files)
	if err != nil {
		return fmt.Errorf("pack the build context of image %q: %w", img.Name, err)
	}
	building, cancel := context.WithTimeout(ctx, buildTimeout)
	defer cancel()
	action := fmt.Sprintf("build image %q", img.Ref)
	answer, err := e.API.ImageBuild(building, archive, client.ImageBuildOptions{
		Tags:        []string{img.Ref},
		Dockerfile:  "Containerfile",
		BuildArgs:   arguments,
		NetworkMode: "host", // Docker's bridge may not have a connection when the host has one
		Remove:      true,
		ForceRemove: true,
		NoCache:     !runsCommands(img),
		Version:     build.BuilderV1, // every engine supports it; BuildKit needs a session
	})
	if err != nil {
		return e.Explain(ctx, action, err)
	}
	defer answer.Body.Close()
	if output, err := drain(answer.Body); err != nil {
		return e.Explain(ctx, action, fmt.Errorf("%w\n%s", err, LastLines(output, 15)))
	}
	log(fmt.Sprintf("image %s: built in %s", img.Name, Seconds(started)))
	return nil
}

// runsCommands reports whether an image gains from Docker's cache. Others do without it, because a search in that
// cache fails if another process removes an image meanwhile.
func runsCommands(img images.Image) bool {
	return slices.ContainsFunc(img.Files, func(f images.File) bool {
		return f.Name == "Containerfile" && bytes.Contains(f.Data, []byte("\nRUN "))
	})
}

// Pack packs a build context. Times are fixed, so that Docker's build cache recognizes equal contexts.
func Pack(files []images.File) (io.Reader, error) {
	var packed bytes.Buffer
	w := tar.NewWriter(&packed)
	for _, f := range files {
		if err := w.WriteHeader(&tar.Header{Name: f.Name, Mode: f.Mode, Size: int64(len(f.Data)), ModTime: time.Unix(0, 0)}); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.Data); err != nil {
			return nil, err
		}
	}
	return &packed, w.Close()
}

// progress is a progress message from Docker.
type progress struct {
	Stream string `json:"stream"`
	Status string `json:"status"`
	Detail *struct {
		Total int64 `json:"total"`
	} `json:"progressDetail"`
	Error       string `json:"error"` // deprecated since API 1.48
	ErrorDetail *struct {
		Message string `json:"message"`
	} `json:"errorDetail"`
}

// failure returns the error in a message, or nil.
func (p progress) failure() error {
	switch {
	case p.ErrorDetail != nil:
		return errors.New(cmp.Or(p.ErrorDetail.Message, p.Error, "an error without a message"))
	case p.Error != "":
		return errors.New(p.Error)
	}
	return nil
}

// drain reads all progress messages from a stream and returns their text. If a message contains an error, it returns
// that error.
func drain(stream io.Reader) (string, error) {
	var text strings.Builder
	decoder := json.NewDecoder(stream)
	for {
		var message progress
		if err := decoder.Decode(&message); errors.Is(err, io.EOF) {
			return text.String(), nil
		} else if err != nil {
			return text.String(), err
		}
		if err := message.failure(); err != nil {
			return text.String(), err
		}
		text.WriteString(message.Stream)
		if message.Status != "" && message.Detail == nil {
			text.WriteString(message.Status + "\n")
		}
	}
}

// RemoveImages removes the unused images of a repository (a pattern), except those in keep.
func (e *Engine) RemoveImages(ctx context.Context, repository string, keep ...string) error {
	found, err := e.ListImages(ctx, repository)
	if err != nil {
		return err
	}
	return e.Call(ctx, "remove unused images "+repository, func(ctx context.Context) error {
		for _, img := range found {
			for _, tag := range img.RepoTags {
				if slices.Contains(keep, tag) {
					continue
				}
				if err := e.removeTag(ctx, tag); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

func (e *Engine) tag(ctx context.Context, source, name string) error {
	_, err := e.API.ImageTag(ctx, client.ImageTagOptions{Source: source, Target: name})
	return err
}

// removeTag removes a name of an image, and with its last name the image, unless a container uses it.
func (e *Engine) removeTag(ctx context.Context, tag string) error {
	_, err := e.API.ImageRemove(ctx, tag, client.ImageRemoveOptions{PruneChildren: true})
	if errdefs.IsConflict(err) || errdefs.IsNotFound(err) {
		return nil
	}
	return err
}

// LastLines returns the last n lines of text that are not blank.
func LastLines(text string, n int) string {
	text = strings.ReplaceAll(excerpt.Plain(text), "\r", "")
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(l string) bool { return strings.TrimSpace(l) == "" })
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// Seconds returns the time since started, for a progress line.
func Seconds(started time.Time) string {
	return fmt.Sprintf("%.1fs", time.Since(started).Seconds())
}
