package engine

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"

	"devctl/internal/base/atomicfile"
)

// Export returns the stack's state from the backend: JSON with encrypted secrets.
func (s *Stack) Export(ctx context.Context) ([]byte, error) {
	if !s.Exists() {
		return nil, fmt.Errorf("stack %q: %w", s.options.Stack, ErrNoStack)
	}
	data, err := s.exportRaw(ctx)
	if err != nil {
		return nil, fmt.Errorf("export stack %q: %w", s.options.Stack, err)
	}
	return data, nil
}

// exportRaw is the API's method without --show-secrets. It does not check whether the stack exists. It runs in a
// temporary project, because this machine may never have used the stack, and must not remember its backend yet.
func (s *Stack) exportRaw(ctx context.Context) ([]byte, error) {
	dir, err := os.MkdirTemp("", "devctl-ask-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	o := s.options
	o.SecretsProvider = noSecrets
	if err := s.home.prepare(dir, o); err != nil {
		return nil, err
	}
	return s.pulumi(ctx, dir, nil, "stack", "export", "--stack", s.options.Stack)
}

// pulumi runs a CLI command that the Automation API does not support as needed. The error contains the command's error
// message.
func (s *Stack) pulumi(ctx context.Context, dir string, stdin io.Reader, args ...string) ([]byte, error) {
	ctx, cancel := s.limit(ctx)
	defer cancel()
	stdout, stderr, _, err := s.command.Run(ctx, dir, stdin, nil, nil, []string{"PULUMI_HOME=" + s.home.pulumi()}, args...)
	switch {
	case err == nil:
		return []byte(stdout), nil
	case ctx.Err() != nil:
		return nil, fmt.Errorf("no answer: %w", context.Cause(ctx))
	}
	if held := heldLock(s.options.Stack, stderr); held != nil {
		return nil, held
	}
	return nil, plain(fmt.Errorf("%w\nstderr: %s", err, stderr))
}

// backendTimeout limits all requests to a backend in a network, except runs.
const backendTimeout = time.Minute

// limit sets a timeout for a request to the backend. A local folder needs none.
func (s *Stack) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, isRemote := s.backend.(*remote); !isRemote {
		return ctx, func() {}
	}
	return context.WithTimeoutCause(ctx, backendTimeout, fmt.Errorf("none within %v", backendTimeout))
}

// ForeignStateError means that a state belongs to another stack.
type ForeignStateError struct {
	Stack, Project string // of the state
}

func (e *ForeignStateError) Error() string {
	return fmt.Sprintf("it is the state of stack %q of project %q", e.Stack, e.Project)
}

// CheckState returns the number of resources in an exported state. It returns a *ForeignStateError if the state belongs
// to another stack.
func (s *Stack) CheckState(data []byte) (resources int, err error) {
	var untyped struct {
		Version    int             `json:"version"`
		Deployment json.RawMessage `json:"deployment"`
	}
	const none = "it is not a state from `devctl stack export`"
	if err := json.Unmarshal(data, &untyped); err != nil {
		return 0, fmt.Errorf("%s: %w", none, err)
	}
	if untyped.Version == 0 || len(untyped.Deployment) == 0 {
		return 0, errors.New(none)
	}
	state, err := decodeState(data)
	if err != nil {
		return 0, err
	}
	for _, r := range state.Deployment.Resources {
		urn := resource.URN(r.URN)
		if !urn.IsValid() {
			return 0, fmt.Errorf("it has a resource without a valid URN: %q", r.URN)
		}
		if stack, project := urn.Stack().String(), string(urn.Project()); stack != s.options.Stack || project != s.options.Project {
			return 0, &ForeignStateError{Stack: stack, Project: project}
		}
	}
	return len(state.Deployment.Resources), nil
}

// IsNewer reports whether the stack has resources, and has changed since a state was exported.
func (s *Stack) IsNewer(ctx context.Context, data []byte) (bool, error) {
	exported, err := decodeState(data)
	if err != nil {
		return false, err
	}
	now, _, err := s.peek(ctx)
	return now.outdates(exported), err
}

