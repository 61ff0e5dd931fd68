package stacks

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"

	"devctl/api"
	"devctl/internal/base/textfile"
)

// AppFile is the file in which the repository of an app remembers its name.
const AppFile = "devctl.yaml"

// AppFolder is the folder of an app that runs on the stack of another repository.
type AppFolder struct {
	Dir  string
	Name string // empty if the folder has no AppFile
}

var appName = regexp.MustCompile(patternApp)

// CheckAppName refuses a text that no spec can list as an app.
func CheckAppName(name string) error {
	if !appName.MatchString(name) {
		return fmt.Errorf("%.80q is not a name for an app: use %s", name, wantApp)
	}
	return nil
}

// FindAppFolder looks for an AppFile in dir and its parent folders, up to the first project. If there is none, it returns dir.
func FindAppFolder(dir string) (AppFolder, error) {
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return AppFolder{}, fmt.Errorf("find the app of %s: %w", dir, err)
	}
	for at, readable := absolute, dir; ; at, readable = filepath.Dir(at), filepath.Join(readable, "..") {
		folder, err := readAppFolder(readable)
		switch {
		case !errors.Is(err, fs.ErrNotExist):
			return folder, err
		case IsProject(at), at == filepath.Dir(at):
			return AppFolder{Dir: dir}, nil
		}
	}
}

func readAppFolder(dir string) (AppFolder, error) {
	file := filepath.Join(dir, AppFile)
	text, err := textfile.HeadOf(file)
	var content struct {
		App string `yaml:"app"`
	}
	if err == nil {
		err = textfile.UnmarshalYAML(text, &content)
	}
	if err == nil && content.App == "" { // another program may have a file of this name
		err = fs.ErrNotExist
	}
	if err == nil {
		err = CheckAppName(content.App)
	}
	if err != nil {
		return AppFolder{}, fmt.Errorf("read %s: %w", file, err)
	}
	return AppFolder{Dir: dir, Name: content.App}, nil
}

// Spec returns the spec of a running stack, with the files of this folder as its only project.
func (f AppFolder) Spec(name string, d api.Deployment) (*Spec, error) {
	spec, err := Parse(filepath.Join(f.Dir, AppFile), []byte(d.Apps.Spec), d.Stack)
	if err != nil {
		return nil, fmt.Errorf("read the spec of stack %q, use the devctl of its owner: %s", d.Stack, err.Error())
	}

	found := ComposeFilesIn(f.Dir)
	if len(found) == 0 {
		return nil, fmt.Errorf("app %s has no compose.yaml in the folder %s", name, f.Dir)
	}
	files := []string{found[0]}
	for _, project := range []string{"", name} { // the second is from the time as a project
		if override := OverrideFile(found[0], project, d.Stack); isFile(override) {
			files = append(slices.Clip(files), override)
		}
	}

	spec.App = name
	spec.EnvFile = OwnEnvFile(d.Stack)
	spec.Services = nil
	for _, file := range files {
		spec.Services = append(spec.Services, name+"="+filepath.Base(file))
	}
	if !spec.Facts().Remote && !isFile(filepath.Join(f.Dir, spec.EnvFile)) {
		spec.EnvFile = DefaultEnvFile
	}
	return spec, nil
}

// Named returns a spec that only has the name of a stack, because another repository has the real one.
func Named(stack string) (*Spec, error) {
	if err := CheckStackName(stack); err != nil {
		return nil, err
	}
	return &Spec{Stack: stack}, nil
}
