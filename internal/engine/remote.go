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

	"go.yaml.in/yaml/v3"
)

const (
	passphraseProvider = "passphrase"
	// noSecrets is the secrets provider of requests that read no secret. They must not create a passphrase.
	noSecrets = "none"
)

// remote is a backend that only Pulumi's CLI can read, for example an S3 bucket. It remembers whether the stack exists,
// because each request needs a process and a connection.
type remote struct {
	url   string
	found bool
}

var _ backend = (*remote)(nil)

func (r *remote) exists(string) bool { return r.found }

func (r *remote) learn(exists bool) { r.found = exists }

// unlock does nothing. Pulumi checks the locks when a run starts, and reports their holders (see heldLock).
func (*remote) unlock(string) error { return nil }

// ask checks whether the stack exists and whether this machine can read its secrets. This machine only remembers a backend
// that has the stack, so a mistyped one can be corrected.
func (s *Stack) ask(ctx context.Context, r *remote) error {
	o := s.options
	o.SecretsProvider = noSecrets
	dir, err := os.MkdirTemp("", "devctl-ask-")
	if err != nil {
		return fmt.Errorf("ask %s for stack %q: %w", redacted(r.url), o.Stack, err)
	}
	defer os.RemoveAll(dir)
	if err := s.home.prepare(dir, o); err != nil {
		return err
	}
	data, err := s.exportRaw(ctx, dir)
	var missing *cliError
	switch {
	case errors.As(err, &missing) && strings.Contains(missing.said, "no stack named"):
		return nil
	case err != nil:
		return fmt.Errorf("ask %s for stack %q: %w", redacted(r.url), o.Stack, err)
	}
	r.found = true
	if err := s.home.prepare(s.home.stack(o.Project, o.Stack), o); err != nil {
		return err
	}
	state, err := decodeState(data)
	if err != nil {
		return fmt.Errorf("read state of stack %q: %w", o.Stack, err)
	}
	if _, err := os.Stat(s.home.passphrase()); state.Deployment.Secrets.Type == passphraseProvider && err != nil {
		return fmt.Errorf("the secrets of stack %q are encrypted with the passphrase of its creator: copy that file to %s (mode 0600)",
			o.Stack, s.home.passphrase())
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
		Secrets struct {
			Type string `json:"type"`
		} `json:"secrets_providers"`
		Resources []stateResource `json:"resources"`
	} `json:"deployment"`
}

type stateResource struct {
	URN      string         `json:"urn"`
	Type     string         `json:"type"`
	Created  time.Time      `json:"created"`
	Modified time.Time      `json:"modified"`
	Inputs   map[string]any `json:"inputs"`
}

func decodeState(data []byte) (exportedState, error) {
	var state exportedState
	if err := json.Unmarshal(data, &state); err != nil {
		return state, fmt.Errorf("decode state: %w", err)
	}
	return state, nil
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

// checkMoved refuses to create a second state for a stack.
func (s *Stack) checkMoved() error {
	o := s.options
	old, known, err := s.home.backend(o.Project, o.Stack)
	if err != nil || o.Moved || !known || old == o.Backend {
		return err
	}
	dir, isFiles := s.home.stateDir(old)
	if isFiles && !(files{dir: dir, project: o.Project}).exists(o.Stack) {
		return nil
	}
	return &MovedError{Stack: o.Stack, Old: s.place(old), New: s.place(o.Backend)}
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
	data, err := os.ReadFile(h.config(project, stack))
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	var file struct {
		Provider string `yaml:"secretsprovider"`
		Salt     string `yaml:"encryptionsalt"`
	}
	if err == nil {
		err = yaml.Unmarshal(data, &file)
	}
	if err != nil {
		return "", fmt.Errorf("read the secrets provider of stack %q: %w", stack, err)
	}
	if file.Provider == "" && file.Salt != "" {
		return passphraseProvider, nil
	}
	return file.Provider, nil
}

func (h home) config(project, stack string) string {
	return filepath.Join(h.stack(project, stack), "Pulumi."+stack+".yaml")
}
