package compose

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/distribution/reference"

	"devctl/images"
	"devctl/internal/image/dockerfile"
)

// image finds out where the image comes from. Another service may build it.
func (l *reader) image(out *Service, s types.ServiceConfig) {
	for _, other := range l.builders() {
		if s.Build == nil && withoutLatest(other.Image) == withoutLatest(s.Image) {
			s = other
		}
	}
	if s.Build != nil {
		out.Source.Build = l.build(s)
		return
	}
	if _, err := reference.ParseAnyReference(s.Image); err != nil {
		l.report("services."+s.Name+".image", "is %q, must be the name of an image, for example nginx:1.29", s.Image)
	}
	out.Source.From = s.Image
}

func withoutLatest(image string) string { return strings.TrimSuffix(image, ":latest") }

// builders returns the services with a build, sorted by name.
func (l *reader) builders() (out []types.ServiceConfig) {
	for _, name := range slices.Sorted(maps.Keys(l.project.Services)) {
		if s := l.project.Services[name]; s.Build != nil {
			out = append(out, s)
		}
	}
	return out
}

// build translates the build of a service. Builds can refer to each other, so each is translated only once.
func (l *reader) build(s types.ServiceConfig) *images.Build {
	if b := l.builds[s.Name]; b != nil {
		return b
	}
	b := &images.Build{
		Services: []string{s.Name}, Context: s.Build.Context, Inline: s.Build.DockerfileInline, Target: s.Build.Target,
		Hidden: l.buildSecretFiles(), Private: l.private,
		CacheFrom: s.Build.CacheFrom, CacheTo: s.Build.CacheTo,
	}
	put(&l.builds, s.Name, b)
	path := "services." + s.Name + ".build"
	l.dockerfile(path, b, s.Build.Dockerfile)
	b.Args = l.buildArgs(path+".args", s.Build.Args)
	for _, ref := range s.Build.Secrets {
		put(&b.Secrets, cmp.Or(ref.Target, ref.Source), l.buildSecret(ref.Source))
	}
	for name, value := range s.Build.AdditionalContexts {
		put(&b.Contexts, name, l.buildContext(path+".additional_contexts."+name, value))
	}
	l.checkBuild(path, *b)
	l.relateBuild(b, s)
	return b
}

// checkBuild looks at the private files that the Dockerfile would copy, and does not name.
func (l *reader) checkBuild(path string, b images.Build) {
	text, _ := b.Text() // a missing Dockerfile is reported already
	file, err := dockerfile.Parse(text, b.Target, l.architecture, b.Args, slices.Collect(maps.Keys(b.Contexts))...)
	if b.Reads = file.Reads; err != nil { // `# syntax=` allows other languages
		b.Reads = []string{dockerfile.Everything}
	}

	l.checkWithheld(path, b.Context, b.Withheld(), false, func(name string) string {
		return fmt.Sprintf("if the app reads that file, name it in a COPY. Otherwise add %s to %s",
			name, l.relative(filepath.Join(b.Context, ".dockerignore")))
	})
}

// put adds a value to a map that may be nil.
func put[V any](to *map[string]V, key string, value V) {
	if *to == nil {
		*to = map[string]V{}
	}
	(*to)[key] = value
}

func isURL(context string) bool {
	return strings.Contains(context, "://") || strings.HasPrefix(context, "git@")
}

func (l *reader) dockerfile(path string, b *images.Build, name string) {
	if isURL(b.Context) {
		l.report(path, "is a URL, must be a folder: clone the repository first")
		return
	}
	if b.Inline != "" {
		return
	}
	b.Dockerfile = cmp.Or(name, "Dockerfile")
	if !filepath.IsAbs(b.Dockerfile) {
		b.Dockerfile = filepath.Join(b.Context, b.Dockerfile)
	}

	lower := filepath.Join(filepath.Dir(b.Dockerfile), "dockerfile") // Docker takes it too
	if filepath.Base(b.Dockerfile) == "Dockerfile" && !isFile(b.Dockerfile) && isFile(lower) {
		b.Dockerfile = lower
	}
	if _, err := os.Stat(b.Dockerfile); err != nil && !l.refuseEmptySubmodule(path, b.Dockerfile) {
		l.report(path, "needs a Dockerfile: %s", err)
	}
}

