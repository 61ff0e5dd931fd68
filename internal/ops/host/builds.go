package host

import (
	"context"
	"slices"
	"strings"

	"devctl/images"
	"devctl/internal/image/dockerfile"
	"devctl/internal/ops/compose"
)

// buildChecks returns a check of the builder, if the stack has a build.
func (d Doctor) buildChecks() []Check {
	if d.Spec == nil {
		return nil
	}
	// checkSpec reports mistakes in the files.
	services, _ := compose.Load(d.Spec, d.Environ(), &compose.Vault{Offline: true, StackUnknown: true})
	var builds []*images.Build
	for _, s := range services {
		listed := func(b *images.Build) bool { return b == s.Source.Build || slices.Contains(b.Services, s.Name) }
		if s.Source.Build != nil && !slices.ContainsFunc(builds, listed) {
			builds = append(builds, s.Source.Build)
		}
	}
	if len(builds) == 0 {
		return nil
	}
	return []Check{{"builds", func(ctx context.Context) Finding { return d.checkBuilds(ctx, builds) }}}
}

func (d Doctor) checkBuilds(ctx context.Context, builds []*images.Build) Finding {
	const noDocker = "install or start Docker to build images on this machine"
	store, err := d.Images(d.Spec.NodeArchitecture())
	if err != nil {
		return Warn(err.Error(), noDocker)
	}
	defer store.Close()
	builder, err := store.Builder(ctx)
	if err != nil {
		return Warn(err.Error(), noDocker)
	}
	found := judgeBuilder(builder, builds)
	if err := store.CheckEmulator(ctx); err != nil && found.Verdict != VerdictFail {
		return Warn(err.Error(), "builds without RUN still work")
	}
	return found
}

func judgeBuilder(builder dockerfile.Builder, builds []*images.Build) Finding {
	var problems []string
	var fix string // the same for all builds
	for _, b := range builds {
		text, err := b.Text()
		if err != nil {
			return Fail(err.Error(), "make the Dockerfile of "+b.Title()+" readable")
		}
		if unsupported := builder.Check(text, len(b.Secrets) > 0); unsupported != nil {
			problems = append(problems, b.Title()+": "+unsupported.Problem)
			fix = unsupported.Fix
		}
	}
	switch {
	case len(problems) > 0:
		return Fail(strings.Join(problems, ". "), fix)
	case !builder.BuildKit:
		return Warn("Docker only has its old builder, without RUN --mount, COPY --chmod and heredocs", dockerfile.InstallBuildKit)
	}
	return OK("Docker builds with BuildKit")
}
