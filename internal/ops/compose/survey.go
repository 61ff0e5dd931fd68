package compose

import (
	"maps"
	"path/filepath"
	"slices"

	"devctl/internal/ops/drafts"
	"devctl/stacks"
)

// Survey reads the files of an app, and adds what they need from a new stack. It only fails if it cannot read them:
// their other mistakes may depend on the spec, which does not exist yet.
func Survey(app *drafts.App, stack string, env []string) error {
	for i := range app.Parts {
		part := &app.Parts[i]
		l := newReader(env, &Vault{Offline: true, StackUnknown: true})
		if _, err := l.load(stacks.Running(stack, part.Files)); l.project == nil {
			return err
		}
		part.Sites = map[string][]drafts.AppSite{}
		for name, written := range l.project.Services {
			s := l.service(written)
			app.Volumes = app.Volumes || len(s.Stored()) > 0
			app.Postgres = app.Postgres || s.Postgres != ""
			app.Servers = app.Servers || s.Server != ""
			e := l.extensionOf(name)
			inFiles := l.keysInFiles("services." + name)[1]
			for _, site := range s.Sites {
				if e.Host == nil || e.Host.ports == nil {
					site.Port = 0
				}
				part.Sites[inFiles] = append(part.Sites[inFiles], drafts.AppSite{Host: site.Host, Path: site.Path, Port: site.Port, Redirect: site.Redirect})
			}
		}
	}
	return nil
}

// Unset returns the variables that the services need, and that the stack itself does not have.
func Unset(spec *stacks.Spec) []string {
	vault := &Vault{Offline: true, StackUnknown: true}
	readProjects(spec, []string{"PWD=.", "HOME=~"}, vault) // `config check` reports mistakes
	return slices.DeleteFunc(vault.Missing, func(name string) bool { return !spec.IsVariable(name) })
}

// LeftBehind returns the variables in the app's .env that the stack's own file lacks.
func LeftBehind(spec *stacks.Spec) []string {
	dir := filepath.Dir(spec.ComposeFiles()[0])
	left := variablesIn(filepath.Join(dir, stacks.DefaultEnvFile))
	for name := range variablesIn(filepath.Join(dir, spec.VariablesFile())) {
		delete(left, name)
	}
	return slices.Sorted(maps.Keys(left))
}