// Import replaces the state of the stack with an exported one. If the stack does not exist, it creates it. With force
// it also accepts the state of another stack.
func (s *Stack) Import(ctx context.Context, data []byte, force bool) (err error) {
	_, err = s.CheckState(data)
	if _, foreign := errors.AsType[*ForeignStateError](err); err != nil && !(force && foreign) {
		return fmt.Errorf("import stack %q: %w", s.options.Stack, err)
	}
	state, _ := decodeState(data) // CheckState has decoded it
	if err := s.checkPassphrase(ctx, state); err != nil {
		return err
	}
	if err := s.backend.unlock(s.options.Stack); err != nil {
		return err
	}
	location := s.home.projectFile(s.options.Project, s.options.Stack)
	if before, unknown := os.ReadFile(location); unknown == nil {
		defer func() {
			if err != nil { // the state has not moved
				err = errors.Join(err, atomicfile.Write(location, before, 0o600))
			}
		}()
	}
	if own, isFiles := s.backend.(files); isFiles && own.damage(s.options.Stack) != nil { // pulumi would read it first
		if err := os.Remove(own.checkpoint(s.options.Stack)); err != nil {
			return fmt.Errorf("remove the damaged state of stack %q: %w", s.options.Stack, err)
		}
		defer func() {
			if err != nil { // an empty stack must not hide the damage
				err = errors.Join(err, atomicfile.Write(own.checkpoint(s.options.Stack), nil, 0o600))
			}
		}()
	}
	importing := *s
	importing.imports = true
	if _, err := importing.workspace(ctx, true); err != nil {
		return err
	}
	args := []string{"stack", "import", "--stack", s.options.Stack}
	if force {
		args = append(args, "--force")
	}
	s.keepState()
	if _, err := s.pulumi(ctx, s.workDir, bytes.NewReader(data), args...); err != nil {
		return errors.Join(fmt.Errorf("import stack %q: %w", s.options.Stack, err), s.protectState())
	}
	return s.protectState()
}

// SecretFiles are the values of SetSecret as a machine stores them, encrypted. A missing file is empty.
type SecretFiles struct {
	Config []byte `json:"config"`
	Times  []byte `json:"times"`
	Format []byte `json:"format"`
}

// paths returns the fields by the paths of their files.
func (f *SecretFiles) paths(s *Stack) map[string]*[]byte {
	return map[string]*[]byte{
		s.home.config(s.options.Project, s.options.Stack): &f.Config,
		s.secretTimesFile():   &f.Times,
		s.secretsFormatFile(): &f.Format,
	}
}

// ExportSecrets returns what Export lacks.
func (s *Stack) ExportSecrets() (files SecretFiles, err error) {
	for path, content := range files.paths(s) {
		*content, err = os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return SecretFiles{}, fmt.Errorf("export the secrets of stack %q: %w", s.options.Stack, err)
		}
	}
	return files, nil
}

// ImportSecrets replaces all values of SetSecret with exported ones.
func (s *Stack) ImportSecrets(files SecretFiles) error {
	err := os.MkdirAll(s.dir(), 0o700)
	for path, content := range files.paths(s) {
		if len(*content) == 0 {
			err = errors.Join(err, os.RemoveAll(path))
		} else {
			err = errors.Join(err, atomicfile.Write(path, *content, 0o600))
		}
	}
	if err != nil {
		return fmt.Errorf("import the secrets of stack %q: %w", s.options.Stack, err)
	}
	return nil
}

// Unlock removes all locks of the stack, no matter who holds them. Use it if the processes are dead and devctl cannot
// know this.
func (s *Stack) Unlock(ctx context.Context) error {
	if _, err := s.workspace(ctx, false); err != nil {
		return err
	}
	if _, err := s.pulumi(ctx, s.dir(), nil, "cancel", "--yes", "--stack", s.options.Stack); err != nil {
		return fmt.Errorf("unlock stack %q: %w", s.options.Stack, err)
	}
	return nil
}
