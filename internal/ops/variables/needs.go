package variables

import (
	"cmp"
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/stacks"
)

// Demand says how much the files depend on a variable.
type Demand int

// The demands, from the least.
const (
	Optional  Demand = iota // only a laptop's file shows that it matters
	Expected                // as in ${NAME}, which counts as empty if the stack leaves it out
	Protected               // a secret whose fallback must not be used
	Mandatory               // as in ${NAME:?}
)

// Need is a variable that the stack has not decided.
type Need struct {
	Name    string
	Demand  Demand
	Service string         // is set if services only get it through env_file
	Place   stacks.Problem // may be empty
	Hint    string
	Secret  bool

	file   string // the stack's file that would have it
	laptop File   // that this file replaces
}

// onLaptop returns what the laptop has. It may be empty.
func (n Need) onLaptop() Entry { return n.laptop.Entries[n.Name] }

// IsOnLaptop reports whether the laptop has a value.
func (n Need) IsOnLaptop() bool { return n.laptop.Sets(n.Name) }

// IsSilent reports whether services would run without the variable, and without an error.
func (n Need) IsSilent() bool { return n.Demand == Optional || n.Demand == Protected }

// Need notes a variable that the stack lacks. It keeps the use that demands most.
func (s *Stack) Need(n Need) {
	n.file = cmp.Or(n.file, s.Path)
	if n.laptop.Path == "" {
		n.laptop = s.laptopFor(n.file)
	}
	n.Secret = n.Demand == Protected || s.isSecret(n.Name, n.onLaptop())

	at := slices.IndexFunc(s.Needs, func(known Need) bool { return known.Name == n.Name && known.file == n.file })
	switch {
	case at < 0:
		s.Needs = append(s.Needs, n)
	case n.Demand > s.Needs[at].Demand:
		n.Secret = n.Secret || s.Needs[at].Secret
		s.Needs[at] = n
	}
}

// decides reports whether one of the stack's files decides a variable. An empty value does not replace a laptop's
// secret, because copies of templates have those.
func (s *Stack) decides(file, name string, laptop File) bool {
	own, found := s.File(file).Entries[name]
	return own.Bare || own.Plain || own.Value != "" || found && (!laptop.Sets(name) || !s.isSecret(name, laptop.Entries[name]))
}

// Loses reports whether the Compose files would get a variable from .env, and the stack has not decided it.
func (s *Stack) Loses(name string) bool {
	return s.Laptop().Sets(name) && !s.HasSecret(name) && s.Env[name] == "" && !s.decides(s.Path, name, s.Laptop())
}

// LaptopValue returns the value in .env, unless it is a secret.
func (s *Stack) LaptopValue(name string) (string, bool) {
	e, found := s.Laptop().Entries[name]
	if !found || e.Bare || s.isSecret(name, e) {
		return "", false
	}
	return s.Laptop().Values[name], true
}

// FindNeeds adds the variables that a project's services take without replacing them in a text.
func (s *Stack) FindNeeds(project *types.Project) {
	s.knowsServices = true
	if !s.spec.Facts().Remote {
		return
	}
	if s.Loses(profilesVariable) {
		s.Need(Need{Name: profilesVariable})
	}
	s.findUsesIn(s.Path)

	for _, name := range slices.Sorted(maps.Keys(project.Services)) {
		service := project.Services[name]
		s.findPassedOn(service.Environment)
		if service.Build != nil {
			s.findPassedOn(service.Build.Args)
		}
		s.findInObjects(project, service)
		for _, file := range service.EnvFiles {
			s.findUsesIn(file.Path)
		}
		for _, file := range s.envFiles {
			if file.service == name && s.guards() {
				s.findInEnvFile(service, file)
			}
		}
	}
}

// findPassedOn adds the variables that a service names without a value.
func (s *Stack) findPassedOn(variables types.MappingWithEquals) {
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		_, isEmpty := s.Env[name] // Compose's library has then filled it in
		if value := variables[name]; (value == nil || isEmpty && *value == "") && s.Loses(name) {
			s.Need(Need{Name: name})
		}
	}
}

// findInObjects adds the variables that are the content of a service's secrets and configs.
func (s *Stack) findInObjects(project *types.Project, service types.ServiceConfig) {
	find := func(name string, d Demand) {
		if _, set := s.Env[name]; name != "" && (!set && d == Mandatory || s.Loses(name)) {
			s.Need(Need{Name: name, Demand: d})
		}
	}
	for _, used := range service.Configs {
		find(project.Configs[used.Source].Environment, Mandatory)
	}
	for _, used := range service.Secrets {
		s.usedAsSecret[project.Secrets[used.Source].Environment] = true
		find(project.Secrets[used.Source].Environment, Mandatory)
	}
	if service.Build == nil {
		return
	}

	for _, used := range service.Build.Secrets { // only a build that runs needs them
		s.usedAsSecret[project.Secrets[used.Source].Environment] = true
		find(project.Secrets[used.Source].Environment, Expected)
	}
}

// findUsesIn adds the variables to which the values in a file refer.
func (s *Stack) findUsesIn(path string) {
	file := s.File(path)
	isOwn := slices.Contains(s.OwnFiles(), path)
	for _, e := range file.InOrder() {
		for _, name := range e.Uses {
			isDefinedHere := file.Sets(name) && name != e.Name
			place := stacks.Problem{File: s.Named(path), Line: e.Line}
			switch {
			case isDefinedHere, s.Env[name] != "", e.Bare && isOwn, slices.Contains(s.OfDatabases, name):
			case isOwn && name == e.Name && s.laptopFor(path).Sets(name):
				s.Need(Need{Name: name, Place: place, file: path})
			case s.Loses(name):
				s.Need(Need{Name: name, Place: place})
			}
		}
	}
}

// findInEnvFile adds the variables that a service's env_file has on the laptop, and not on the stack.
func (s *Stack) findInEnvFile(service types.ServiceConfig, file envFile) {
	at := slices.IndexFunc(service.EnvFiles, func(f types.EnvFile) bool { return f.Path == file.own })
	later := types.Mapping{}
	for _, other := range service.EnvFiles[at+1:] {
		later.Merge(s.File(other.Path).Values)
	}

	laptop := s.File(file.laptop)
	for _, e := range laptop.InOrder() {
		_, isWritten := service.Environment[e.Name]
		replaced := isWritten || later[e.Name] != "" || s.Provides(service, e.Name)
		if e.Value != "" && !replaced && !isForTools(e.Name) && !s.decides(file.own, e.Name, laptop) {
			s.Need(Need{Name: e.Name, Service: service.Name, file: file.own, laptop: laptop})
		}
	}
}
