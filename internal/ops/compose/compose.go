// Package compose reads the services of a stack from Compose files. It obeys a key, adapts it with a note, or refuses it.
// None is silent.
package compose

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/textfile"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

func init() {
	logrus.SetOutput(io.Discard) // Compose's library writes its own warnings to stderr. What matters is an error here.
	dotenv.RegisterFormat("raw", envFormat(parseRaw))
	dotenv.RegisterFormat(dotenv.DotEnv, envFormat(parseDotEnv))
}

// Service is a service as its Compose file describes it. The name of its image on the nodes is still missing.
type Service struct {
	api.Service
	// Source is where the image comes from. Its Ref is still empty.
	Source images.Service
	// Parts are what goes into the image of its Copies, whose name is still missing too.
	Parts []images.Copy
	// Uncopied are mounted folders that look like code here, while the stack has them as plain volumes.
	Uncopied []string
	// Login is USER:PASSWORD for the image's registry, or empty. The nodes never get it.
	Login string
}

// Load reads the services of a stack. As with `docker compose`, later files of a project change what earlier ones say,
// and the stack's .env file in the folder of the first one sets variables that env does not. If the files contain mistakes, the error is a
// *stacks.SpecError with all of them. The vault gets the secrets.
func Load(spec *stacks.Spec, env []string, vault *Vault) ([]Service, error) {
	all := readProjects(spec, env, vault)
	return all.services, all.err
}

// Check returns the mistakes that the files have on any machine. If this one lacks a variable or a secret's file, as in the checks of a
// pull request, it cannot know them and returns nil.
func Check(spec *stacks.Spec, env []string) error {
	if all := readProjects(spec, env, &Vault{Offline: true, StackUnknown: true}); !all.lacks {
		return all.err
	}
	return nil
}

// Remarks returns what users should know about valid files. Notes say where devctl runs them in another way than Compose
// does. Warnings name variables that are probably used by mistake.
func Remarks(spec *stacks.Spec, env []string) (notes, warnings []stacks.Problem) {
	all := readProjects(spec, env, &Vault{Offline: true, StackUnknown: true})
	return inOrder(all.notes), inOrder(all.warnings)
}

func newReader(env []string, vault *Vault) *reader {
	return &reader{
		shell:    env,
		computed: map[string]bool{},
		literal:  map[string]bool{},
		reported: map[stacks.Problem]bool{},
		vault:    vault,
	}
}

// implicit is what Compose files can use without declaring it.
const implicit = "networks: {default: {}}"

// load reads the files of one project.
func (l *reader) load(spec *stacks.Spec) ([]Service, error) {
	l.remote = spec.Facts().Remote
	l.releases = spec.Releases
	l.architecture = spec.NodeArchitecture()

	details, err := l.readFiles(spec)
	if err != nil {
		return nil, err
	}
	if err := l.parse(spec, details); err != nil {
		return nil, err
	}
	return l.translate(spec, details)
}

// readFiles reads the project's Compose files and variables, as input for Compose's library.
func (l *reader) readFiles(spec *stacks.Spec) (details types.ConfigDetails, _ error) {
	var names []string
	for i := range spec.Services {
		name, project := spec.ComposeFile(i)
		if project != l.scope {
			continue
		}
		if names = append(names, filepath.Clean(name)); len(names) == 1 {
			l.environment(spec, filepath.Dir(name))
		}

		path, err := filepath.Abs(name) // Compose's library resolves relative paths more than once
		if err != nil {
			return details, fmt.Errorf("find the Compose file of stack %q: %w", spec.Stack, err)
		}
		content, unwritten := l.vault.unwritten[filepath.Join(realPath(filepath.Dir(path)), filepath.Base(path))]
		if !unwritten {
			content, err = textfile.HeadOf(name)
		}
		if err != nil {
			l.problems = append(l.problems, spec.UnreadableComposeFile(i, err))
			return details, l.err()
		}
		details.ConfigFiles = append(details.ConfigFiles, types.ConfigFile{Filename: path, Content: content})
	}

	details.WorkingDir = filepath.Dir(details.ConfigFiles[0].Filename)
	details.Environment = l.env

	for i, file := range details.ConfigFiles {
		l.read(document{file: names[i]}, file.Content)
	}
	if !l.vars.IsShared() {
		l.refuseIncludedEnv()
	}
	if l.withinLimits() {
		l.refuseFloods()
	}

	defaults := types.ConfigFile{Filename: details.ConfigFiles[0].Filename, Content: []byte(implicit)}
	details.ConfigFiles = slices.Insert(details.ConfigFiles, 0, defaults)
	if len(l.problems) > 0 {
		return details, l.err()
	}
	return details, nil
}

