package compose

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
	"devctl/internal/api/secretref"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

const (
	// standInPrefix starts the text that replaces a missing value. Hosts and the tags of images can contain it.
	standInPrefix = "unknown-value-of-"
	// envFilePrefix starts the variable that replaces those of a missing env_file.
	envFilePrefix = "UNKNOWN_FILE_"
	// anyValue is valid as a port, a number, a tag and a name.
	anyValue = "1"
)

var separators = regexp.MustCompile(`[^A-Za-z0-9]+`)

// partial reports whether stand-ins replace the variables and files that this machine lacks.
func (v *Vault) partial() bool { return v.Partial || v.Offline }

// miss adds a name to Missing.
func (v *Vault) miss(name string) {
	if at, found := slices.BinarySearch(v.Missing, name); !found {
		v.Missing = slices.Insert(v.Missing, at, name)
	}
}

// standIn returns the text for a missing variable or file, which is the same in every checkout.
func (l *reader) standIn(name string) string {
	l.lacks = true
	l.vault.miss(name)
	return standInPrefix + strings.Trim(separators.ReplaceAllString(strings.ToLower(name), "-"), "-")
}

// relative returns a path as the project's first Compose file would name it.
func (l *reader) relative(path string) string { return l.vars.Relative(path) }

// required matches a variable that must be set.
var required = regexp.MustCompile(`^\$\{(\w+):?\?`)

// isMissing reports whether the variable at the start of a text needs a value, and has none. CI sets the secrets that it
// withholds to an empty text. On a local stack, a plain variable counts as empty.
func (l *reader) isMissing(text string, lookup func(string) (string, bool)) (variables.Demand, bool) {
	if match := required.FindStringSubmatch(text); match != nil {
		value, set := lookup(match[1])
		return variables.Mandatory, !set || value == "" && strings.HasSuffix(match[0], ":?")
	}
	if match := plain.FindStringSubmatch(text); match != nil && l.remote {
		name := match[1] + match[2]
		_, set := lookup(name)
		return variables.Expected, !set && !l.vars.LeavesOut(name)
	}
	return variables.Optional, false
}

// replacementFor returns the value with which the files are read without a variable. If that is refused, the reading only
// looks for the other missing ones, and a plain value of .env suits more keys than a stand-in does.
func (l *reader) replacementFor(name string) string {
	if l.vault.partial() {
		return l.standIn(name)
	}

	l.lacks = true
	if value, found := l.vars.LaptopValue(name); found {
		return value
	}
	return anyValue
}

// replaceMissingEnvFiles gives services one variable instead of each env_file that this machine lacks.
func (l *reader) replaceMissingEnvFiles(project *types.Project) {
	if !l.vault.partial() {
		return
	}
	for name, s := range project.Services {
		var present []types.EnvFile
		standIns := types.MappingWithEquals{}
		for _, file := range s.EnvFiles {
			if _, err := os.Stat(file.Path); !errors.Is(err, fs.ErrNotExist) || !bool(file.Required) {
				present = append(present, file)
				continue
			}
			path := l.relative(file.Path)
			standIns[envFilePrefix+strings.Trim(separators.ReplaceAllString(path, "_"), "_")] = new(l.standIn(path))
		}
		s.EnvFiles, s.Environment = present, standIns.OverrideBy(s.Environment)
		project.Services[name] = s
	}
}

// AssumeUnchanged gives services the secrets of another version where they have stand-ins, so that a missing value is
// not taken for a changed one.
func (v *Vault) AssumeUnchanged(services, others []api.Service) {
	for i := range services {
		s := &services[i]
		other := (&api.Deployment{Services: others}).Service(s.Name)
		if other == nil {
			continue
		}
		v.assumeVariables(s, *other)
		assumeAddresses(s, *other)
		v.assumeHostCertificates(s, *other)
		if v.isStandIn(s.Certificate) && v.isKnownSecret(other.Certificate) {
			s.Certificate = other.Certificate
		}
		for j, file := range s.Files {
			at := slices.IndexFunc(other.Files, func(f api.File) bool { return f.Path == file.Path })
			if at >= 0 && v.isStandIn(file.Content) && v.isKnownSecret(other.Files[at].Content) {
				s.Files[j].Content = other.Files[at].Content
			}
		}
	}
}

func (v *Vault) assumeVariables(s *api.Service, other api.Service) {
	isFile := func(name, _ string) bool { return strings.HasPrefix(name, envFilePrefix) }
	lacksFile := func(s api.Service) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(s.Environment)), func(name string) bool { return isFile(name, "") })
	}
	fromFile, taken := lacksFile(*s) && !lacksFile(other), false
	takes := func(name, theirs string) bool {
		own, has := s.Environment[name]
		inFile := fromFile && !has && s.Process.Texts[name] == "" && v.isKnownSecret(theirs)
		taken = taken || inFile
		return inFile || v.isStandIn(own) && v.isKnownSecret(theirs)
	}
	for name, theirs := range other.Environment {
		if takes(name, theirs) {
			s.Environment[name] = theirs
		}
	}
	for name, theirs := range other.Process.Texts {
		if takes(name, theirs) {
			texts := map[string]string{name: theirs}
			maps.Copy(texts, s.Process.Texts)
			s.Process.Texts = texts
			delete(s.Environment, name)
		}
	}
	if taken {
		maps.DeleteFunc(s.Environment, isFile)
	}
}

// isStandIn reports whether a text has the placeholder of a value with a stand-in.
func (v *Vault) isStandIn(text string) bool {
	return slices.ContainsFunc(secretref.Names(text), func(name string) bool {
		return strings.Contains(v.Values[name], standInPrefix)
	})
}

func (v *Vault) isKnownSecret(text string) bool {
	return len(secretref.Names(text)) > 0 && !v.isStandIn(text)
}

// PublishOffline is Publish on a machine that may lack the secrets.
func PublishOffline(spec *stacks.Spec, env []string) error {
	if !spec.Facts().Firewall {
		return nil
	}
	all, err := Load(spec, env, &Vault{Offline: true, StackUnknown: true})
	publish(spec, all)
	return err
}
