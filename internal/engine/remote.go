package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"devctl/internal/base/secretfile"
)

const (
	passphraseProvider = "passphrase"
	// noSecrets is the secrets provider of requests that read no secret. They must not create a passphrase.
	noSecrets = "none"
)

// Bucket reaches the files of a backend in a bucket, for what Pulumi's CLI cannot do.
type Bucket interface {
	// ReadFolder returns the small files in a folder, by their URLs.
	ReadFolder(ctx context.Context, backend, folder string) (map[string][]byte, error)
	// List returns the URLs of the files in a folder.
	List(ctx context.Context, backend, folder string) ([]string, error)
	// Delete deletes the file with such a URL.
	Delete(ctx context.Context, backend, url string) error
}

// bucketTimeout limits the requests to a Bucket whose failure stops no command.
const bucketTimeout = 10 * time.Second

// remote is a backend that only Pulumi's CLI can read, for example an S3 bucket. It remembers whether the stack exists,
// because each request needs a process and a connection.
type remote struct {
	url   string
	found bool
	// unusable is set if the backend has an empty state with another passphrase. It protects nothing, so it counts as missing.
	unusable bool
}

var _ backend = (*remote)(nil)

func (r *remote) exists(string) bool { return r.found }

func (r *remote) learn(exists bool) { r.found = exists }

// unlock does nothing. Pulumi checks the locks when a run starts, and reports their holders (see heldLock).
func (*remote) unlock(string) error { return nil }

// ask checks whether the stack exists and whether this machine can read its secrets. This machine only remembers a backend
// that has the stack, so a mistyped one can be corrected.
func (s *Stack) ask(ctx context.Context, r *remote) error {
	state, found, err := s.peek(ctx)
	r.found = found
	if err != nil || !found {
		return err
	}

	if err := s.checkPassphrase(ctx, state); err != nil {
		if len(state.Deployment.Resources) > 0 {
			return err
		}
		r.found = false
		r.unusable = true
		return nil
	}

	o := s.options
	if _, known, _ := s.home.backend(o.Project, o.Stack); known && o.Moved { // the move may not happen
		return nil
	}
	if err := s.followState(ctx, state.Deployment.Secrets.State.Salt); err != nil {
		return err
	}
	o.SecretsProvider = noSecrets
	return s.home.prepare(s.home.stack(o.Project, o.Stack), o)
}

// removeUnusable makes room for a new stack. Pulumi refuses this if the state has got resources in the meantime.
func (s *Stack) removeUnusable(ctx context.Context) error {
	r, isRemote := s.backend.(*remote)
	if !isRemote || !r.unusable {
		return nil
	}
	if _, err := s.pulumi(ctx, s.workDir, nil, "stack", "rm", "--yes", "--preserve-config", "--stack", s.options.Stack); err != nil {
		return fmt.Errorf("replace the empty state of stack %q, which has another passphrase: %w", s.options.Stack, err)
	}
	r.unusable = false
	return nil
}

