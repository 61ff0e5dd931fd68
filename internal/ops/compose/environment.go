package compose

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/secretfile"
	"devctl/internal/base/textfile"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// Package variables decides about each variable. This file tells it what the Compose files use, and reports its verdicts.

// Variables returns the variables of a stack that has Compose files, also if those have mistakes. Its secrets only have
// stand-ins, so it needs no key. unwritten are Compose files that do not exist yet, by their real paths.
func Variables(spec *stacks.Spec, env []string, unwritten map[string][]byte) variables.Projects {
	named := *spec
	named.SecretVariables = func() (map[string]string, error) {
		file, err := secretfile.Read(spec.SecretsFile())
		values := map[string]string{}
		for name := range file.Entries {
			values[name] = anyValue
		}
		return values, err
	}

	readers := readProjects(&named, env, &Vault{StackUnknown: true, unwritten: unwritten}).readers // without a key, no command runs
	return variables.InOrder(lists.Map(readers, func(l *reader) *variables.Stack { return l.vars }))
}

// environment collects the variables of the project in dir.
func (l *reader) environment(spec *stacks.Spec, dir string) {
	l.vars = variables.New(spec, l.shell, variables.Options{
		Dir:         dir,
		Git:         l.git,
		Extend:      l.withAddresses,
		OfDatabases: databaseVariables,
		Provides:    hasDatabaseOf,
		HowToSet:    l.vault.HowToSet,
	})
	l.env = l.vars.Env
	l.vars.AddSecrets(l.readSecrets(spec))

	before := l.env.Clone()
	l.portable = types.Mapping{"PWD": ".", "HOME": "~"}.Merge(before)
	file := l.vars.AddFile()
	if file.Mistake != nil {
		l.add(stacks.Problem{File: l.vars.Named(file.Path), Message: file.Mistake.Error()})
		return
	}
	portable, _ := variables.Evaluate(file.Text, nil, l.withAddresses(l.portable.Resolve)) // it was read before
	l.portable.Merge(portable)
	l.findIndirect(file.Text, before)
}

// readSecrets decrypts the stack's secret variables. Without them, services would get their defaults.
func (l *reader) readSecrets(spec *stacks.Spec) (values map[string]string) {
	file, err := secretfile.Read(spec.SecretsFile())
	if err != nil {
		l.add(stacks.Problem{File: spec.ComposeFiles()[0], Message: err.Error()})
		return nil
	}
	if len(file.Entries) == 0 {
		return nil
	}

	err = errors.New("only devctl has its key")
	if spec.SecretVariables != nil {
		values, err = spec.SecretVariables()
	}
	switch {
	case err == nil:
	case l.vault.partial():
		values = map[string]string{}
		for name, entry := range file.Entries { // a new value has a new salt
			values[name] = l.standIn(name) + "-" + api.HashOf(entry.Salt)[:8]
		}
	default:
		l.lacks = true
		l.add(stacks.Problem{File: file.Path, Message: "cannot be decrypted: " + err.Error()})
	}
	return values
}

// noteUses notes the variables that a part of a Compose file uses, and which of them as passwords. A key only names
// one if it has no value.
func (l *reader) noteUses(n *yaml.Node) {
	for i, child := range n.Content {
		isKey := n.Kind == yaml.MappingNode && i%2 == 0
		switch {
		case child.Kind != yaml.ScalarNode:
			l.noteUses(child)
		case isKey && n.Content[i+1].Tag != "!!null":
		case n.Kind == yaml.MappingNode && !isKey:
			l.vars.NoteUses(child.Value)
			l.vars.NoteSecretUse(n.Content[i-1].Value, child.Value)
		default:
			key, text, _ := strings.Cut(child.Value, "=")
			l.vars.NoteUses(child.Value)
			l.vars.NoteSecretUse(key, text)
		}
	}
}

// useOwnFiles gives the services the stack's files instead of those of a laptop, and notes what their files use.
func (l *reader) useOwnFiles(spec *stacks.Spec, project *types.Project) {
	for name, s := range project.Services {
		l.vars.UseOwnFiles(&s, func(path string) bool { return l.isChosen(spec, path) })
		project.Services[name] = s

		paths := slices.Clone(s.LabelFiles)
		for i, file := range s.EnvFiles {
			paths = append(paths, file.Path)
			l.checkOwnFile("services."+name+".env_file", &s.EnvFiles[i])
		}
		for _, path := range paths {
			text, _ := textfile.HeadOf(path) // Compose's library reports an unreadable file
			l.vars.NoteUses(string(text))
		}

		for _, kind := range managedKinds {
			if hasDatabaseOf(s, kind.variable) {
				l.vars.Provided[kind.variable] = extensionKey + "." + kind.key
			}
		}
	}
}

