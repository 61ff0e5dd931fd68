package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
)

// asWritten returns the options with which Compose's library adds nothing to the files.
func asWritten(project string, profiles ...string) func(*loader.Options) {
	return func(o *loader.Options) {
		o.SetProjectName(project, true)
		o.SkipNormalization = true      // it adds keys that are not in the file
		o.SkipResolveEnvironment = true // only values that are written in the files
		o.Profiles = profiles
	}
}

// loadProject calls Compose's library, which panics at some values of the wrong type. Its errors name the file or the key.
//
// The library looks for circles on every path through depends_on, which takes exponential time. It can only skip that
// together with all its other checks, so it checks the services without this key.
func loadProject(details types.ConfigDetails, options ...func(*loader.Options)) (_ *types.Project, err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("has a value of the wrong type, such as a list instead of a text")
		}
	}()

	model, err := loader.LoadModelWithContext(context.Background(), details, options...)
	if err != nil {
		return nil, err
	}
	dependencies, err := takeDependencies(model)
	if err != nil {
		return nil, err
	}
	project, err := loader.ModelToProject(model, loader.ToOptions(&details, options), details)
	if err != nil {
		return nil, err
	}

	for name, s := range project.Services {
		s.DependsOn = dependencies[name]
		project.Services[name] = s
	}
	if err := checkDependencies(project); err != nil {
		return nil, err
	}
	return project, nil
}

// takeDependencies removes depends_on from the library's model of the files, and returns it by service.
func takeDependencies(model map[string]any) (map[string]types.DependsOnConfig, error) {
	all := map[string]types.DependsOnConfig{}
	services, _ := model["services"].(map[string]any)
	for name, service := range services {
		keys, _ := service.(map[string]any)
		var dependencies types.DependsOnConfig
		if err := loader.Transform(keys["depends_on"], &dependencies); err != nil {
			return nil, fmt.Errorf("read depends_on of service %s: %w", name, err)
		}
		all[name] = dependencies
		delete(keys, "depends_on")
	}
	return all, nil
}

// checkDependencies refuses dependencies on unknown services, and circles. Its errors have the form of the library's.
func checkDependencies(project *types.Project) error {
	names := slices.Sorted(maps.Keys(project.Services))
	for _, name := range names {
		dependencies := project.Services[name].DependsOn
		for _, other := range slices.Sorted(maps.Keys(dependencies)) {
			_, runs := project.Services[other]
			_, isOff := project.DisabledServices[other]
			if !runs && (!isOff || dependencies[other].Required) {
				return fmt.Errorf("service %q depends on undefined service %q", name, other)
			}
		}
	}

	if circle := findCircle(project.Services, names...); circle != nil {
		const text = "services.%s.depends_on: leads in a circle, %s: remove one of them"
		return fmt.Errorf(text, circle[0], strings.Join(circle, " -> "))
	}
	return nil
}

// findCircle returns the first circle that the dependencies of some services lead to, or nil. It visits each service once.
func findCircle(services types.Services, from ...string) []string {
	var path []string
	done := map[string]bool{}

	var visit func(names []string) []string
	visit = func(names []string) []string {
		for _, name := range names {
			if done[name] {
				continue
			}
			if start := slices.Index(path, name); start >= 0 {
				return append(path[start:], name)
			}

			path = append(path, name)
			if circle := visit(slices.Sorted(maps.Keys(services[name].DependsOn))); circle != nil {
				return circle
			}
			path = path[:len(path)-1]
			done[name] = true
		}
		return nil
	}
	return visit(from)
}
