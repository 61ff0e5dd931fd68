package engine

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/downloads"
	"devctl/internal/base/secretfile"
)

// home is devctl's data folder.
//
//	state/                      the default backend: checkpoints, history, locks, and the last good version of each state
//	stacks/<project>/<stack>/   Pulumi.yaml with the location of the state; Pulumi.<stack>.yaml with imported secrets and
//	                            how they are encrypted; secrets.json with the times when they were set; format with its version
//	passphrase                  encrypts the secrets of all stacks without their own key
//	passphrases/<project>/<stack>  takes its place for a remote stack; <stack>.former lists the others that it has had
//	pulumi/                     Pulumi's own folder
//	runs/<stack>/               the log of every run
//	locks/<project>/<stack>     is locked while a command works on the stack, and names the command: see Hold
type home string

func newHome(dir string) (home, error) {
	if dir == "" {
		return "", errors.New("open stack: no data folder given")
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", fmt.Errorf("open stack: %w", err)
	}
	return home(abs), nil
}

func (h home) state() string                 { return filepath.Join(string(h), "state") }
func (h home) pulumi() string                { return filepath.Join(string(h), "pulumi") }
func (h home) passphrase() string            { return filepath.Join(string(h), "passphrase") }
func (h home) project(project string) string { return filepath.Join(string(h), "stacks", project) }
func (h home) stack(project, stack string) string {
	return filepath.Join(h.project(project), stack)
}
func (h home) key(project, stack string) string {
	return filepath.Join(h.stack(project, stack), "key")
}
func (h home) projectFile(project, stack string) string {
	return filepath.Join(h.stack(project, stack), "Pulumi.yaml")
}
func (h home) runs(stack string) string { return filepath.Join(string(h), "runs", stack) }
func (h home) lock(project, stack string) string {
	return filepath.Join(string(h), "locks", project, stack)
}

func (h home) ownPassphrase(project, stack string) string {
	return filepath.Join(string(h), "passphrases", project, stack)
}

// passphraseOf returns the file with the passphrase of a stack.
func (h home) passphraseOf(o Options) string {
	own := h.ownPassphrase(o.Project, o.Stack)
	if _, err := os.Stat(own); err == nil && o.Stack != "" {
		return own
	}
	return h.passphrase()
}

const fileScheme = "file://"

// stateDir returns the folder of a file backend. "" is the default backend.
func (h home) stateDir(backend string) (dir string, isFiles bool) {
	if backend == "" {
		return h.state(), true
	}
	path, isFiles := strings.CutPrefix(backend, fileScheme)
	return filepath.Clean(path), isFiles
}

// environment returns the environment of pulumi. It removes your own settings for Pulumi, such as a token, another
// backend or a passphrase.
func (h home) environment(o Options) []string {
	env := slices.DeleteFunc(os.Environ(), func(kv string) bool { return strings.HasPrefix(kv, "PULUMI_") })
	env = append([]string{"GOGC=200"}, env...) // pulumi starts a fifth faster; your own value wins
	env = append(env, o.Env...)
	backend := o.Backend
	if dir, isFiles := h.stateDir(backend); isFiles {
		// Do not use attribute files next to the state. They are not written atomically, and an empty one makes the
		// state unreadable.
		files := url.URL{Scheme: "file", Path: dir, RawQuery: "metadata=skip"}
		backend = files.String()
	}
	passphrase := "PULUMI_CONFIG_PASSPHRASE_FILE=" + h.passphraseOf(o)
	if o.Passphrase != "" {
		passphrase = "PULUMI_CONFIG_PASSPHRASE=" + o.Passphrase
	}
	env = append(env,
		"PULUMI_BACKEND_URL="+backend,
		passphrase,
		// A machine that uses a stack for the first time reads from the state how the secrets are encrypted.
		"PULUMI_FALLBACK_TO_STATE_SECRETS_MANAGER=true",
		"PULUMI_DIY_BACKEND_DISABLE_CHECKPOINT_BACKUPS=true", // the history has the same copies
		"PULUMI_SKIP_UPDATE_CHECK=true",
		"PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION="+strconv.FormatBool(!o.Download || downloads.Off()),
		"PULUMI_SKIP_CHECKPOINTS="+strconv.FormatBool(o.SaveOnce),
		"PULUMI_IGNORE_AMBIENT_PLUGINS=true",
		"PULUMI_SUPPRESS_NEO_LINK=true",
		"OTEL_SDK_DISABLED=true",
	)
	if len(o.Providers) > 0 {
		var attached []string
		for name, port := range o.Providers {
			attached = append(attached, name+":"+strconv.Itoa(port))
		}
		slices.Sort(attached)
		env = append(env, "PULUMI_DEBUG_PROVIDERS="+strings.Join(attached, ","))
	}
	return env
}

// projectFile is a stack's Pulumi.yaml.
type projectFile struct {
	Name        string     `yaml:"name"`
	Description string     `yaml:"description,omitempty"`
	Runtime     string     `yaml:"runtime"`
	Backend     backendURL `yaml:"backend,omitempty"`
}