// isChosen reports whether the stack's override file names a file.
func (l *reader) isChosen(spec *stacks.Spec, path string) (found bool) {
	for _, d := range l.documents {
		if l.inSpec(d.file) && strings.Contains(filepath.Base(d.file), "."+spec.Stack+".") {
			eachScalar(d.root, func(n *yaml.Node) { found = found || filepath.Base(n.Value) == filepath.Base(path) })
		}
	}
	return found
}

// checkOwnFile reports an env_file of the stack that is missing.
func (l *reader) checkOwnFile(path string, file *types.EnvFile) {
	isOwn := !l.vars.IsShared() && slices.Contains(l.vars.OwnFiles(), file.Path)
	if !isOwn || !bool(file.Required) || isFile(file.Path) || l.vault.partial() {
		return
	}

	l.lacks = true
	file.Required = false
	l.next = l.vars.Next()
	l.report(path, "is %s on stack %s, but that file is missing: create it, even if it stays empty, and commit it with `git add -f %[1]s`",
		l.relative(file.Path), l.env["DEVCTL_STACK"])
}

// checkVariables reports all variables that are undecided or in the wrong place, at once.
func (l *reader) checkVariables() {
	before := len(l.problems)
	l.refuseNeeds()
	for _, p := range l.vars.Mistakes() {
		l.refuse(p)
	}
	if len(l.problems) > before {
		l.next = l.vars.Next()
	}

	if hidden := l.vars.Hidden(); len(hidden) > 0 && l.vars.IsShared() { // `docker compose` needs the lines
		l.addNote(stacks.Problem{File: l.vars.Named(l.vars.Path), Message: "the stack's secrets replace its " + strings.Join(hidden, ", ")})
	}
}

// refuseNeeds reports the undecided variables. Offline readings only note them. So do previews, unless a laptop's file
// shows that a value would get lost: the machine that deploys may set the others.
func (l *reader) refuseNeeds() {
	isLost := func(n variables.Need) bool { return n.IsOnLaptop() && n.IsSilent() }
	refused := !l.vault.partial() || !l.vault.Offline && slices.ContainsFunc(l.vars.Needs, isLost)

	var shown []variables.Need
	for _, n := range l.vars.Needs {
		if n.Service != "" {
			n.Place = l.at("services."+n.Service+".env_file", "")
		} else if n.Place.File == "" {
			n.Place = l.firstUse(n.Name)
		}
		if refused || n.IsOnLaptop() || n.Demand == variables.Protected {
			shown = append(shown, n)
		}
		if !refused && n.Secret && n.IsSilent() { // the others have stand-ins
			l.vault.miss(n.Name)
		}
	}

	for _, p := range l.vars.Describe(shown) {
		if refused {
			l.add(p)
		} else {
			l.addNote(p)
		}
	}
}

// refuse adds a problem that only stops a deployment. An offline reading warns of it.
func (l *reader) refuse(p stacks.Problem) {
	if l.vault.Offline {
		l.warn(p)
	} else {
		l.add(p)
	}
}

// checkShell looks at each variable that the files take from the shell, which often has the values of a laptop or of
// another stack. A remote stack only lets it fill in what the stack lacks.
func (l *reader) checkShell(services []Service) {
	var taken []string
	for _, name := range l.vars.TakenFromShell() {
		_, inFile := l.vars.File(l.vars.Path).Values[name]
		replaced := databaseWith(name, services)
		if inFile {
			replaced = l.vars.FileName()
		}

		place := l.firstUse(name)
		switch {
		case replaced != "" && l.remote:
			place.Message = fmt.Sprintf("%s has one value in your shell, and another in %s: run `unset %[1]s`", name, replaced)
			if inFile {
				place.Message += ", or remove it from the file"
			}
			l.add(place)
		case replaced != "":
			place.Message = fmt.Sprintf("%s comes from your shell, not from %s: if that is a mistake, run `unset %[1]s`", name, replaced)
			l.warn(place)
		default:
			taken = append(taken, name)
		}
	}

	if l.remote && len(taken) > 0 {
		l.addNote(stacks.Problem{File: l.documents[0].file, Message: "takes " + strings.Join(taken, ", ") + " from your shell"})
	}
}

// databaseWith names the database or the Redis server that provides a variable to one of the services, or returns "".
func databaseWith(variable string, services []Service) string {
	for _, s := range services {
		switch key := keyFor(variable); {
		case key == serverKey && s.Server != "":
			return describeServer(s.Server)
		case key == "postgres" && s.Postgres != "":
			return "the stack's database " + s.Postgres
		}
	}
	return ""
}

// firstUse returns the first place in the Compose files that uses a variable. For one in an env_file, it is the first file.
func (l *reader) firstUse(name string) stacks.Problem {
	return l.firstScalar(func(text string) bool { return slices.Contains(variables.Mentions(text), name) })
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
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
				"would read %s, but the stack has %s: write {path: %s, env_file: /dev/null}", file, l.vars.FileName(), path)})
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
