package compose

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/secretfile"
	"devctl/internal/base/textfile"
	"devctl/stacks"
)

// stackVariables are the variables that belong to the stack, and not to this machine.
type stackVariables struct {
	envFile string            // the name that takes the place of .env
	appFile string            // its absolute path next to the stack's first Compose file
	secret  map[string]string // from `devctl secrets`

	shell     types.Mapping     // of the command
	inEnvFile types.Mapping     // also those that a secret or the shell replaces
	used      map[string]bool   // the names that the project's files mention
	laptop    map[string]string // the variables of .env, if a remote stack has another file
	fallbacks []fallback        // those that take effect

	private     images.Private  // the files that stay on this machine
	secretFiles map[string]bool // the placeholders of the top-level secrets
}

// environment collects the variables of the project in dir. The stack's secrets come first, then the shell, and then the
// stack's file. A remote stack refuses a shell that disagrees with its file, see checkShell.
func (l *reader) environment(spec *stacks.Spec, dir string) {
	l.envFile = spec.VariablesFile()
	l.appFile, _ = filepath.Abs(filepath.Join(filepath.Dir(spec.ComposeFiles()[0]), l.envFile)) // load has resolved paths
	l.private = privateFiles(spec, l.vault.Exports)
	l.env["DEVCTL_STACK"] = spec.Stack
	l.env["DEVCTL_DOMAIN"] = spec.Domain
	put(&l.used, "COMPOSE_PROFILES", true)

	if l.remote && l.envFile != stacks.DefaultEnvFile {
		l.readLaptopFile(spec, dir)
	}
	l.readSecrets(spec)
	maps.Copy(l.env, l.secret)
	l.readEnvFile(filepath.Join(dir, l.envFile))
}

// readLaptopFile reads the .env that the stack does not use, to recognize its values elsewhere.
func (l *reader) readLaptopFile(spec *stacks.Spec, dir string) {
	file, own := filepath.Join(dir, stacks.DefaultEnvFile), filepath.Join(dir, l.envFile)
	if spec.EnvFile == "" && isFile(file) && !isFile(own) {
		l.add(stacks.Problem{File: file, Message: fmt.Sprintf("belongs to this machine, and stack %s reads %s: create that file, "+
			"or add the line `devctl:envFile: .env` to the spec", spec.Stack, l.envFile)})
	}

	// Tools such as direnv export .env. The stack's own values and its databases replace these.
	l.laptop = variablesIn(file)
	inOwn := variablesIn(own)
	for name, value := range l.laptop {
		_, replaced := inOwn[name]
		if exported, inShell := l.shell[name]; inShell && exported == value && (replaced || keyFor(name) != "") && !slices.Contains(setByDevctl, name) {
			delete(l.shell, name)
			delete(l.env, name)
		}
	}
}