func (l *reader) buildArgs(path string, written types.MappingWithEquals) map[string]string {
	args := map[string]string{}
	for name, value := range written {
		switch inherited, set := l.env[name]; {
		case value != nil:
			args[name] = *value
		case set:
			args[name] = inherited
		default:
			l.absent(path + "." + name)
		}
	}
	return args
}

// relateBuild gives a build the other services that share it, and the images of those that do not.
func (l *reader) relateBuild(b *images.Build, s types.ServiceConfig) {
	for _, other := range l.builders() {
		switch image := l.builtName(other); {
		case other.Name == s.Name:
		case reflect.DeepEqual(other.Build, s.Build):
			b.Services = append(b.Services, other.Name)
		case image != l.builtName(s) && b.Others[image] == nil: // its own name means the registry's image
			put(&b.Others, image, l.build(other))
		}
	}
}

// builtName returns the name that `docker compose build` gives to the image of a service.
func (l *reader) builtName(s types.ServiceConfig) string {
	if s.Image != "" {
		return withoutLatest(s.Image)
	}
	written := valueAt(l.documents[0].root, "name").Value
	// In l.env, the library has replaced the variable with the name of the stack.
	project := cmp.Or(l.portable["COMPOSE_PROJECT_NAME"], written, filepath.Base(l.project.WorkingDir))
	return loader.NormalizeProjectName(project) + "-" + cmp.Or(l.inFiles[s.Name], s.Name)
}

// buildContext translates one of additional_contexts.
func (l *reader) buildContext(path, value string) images.Input {
	if name, found := strings.CutPrefix(value, types.ServicePrefix); found {
		other, enabled := l.project.Services[l.stackName(name)]
		if !enabled { // a base for others often has a profile, so that it never runs
			other = l.project.DisabledServices[name]
			other.Name = l.stackName(name)
		}
		if other.Build == nil {
			l.report(path, "is %s, must be a service with a build: write docker-image://NAME for an image", value)
			return images.Input{}
		}
		return images.Input{Build: l.build(other)}
	}
	if image, found := strings.CutPrefix(value, "docker-image://"); found {
		if _, err := reference.ParseAnyReference(image); err != nil {
			l.report(path, "is %q, must name an image, for example docker-image://nginx:1.29", value)
		}
		return images.Input{Image: image}
	}
	const forms = "must be a folder, service:NAME or docker-image://NAME"
	if isURL(value) {
		l.report(path, "is a URL, %s", forms)
	} else if info, err := os.Stat(value); err != nil || !info.IsDir() {
		l.report(path, "%s: there is no folder %s", forms, l.relative(value))
	}
	return images.Input{Folder: value}
}

// buildSecret translates a secret of a build. A machine that need not build the image may lack it.
func (l *reader) buildSecret(name string) images.BuildSecret {
	secret := l.project.Secrets[name]
	if secret.File != "" {
		return images.BuildSecret{File: secret.File}
	}
	return images.BuildSecret{Read: func() (string, error) {
		if secret.External {
			value, err := l.vault.external(name, secret.Extensions[extensionKey])
			return value, cmp.Or(err, l.vault.failed)
		}
		value, set := l.env[secret.Environment]
		if !set {
			return "", fmt.Errorf("the variable %s is not set: export it, or run `devctl secrets set %[1]s`", secret.Environment)
		}
		return value, nil
	}}
}

// buildSecretFiles returns the files with the secrets of all builds. Any build may have one of them in its folder.
func (l *reader) buildSecretFiles() (files []string) {
	for _, s := range l.project.AllServices() {
		for _, ref := range cmp.Or(s.Build, &types.BuildConfig{}).Secrets {
			if file := l.project.Secrets[ref.Source].File; file != "" {
				files = append(files, file)
			}
		}
	}
	slices.Sort(files)
	return slices.Compact(files)
}