// isNewBucket reports whether a bucket has no states. If it is new, any command of pulumi would write a file there. After
// an error, pulumi gives the better message.
func (s *Stack) isNewBucket(ctx context.Context) bool {
	if _, isRemote := s.backend.(*remote); !isRemote || s.options.Bucket == nil {
		return false
	}
	if backend, known, _ := s.home.backend(s.options.Project, s.options.Stack); known && backend == s.options.Backend {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	states, err := s.options.Bucket.List(ctx, s.options.Backend, ".pulumi/stacks")
	return err == nil && len(states) == 0
}

// ErrNoBucket means that the bucket of a backend is missing.
var ErrNoBucket = errors.New("the bucket does not exist")

// peek reads the stack's state, and leaves no trace of the backend on this machine.
func (s *Stack) peek(ctx context.Context) (state exportedState, found bool, err error) {
	o := s.options
	if own, isFiles := s.backend.(files); isFiles && !own.exists(o.Stack) || s.isNewBucket(ctx) {
		return state, false, nil
	}
	failed := func(err error) error { return fmt.Errorf("ask %s for stack %q: %w", s.place(o.Backend), o.Stack, err) }
	data, err := s.exportRaw(ctx)
	if missing, ok := errors.AsType[*cliError](err); ok && strings.Contains(missing.said, "no stack named") {
		return state, false, nil
	}
	if err != nil && strings.Contains(err.Error(), "NoSuchBucket") {
		err = fmt.Errorf("%w; `devctl cloud setup -s %s` creates it", ErrNoBucket, o.Stack)
	}
	if err == nil {
		state, err = decodeState(data)
	}
	if err != nil {
		return state, false, failed(o.explain(ctx, err))
	}
	return state, true, nil
}

// checkPassphrase refuses a state whose secrets need a passphrase that this machine does not have.
func (s *Stack) checkPassphrase(ctx context.Context, state exportedState) error {
	secrets, o := state.Deployment.Secrets, s.options
	if secrets.Type != passphraseProvider {
		return nil
	}
	_, err := decrypter(ctx, secrets.State.Salt, o)
	switch {
	case errors.Is(err, os.ErrNotExist) && o.OwnPassphrase:
		return s.wrongPassphrase()
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf(foreignPassphrase+": copy that file to %s (mode 0600), or set %s to its text",
			o.Stack, s.home.passphrase(), secretfile.PassphraseVariable)
	case errors.Is(err, errPassphrase):
		return s.wrongPassphrase()
	case err != nil:
		return fmt.Errorf("check the passphrase of stack %q: %w", o.Stack, err)
	}
	return nil
}

// redacted removes the parameters from a backend's URL, because they may contain credentials.
func redacted(url string) string {
	url, _, _ = strings.Cut(url, "?")
	return url
}

// exportedState is the part of an exported state that devctl reads.
type exportedState struct {
	Deployment struct {
		Manifest struct {
			Time time.Time `json:"time"` // of the last change; an import keeps it
		} `json:"manifest"`
		Secrets struct {
			Type  string `json:"type"`
			State struct {
				Salt string `json:"salt"`
			} `json:"state"`
		} `json:"secrets_providers"`
		Resources []stateResource `json:"resources"`
	} `json:"deployment"`
}

// outdates reports whether something would be lost if other took the place of the state.
func (e exportedState) outdates(other exportedState) bool {
	mine, theirs := e.Deployment, other.Deployment
	return len(mine.Resources) > 0 && (len(theirs.Resources) == 0 || mine.Manifest.Time.After(theirs.Manifest.Time))
}

func decodeState(data []byte) (exportedState, error) {
	var state exportedState
	if err := json.Unmarshal(data, &state); err != nil {
		return state, fmt.Errorf("decode state: %w", err)
	}
	return state, checkStateFormat("the state", state.Deployment.Resources)
}

// lockLine matches a lock in Pulumi's output.
var lockLine = regexp.MustCompile(`(?m)^\s*(\S+): created by (.+)@(\S+) \(pid (\d+)\) at (\S+)$`)

// heldLock returns a lock from an error of Pulumi, preferably one whose process may still run. It returns nil if the
// error is not about locks.
func heldLock(stack, text string) *LockedError {
	var held *LockedError
	host, hostErr := os.Hostname()
	for _, match := range lockLine.FindAllStringSubmatch(text, -1) {
		pid, pidErr := strconv.Atoi(match[4])
		since, sinceErr := time.Parse(time.RFC3339, match[5])
		if pidErr != nil || sinceErr != nil {
			continue // not from Pulumi
		}
		gone := hostErr == nil && match[3] == host && !pulumiRuns(pid)
		if held == nil || held.Gone {
			held = &LockedError{Stack: stack, PID: pid, User: match[2], Host: match[3], Since: since, Lock: redacted(match[1]), Gone: gone}
		}
	}
	return held
}

// MovedError means that the stack's state is in another backend than the given one.
type MovedError struct {
	Stack    string
	Old, New string // readable names
}

func (e *MovedError) Error() string {
	return fmt.Sprintf("the state of stack %q is in %s, but its spec says %s; to move it, restore devctl:state.backend, run "+
		"`devctl stack export FILE`, change it again, and run `devctl stack import FILE`", e.Stack, e.Old, e.New)
}

// checkMoved refuses to create a second state for a stack, and to use an older copy. It accepts a state that somebody else has moved,
// but not another stack with the same name.
func (s *Stack) checkMoved(ctx context.Context) error {
	o := s.options
	backend, known, err := s.home.backend(o.Project, o.Stack)
	if err != nil || o.Moved || !known || backend == o.Backend {
		return err
	}
	old, err := s.peekInto(ctx, backend)
	if err != nil {
		return fmt.Errorf("%w; the spec names another backend now: if the state has moved there, delete %s", err, s.home.projectFile(o.Project, o.Stack))
	}
	if len(old.Deployment.Resources) == 0 {
		return s.forgetEncryption()
	}
	now, _, err := s.peek(ctx)
	if err == nil && (old.outdates(now) || !root(old.Deployment.Resources).Created.Equal(root(now.Deployment.Resources).Created)) {
		return &MovedError{Stack: o.Stack, Old: s.place(backend), New: s.place(s.options.Backend)}
	}
	return err
}

// peekInto reads the stack's state in another backend.
func (s *Stack) peekInto(ctx context.Context, backend string) (state exportedState, err error) {
	o := s.options
	o.Backend, o.SecretsProvider, o.Download = backend, noSecrets, false
	if o.SignIn != nil {
		if o.Env, err = o.SignIn(ctx, o); err != nil {
			return state, err
		}
	}
	other, err := open(o)
	if err != nil {
		return state, err
	}
	state, _, err = other.peek(ctx)
	return state, err
}

// forgetEncryption deletes how an abandoned state was encrypted, unless imported secrets need it. Pulumi would prefer it to what
// the next state says.
func (s *Stack) forgetEncryption() error {
	if kept, err := s.Secrets(); err != nil || len(kept) > 0 {
		return err
	}
	return os.RemoveAll(s.home.config(s.options.Project, s.options.Stack))
}

// place returns a readable name of a backend.
func (s *Stack) place(backend string) string {
	if dir, isFiles := s.home.stateDir(backend); isFiles {
		return dir
	}
	return redacted(backend)
}

// checkSecretsProvider refuses a different secrets provider than the stack was created with. Pulumi would silently keep
// using the old one.
func (s *Stack) checkSecretsProvider() error {
	have, err := s.home.secretsProvider(s.options.Project, s.options.Stack)
	wanted := s.options.secretsProvider()
	if err != nil || have == "" || have == wanted {
		return err
	}
	return fmt.Errorf("the secrets of stack %q are encrypted with %s, but its spec says %s: a stack cannot change this; "+
		"restore devctl:state.secrets", s.options.Stack, have, wanted)
}

// secretsProvider returns what encrypts the secrets of a stack, or "" if this machine does not know it.
func (h home) secretsProvider(project, stack string) (string, error) {
	var file struct {
		Provider string `yaml:"secretsprovider"`
		Salt     string `yaml:"encryptionsalt"`
	}
	if _, err := readYAML(h.config(project, stack), &file); err != nil {
		return "", fmt.Errorf("read the secrets provider of stack %q: %w", stack, err)
	}
	if file.Provider == "" && file.Salt != "" {
		return passphraseProvider, nil
	}
	return file.Provider, nil
}

func (h home) config(project, stack string) string {
	return filepath.Join(h.stack(project, stack), configName(stack))
}

func configName(stack string) string { return "Pulumi." + stack + ".yaml" }