// variablesIn returns the variables of a file by itself, or none if it cannot be read.
func variablesIn(file string) types.Mapping {
	l := newReader(nil, &Vault{})
	l.readEnvFile(file)
	return l.env
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

// readSecrets decrypts the stack's secret variables. Without them, services would get their defaults.
func (l *reader) readSecrets(spec *stacks.Spec) {
	file, err := secretfile.Read(spec.SecretsFile())
	if err != nil {
		l.add(stacks.Problem{File: spec.ComposeFiles()[0], Message: err.Error()})
		return
	}
	if len(file.Entries) == 0 {
		return
	}
	err = errors.New("only devctl has its key")
	if spec.SecretVariables != nil {
		l.secret, err = spec.SecretVariables()
	}
	switch {
	case err == nil:
	case l.vault.partial():
		l.secret = map[string]string{}
		for name, entry := range file.Entries { // a new value has a new salt
			l.secret[name] = l.standIn(name) + "-" + api.HashOf(entry.Salt)[:8]
		}
	default:
		l.lacks = true
		l.add(stacks.Problem{File: file.Path, Message: "cannot be decrypted: " + err.Error()})
	}
}

// readEnvFile adds the variables of a file, if there is one. A folder named .env often belongs to Python.
func (l *reader) readEnvFile(file string) {
	l.portable = types.Mapping{"PWD": ".", "HOME": "~"}.Merge(l.env)
	if info, err := os.Stat(file); os.IsNotExist(err) || err == nil && info.IsDir() {
		return
	}
	text, err := textfile.HeadOf(file)
	before := l.env.Clone()
	addTo := func(env types.Mapping) (types.Mapping, error) {
		values := map[string]string{}
		err := dotenv.ParseWithFormat(bytes.NewReader(text), file, values, l.withAddresses(env.Resolve), dotenv.DotEnv)
		env.Merge(values)
		return values, err
	}
	if err == nil {
		l.inEnvFile, err = addTo(l.env)
	}
	if err == nil {
		_, err = addTo(l.portable)
	}
	if err != nil {
		l.add(stacks.Problem{File: file, Message: strings.TrimPrefix(withoutValues(err), "failed to read "+file+": ")})
		return
	}
	l.noteUses(string(text))
	l.findIndirect(text, before)
}

// refuseIncludedEnv reports includes for which Compose's library would read a .env file by itself.
func (l *reader) refuseIncludedEnv() {
	for _, d := range l.documents {
		for _, item := range valueAt(d.root, "include").Content {
			path, file := d.includeOf(item)
			if !isFile(file) || !valueAt(item, "env_file").IsZero() {
				continue
			}
			l.add(stacks.Problem{File: d.file, Line: item.Line, Column: item.Column, Path: "include", Message: fmt.Sprintf(
				"would read %s, but the stack has %s: write {path: %s, env_file: /dev/null}", file, l.envFile, path)})
		}
	}
}

// includeOf returns the first path of an item of include, and the .env that belongs to it.
func (d document) includeOf(item *yaml.Node) (path, envFile string) {
	first := item
	if item.Kind == yaml.MappingNode {
		first = valueAt(item, "path")
	}
	if len(first.Content) > 0 {
		first = first.Content[0]
	}

	dir := cmp.Or(valueAt(item, "project_directory").Value, filepath.Dir(first.Value))
	return first.Value, filepath.Join(d.resolve(dir), stacks.DefaultEnvFile)
}

// envFilesOf returns the files whose variables Compose's library reads for an item of include.
func (d document) envFilesOf(item *yaml.Node) (files []string) {
	eachScalar(valueAt(item, "env_file"), func(n *yaml.Node) { files = append(files, d.resolve(n.Value)) })
	if len(files) == 0 {
		_, beside := d.includeOf(item)
		files = append(files, beside)
	}
	return files
}

// useStackFiles replaces .env in env_file with the stack's file. A service with the app's file also gets the secrets.
func (l *reader) useStackFiles(project *types.Project) {
	for name, s := range project.Services {
		for i := range s.EnvFiles {
			file := &s.EnvFiles[i]
			l.refuseLocalFile("services."+name+".env_file", file.Path)
			if filepath.Base(file.Path) == stacks.DefaultEnvFile {
				file.Path = filepath.Join(filepath.Dir(file.Path), l.envFile)
			}
			if file.Path != l.appFile || len(l.secret) == 0 {
				continue
			}
			file.Required = false
			all := types.MappingWithEquals{}
			for variable := range l.secret {
				all[variable] = nil // as in `environment: [NAME]`
			}
			s.Environment = all.OverrideBy(s.Environment)
			project.Services[name] = s
		}
	}
}

// ParseVariables reads a text in the format of .env. It refuses references to variables that the text does not set,
// because a password with a dollar sign would lose a part. Its errors contain no values.
func ParseVariables(text string) (map[string]string, error) {
	decoded, err := readVariables(strings.NewReader(text))
	if err != nil {
		return nil, err
	}
	if _, err := measureVariables(string(decoded), types.Mapping{}.Resolve); err != nil {
		return nil, err
	}

	var used []string
	values, err := dotenv.UnmarshalWithLookup(string(decoded)+"\n", func(name string) (string, bool) {
		used = append(used, name)
		return "", false
	})
	if err != nil {
		return nil, errors.New(withoutValues(err))
	}
	for _, name := range used {
		if _, set := values[name]; !set {
			return nil, fmt.Errorf("line %d must be KEY=VALUE, with single quotes around a value that has a dollar sign",
				lineWith(string(decoded), name))
		}
	}
	return values, nil
}

// lineWith returns the number of the line that starts the first entry that refers to a variable. It asks the parser,
// because a dollar sign in single quotes or in a comment refers to nothing.
func lineWith(text, name string) int {
	lines := strings.Split(text, "\n")
	start := 0
	for end := range lines {
		refers := false
		entry := strings.Join(lines[start:end+1], "\n") + "\n"
		_, err := dotenv.UnmarshalWithLookup(entry, func(used string) (string, bool) {
			refers = refers || used == name
			return "set", true
		})
		if refers {
			return start + 1
		}
		if err == nil { // otherwise, a quoted value continues in the next line
			start = end + 1
		}
	}
	return len(lines)
}
