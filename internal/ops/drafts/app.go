package drafts

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/yamledit"
	"devctl/stacks"
)

// App is what the Compose files of a project need from a new stack.
type App struct {
	Parts    []AppPart
	Volumes  bool
	Postgres bool
	Servers  bool // a service names a Redis server
	Valkey   bool // the stack on which it runs today has this engine
	Redis    bool // the stack on which it runs today has a Redis Cluster
}

// AppPart is one Compose project.
type AppPart struct {
	Name  string   // empty for the stack's own project
	Files []string // absolute
	// Sites are the hosts of services, with their paths. A site has a port if the key host names it.
	Sites     map[string][]AppSite
	Ports     []AppPort
	Databases []Database

	webPort int        // of the site that Answers.Web adds, or 0
	managed []Database // those that Answers.Managed names
}

// AppSite is an entry of x-devctl.host, or of x-devctl.redirect.
type AppSite struct {
	Host, Path string
	Port       int
	Redirect   string // the host to which it leads, or ""
}

// FindApp returns the Compose files that all stacks of an app share. It takes them from the stack from, or else from
// another stack, or else from dir. It leaves out the override files of that stack and of `docker compose`.
func FindApp(p *stacks.Project, dir, from string) (app App, err error) {
	model := modelOf(p, from)
	if model == nil {
		model = &stacks.Spec{Services: stacks.ComposeFilesIn(dir)}
	}
	if len(model.Services) == 0 && p.Root != "" && model.Stack == "" {
		model.Services = stacks.ComposeFilesIn(p.Root)
	}

	app.Redis = model.Redis.Shards > 0
	app.Valkey = api.Engine(model.Redis.Engine) == api.EngineValkey

	for i := range model.Services {
		file, name := model.ComposeFile(i)
		folder, err := physical(filepath.Dir(file))
		if err != nil {
			return app, err
		}
		file = filepath.Join(folder, filepath.Base(file))

		switch at := slices.IndexFunc(app.Parts, func(part AppPart) bool { return part.Name == name }); {
		case at < 0:
			app.Parts = append(app.Parts, AppPart{Name: name, Files: []string{file}})
		case file != app.Parts[at].overrideFile(model.Stack) && !strings.Contains(filepath.Base(file), "compose.override."):
			app.Parts[at].Files = append(app.Parts[at].Files, file)
		}
	}
	return app, nil
}

// modelOf returns the stack that knows the app's files, or nil.
func modelOf(p *stacks.Project, from string) *stacks.Spec {
	if !slices.Contains(stacks.Providers(), from) {
		spec, _ := p.Load(from) // New reports the error
		return spec
	}

	var found *stacks.Spec
	names, _ := p.Stacks() // likewise
	for _, name := range names {
		if spec, err := p.Load(name); err == nil && len(spec.Services) > 0 && (found == nil || spec.Private()) {
			found = spec
		}
	}
	return found
}

func (a AppPart) overrideFile(stack string) string {
	return stacks.OverrideFile(a.Files[0], a.Name, stack)
}

func (a App) hosts() (all []string) {
	for _, part := range a.Parts {
		for _, site := range slices.Concat(slices.Collect(maps.Values(part.Sites))...) {
			all = append(all, site.Host)
		}
	}
	return all
}

// prefixOf returns what a host keeps in front of a new domain. The domain replaces the end that all hosts share, so
// shop.test and api.shop.test become DOMAIN and api.DOMAIN.
func prefixOf(host string, all []string, domain string) string {
	shared := func(end string) bool {
		return !slices.ContainsFunc(all, func(other string) bool { return !stacks.InZone(other, end) })
	}
	if shared(domain) {
		return strings.TrimSuffix(host, domain)
	}

	name := strings.TrimPrefix(host, api.WildcardPrefix)
	for end := name; end != ""; _, end, _ = strings.Cut(end, ".") {
		if shared(end) {
			return strings.TrimSuffix(host, end)
		}
	}
	return strings.TrimSuffix(host, name) + strings.ReplaceAll(name, ".", "-") + "."
}

// override returns the text of a part's override file, which moves its hosts into the domain, and the new URLs.
func (a App) override(part AppPart, stack, domain string) (text []byte, urls []string) {
	root := &yaml.Node{Kind: yaml.MappingNode}
	root.HeadComment = "What differs on stack " + stack + ". DEVCTL_DOMAIN is devctl:domain in its spec."
	*yamledit.Entry(root, "services") = yaml.Node{Kind: yaml.MappingNode}

	for _, service := range slices.Sorted(maps.Keys(part.Sites)) {
		var list []string
		ports := map[string]int{}
		for _, site := range slices.DeleteFunc(slices.Clone(part.Sites[service]), AppSite.redirects) {
			prefix := prefixOf(site.Host, a.hosts(), domain)
			list = append(list, prefix+"${DEVCTL_DOMAIN}"+site.Path)
			urls = append(urls, "https://"+prefix+domain+site.Path)
			if site.Port > 0 {
				ports[prefix+domain+site.Path] = site.Port // Compose replaces no variables in keys
			}
		}

		host := yamledit.Entry(root, "services", service, "x-devctl", "host")
		yamledit.Set(host, list)
		if len(ports) > 0 {
			yamledit.Set(host, ports)
		}
		host.Tag = "!override" // otherwise, Compose adds them to the laptop's
		if part.webPort > 0 {
			*yamledit.Entry(root, "services", service, "x-devctl", "port") = yaml.Node{Kind: yaml.ScalarNode, Value: strconv.Itoa(part.webPort)}
		}

		if redirects := lists.Filter(part.Sites[service], AppSite.redirects); len(redirects) > 0 {
			a.setRedirects(yamledit.Entry(root, "services", service, "x-devctl", "redirect"), redirects, part.Sites[service][0].Host, domain)
		}
	}

	for _, db := range part.managed {
		db.replace(root, part.Name)
	}
	return yamledit.Encode(root), urls
}

func (s AppSite) redirects() bool { return s.Redirect != "" }

// setRedirects moves a service's redirects into the domain. first is its first host. A target outside the app stays.
func (a App) setRedirects(node *yaml.Node, sites []AppSite, first, domain string) {
	var list []string
	targets := map[string]string{}
	for _, site := range sites {
		prefix := prefixOf(site.Host, a.hosts(), domain)
		target := site.Redirect
		if slices.Contains(a.hosts(), target) {
			target = prefixOf(target, a.hosts(), domain) + domain
		}
		list = append(list, prefix+"${DEVCTL_DOMAIN}")
		targets[prefix+domain] = target
	}

	yamledit.Set(node, list)
	if slices.ContainsFunc(sites, func(site AppSite) bool { return site.Redirect != first }) {
		yamledit.Set(node, targets)
	}
	node.Tag = "!override"
}

// item returns the item of devctl:services for one of the part's files.
func (a AppPart) item(stackDir, file string) string {
	relative, _ := filepath.Rel(stackDir, file) // both are absolute
	return strings.TrimPrefix(a.Name+"="+cmp.Or(relative, file), "=")
}