// backendURL is the location of the state. "" is the default folder.
type backendURL struct {
	URL string `yaml:"url,omitempty"`
}

// AsBefore returns the options with the backend and the secrets provider that this machine last used for the stack.
func (o Options) AsBefore() (Options, error) {
	h, err := newHome(o.Home)
	if err != nil {
		return o, err
	}
	if o.Backend, _, err = h.backend(o.Project, o.Stack); err != nil {
		return o, err
	}
	o.SecretsProvider, err = h.secretsProvider(o.Project, o.Stack)
	return o, err
}

// IsKnown reports whether this machine knows where the stack's state is.
func (o Options) IsKnown() bool {
	_, known, _ := home(o.Home).backend(o.Project, o.Stack) // AsBefore reports the error
	return known
}

// backend returns the backend that this machine last used for a stack, as in Options.Backend. known is false if it
// never used one.
func (h home) backend(project, stack string) (backend string, known bool, err error) {
	var file projectFile
	if known, err = readYAML(h.projectFile(project, stack), &file); err != nil {
		return "", false, fmt.Errorf("find the state of stack %q: %w", stack, err)
	}
	return file.Backend.URL, known, nil
}

// readYAML decodes a file. It leaves into as it is if the file does not exist.
func readYAML(path string, into any) (found bool, err error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, yaml.Unmarshal(data, into)
}

// prepare creates the missing folders, the passphrase and the project file of a stack.
func (h home) prepare(dir string, o Options) error {
	folders := []string{string(h), h.pulumi(), dir}
	if state, isFiles := h.stateDir(o.Backend); isFiles {
		folders = append(folders, state)
	}
	for _, dir := range folders {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return fmt.Errorf("prepare stack: %w", err)
		}
	}
	if o.secretsProvider() == passphraseProvider && o.Passphrase == "" {
		if err := h.createPassphrase(o, rand.Text()); err != nil {
			return fmt.Errorf("create passphrase: %w", err)
		}
	}
	project, err := yaml.Marshal(projectFile{Name: o.Project, Description: o.Description, Runtime: "go", Backend: backendURL{o.Backend}})
	if err != nil {
		return fmt.Errorf("prepare stack: %w", err)
	}
	path := filepath.Join(dir, "Pulumi.yaml")
	if have, err := os.ReadFile(path); err == nil && bytes.Equal(have, project) {
		return nil
	}
	return atomicfile.Write(path, project, 0o600)
}

// createPassphrase stores the passphrase if there is none. If a state already exists, a missing passphrase is an
// error, because a new one could not decrypt that state.
func (h home) createPassphrase(o Options, phrase string) error {
	path := h.passphraseOf(o)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	folders := []string{h.state()}
	if dir, isFiles := h.stateDir(o.Backend); isFiles && dir != h.state() {
		folders = append(folders, dir)
	}
	for _, dir := range folders {
		states, err := filepath.Glob(filepath.Join(globQuoted(dir), ".pulumi", "stacks", "*", "*.json"))
		if err != nil {
			return err
		}
		if slices.ContainsFunc(states, h.lacksOwnPassphrase) {
			return fmt.Errorf("%s is missing, and the secrets in %s cannot be read without it; restore it from a backup, or set %s",
				path, dir, secretfile.PassphraseVariable)
		}
	}
	return h.writeFirstPassphrase(o, path, phrase)
}

// lacksOwnPassphrase reports whether the stack with a state file needs the passphrase of all stacks.
func (h home) lacksOwnPassphrase(state string) bool {
	_, err := os.Stat(h.ownPassphrase(filepath.Base(filepath.Dir(state)), strings.TrimSuffix(filepath.Base(state), ".json")))
	return err != nil
}

// createOwnPassphrase is for a stack without a state. One with imported secrets keeps the passphrase that they have.
func (h home) createOwnPassphrase(o Options) error {
	if !o.OwnPassphrase || o.Passphrase != "" || o.secretsProvider() != passphraseProvider {
		return nil
	}
	if provider, err := h.secretsProvider(o.Project, o.Stack); err != nil || provider != "" {
		return err
	}

	path := h.ownPassphrase(o.Project, o.Stack)
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = h.writeFirstPassphrase(o, path, rand.Text())
	}
	if err != nil {
		return fmt.Errorf("create the passphrase of stack %q: %w", o.Stack, err)
	}
	return nil
}

// writeFirstPassphrase keeps a file that exists. So two processes that start at once use the same passphrase.
func (h home) writeFirstPassphrase(o Options, path, phrase string) error {
	err := atomicfile.Create(path, string(h), []byte(phrase+"\n"), 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if o.PassphraseCreated != nil {
		o.PassphraseCreated(path)
	}
	return nil
}

// globQuoted escapes the special characters in a path.
func globQuoted(path string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(path)
}
