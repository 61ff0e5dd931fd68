package compose

import (
	"github.com/compose-spec/compose-go/v2/types"

	"devctl/internal/base/gitrepo"
	"devctl/internal/ops/drafts"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// Survey reads the files of an app, and adds what they need from a new stack. It only fails if it cannot read them:
// their other mistakes may depend on the spec, which does not exist yet.
func Survey(app *drafts.App, stack string, env []string) error {
	for i := range app.Parts {
		part := &app.Parts[i]
		l := newReader(env, &Vault{Offline: true, StackUnknown: true})
		l.git = new(gitrepo.Files)
		if _, err := l.load(stacks.Running(stack, part.Files)); l.project == nil {
			return err
		}
		part.Databases = l.replaceable()
		part.Sites = map[string][]drafts.AppSite{}
		for name, written := range l.project.Services {
			s := l.service(written)
			app.Volumes = app.Volumes || len(s.Stored()) > 0
			app.Postgres = app.Postgres || s.Postgres != ""
			app.Servers = app.Servers || s.Server != ""
			e := l.extensionOf(name)
			inFiles := l.keysInFiles("services." + name)[1]
			if !l.ends(name) {
				for _, p := range s.Ports {
					part.Ports = append(part.Ports, drafts.AppPort{Service: inFiles, Port: p.Target, Published: publishedAt(written, p.Target)})
				}
			}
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

// publishedAt returns the port of the laptop at which a service publishes one of its own, or 0.
func publishedAt(s types.ServiceConfig, target int) int {
	for _, p := range s.Ports {
		if at, ok := wanted(p); ok && int(p.Target) == target {
			return at.first
		}
	}
	return 0
}

// SurveyVariables returns what a new stack must decide.
func SurveyVariables(draft *drafts.Draft) variables.Draft {
	if len(draft.Spec.Services) == 0 {
		return variables.Draft{}
	}
	survey := *draft.Spec
	survey.Provider = stacks.ProviderServers // a local stack with its own file needs the same variables
	return Variables(&survey, []string{"PWD=.", "HOME=~"}, draft.Unwritten()).Draft(draft.Model, draft.Spec.Facts().Remote)
}