// readProject lets Compose's library read the files of a project once.
type readProject func(...func(*loader.Options)) (*types.Project, error)

// parse lets Compose's library merge and interpolate the files. It sets l.project.
func (l *reader) parse(spec *stacks.Spec, details types.ConfigDetails) error {
	read := func(more ...func(*loader.Options)) (*types.Project, error) {
		usual := []func(*loader.Options){
			asWritten(spec.Stack, strings.Split(l.env["COMPOSE_PROFILES"], ",")...),
			func(o *loader.Options) { o.Interpolate.Substitute = l.substitute },
		}
		return loadProject(details, append(usual, more...)...)
	}
	l.findReferences(read)

	var unsupported []loader.UnsupportedAttribute
	project, err := read(loader.WithSupportedAttributes(obeyed(), func(found []loader.UnsupportedAttribute) {
		unsupported = append(unsupported, found...)
	}))
	l.treatAll(unsupported, project)
	if err == nil {
		l.useOwnFiles(spec, project)
		l.findFallbacks(project, read)
		l.vars.FindNeeds(project)
	}

	// What follows from a missing value would only hide the cause.
	before := len(l.problems)
	l.checkVariables()
	if len(l.problems) > before {
		return l.err()
	}

	if err == nil {
		l.replaceMissingEnvFiles(project)
		l.written = project.Services
		if !l.envFilesWithinLimits() {
			return l.err()
		}
		l.project, err = l.references.resolve(project)
	}
	if err != nil {
		l.lacks = l.lacks || errors.Is(err, fs.ErrNotExist) || errors.As(err, new(*template.MissingRequiredError))
		l.invalid(err, details)
		return l.err()
	}
	return nil
}

// translate turns l.project into services, and checks them against each other and against the spec.
func (l *reader) translate(spec *stacks.Spec, details types.ConfigDetails) ([]Service, error) {
	for _, d := range l.documents {
		l.refuseMisplaced(d, d.root, nil)
	}
	l.noteMergedHosts()
	l.egress = l.stackEgress()
	l.connect()
	l.findPrivate(spec)
	l.findSources(details)

	var services []Service
	for _, name := range slices.Sorted(maps.Keys(l.project.Services)) {
		services = append(services, l.checked(l.project.Services[name]))
	}

	l.nameConflicts(services)
	l.projectConflicts(services)
	l.claim(services, spec)
	l.portConflicts(services, spec)
	l.refuseVolumes(services, spec)
	l.checkWriters(services)
	l.refuseAuths(services, spec)
	l.checkShell(services)
	l.noteWithheld()
	l.noteDevelopment()
	if len(l.problems) > 0 {
		return nil, l.err()
	}

	l.markSecrets(services)
	return l.withoutLeftOut(services), l.vault.failed
}

// reader collects the problems of the files of one project.
type reader struct {
	naming
	withheld
	references references
	fallbacks  fallbacks

	shell       []string // the environment of the command
	vars        *variables.Stack
	secretFiles map[string]bool  // the placeholders of the top-level secrets
	development []stacks.Problem // what only suits a laptop

	earlier   []Service // of other projects
	documents []document
	budget    textfile.Budget      // of what the files expand to
	env       types.Mapping        // that of vars
	portable  types.Mapping        // env without the paths of the checkout and of the user's home
	addresses func() types.Mapping // see offerAddresses
	project   *types.Project
	written   types.Services  // as in the files, without the content of env_file
	computed  map[string]bool // texts that contain values of variables
	literal   map[string]bool // texts that are in the files
	vault     *Vault
	builds    map[string]*images.Build // by service
	egress    []string                 // of services without their own
	sources   map[string]*source       // by their paths on this machine
	mounts    map[string][]mount       // by service, see mountsOf
	named     map[string]string        // what devctl has named volumes after
	problems  []stacks.Problem
	notes     []stacks.Problem        // about adapted keys
	warnings  []stacks.Problem        // about variables
	reported  map[stacks.Problem]bool // the problems, notes and warnings
	suspects  []stacks.Problem        // may have caused problems, and are only reported with them
	next      string                  // what helps with the problems, or "" for the usual step
	releases  stacks.Releases
	remote    bool
	lacks     bool // a variable or a file is missing on this machine

	architecture string              // of the nodes
	conditions   map[string][]string // of depends_on, by the service that others wait for
}
