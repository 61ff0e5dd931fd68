package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/auto"
	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
)

// Output is one output of a stack.
type Output struct {
	Value  any // as encoding/json decodes it
	Secret bool
}

// Outputs returns the outputs of the last update in plain text. It returns ErrNoStack if there is no stack, and nothing
// if no update has set the outputs yet.
func (s *Stack) Outputs(ctx context.Context) (map[string]Output, error) {
	stack, err := s.workspace(ctx, false)
	if err != nil {
		return nil, err
	}
	// The state contains both the value and whether it is secret. `pulumi stack output` would have to run twice.
	limited, cancel := s.limit(ctx)
	defer cancel()
	state, err := s.plainState(limited, stack)
	if err != nil && limited.Err() != nil {
		return nil, fmt.Errorf("read outputs of stack %q: no answer: %w", s.options.Stack, context.Cause(limited))
	}
	if err != nil {
		return nil, fmt.Errorf("read outputs of stack %q: %w", s.options.Stack, s.options.explain(ctx, plain(err)))
	}
	resources, err := decodeResources(state.Deployment)
	if err != nil {
		return nil, fmt.Errorf("read outputs of stack %q: %w", s.options.Stack, err)
	}
	outputs, err := revealAll(outputsIn(resources))
	if err != nil {
		return nil, fmt.Errorf("read outputs of stack %q: %w", s.options.Stack, err)
	}
	return outputs, nil
}

// plainState returns the state with its secrets in plain text. Several parts of a command need it, and it takes time to
// get the key for the secrets. A state in a file is therefore cached until the file changes.
func (s *Stack) plainState(ctx context.Context, stack *auto.Stack) (apitype.UntypedDeployment, error) {
	own, isFiles := s.backend.(files)
	if !isFiles {
		return s.plainRemoteState(ctx, stack)
	}
	path := own.checkpoint(s.options.Stack)
	plainStates.Lock()
	defer plainStates.Unlock()
	info, err := os.Stat(path)
	if err != nil {
		return stack.Export(ctx) // which reports the error
	}
	key := fmt.Sprint(info.ModTime().UnixNano(), " ", info.Size())
	if known := plainStates.of[path]; known.key == key {
		return known.state, nil
	}
	var state apitype.UntypedDeployment
	state.Deployment, err = decrypted(ctx, path, s.options)
	if errors.Is(err, errPassphrase) {
		return state, s.wrongPassphrase()
	}
	if err != nil {
		state, err = stack.Export(ctx) // the key may not be the passphrase; otherwise, this reports the error
	}
	if err == nil {
		plainStates.of[path] = plainState{key, state}
	}
	return state, err
}

// plainRemoteState decrypts the state itself if it can, because pulumi would derive the key again.
func (s *Stack) plainRemoteState(ctx context.Context, stack *auto.Stack) (state apitype.UntypedDeployment, _ error) {
	if s.options.secretsProvider() != passphraseProvider {
		return stack.Export(ctx)
	}
	data, err := s.exportRaw(ctx)
	if err != nil {
		return state, err
	}
	if state.Deployment, err = decryptedState(ctx, data, s.options); err != nil {
		return stack.Export(ctx) // which reports the error
	}
	return state, nil
}

// plainStates caches the states that this process has read, by file.
var plainStates = struct {
	sync.Mutex
	of map[string]plainState
}{of: map[string]plainState{}}

type plainState struct {
	key   string // modification time and size of the file
	state apitype.UntypedDeployment
}

func reveal(v any) (plain any, secret bool, err error) {
	switch v := v.(type) {
	case []any:
		for i := range v {
			p, s, err := reveal(v[i])
			if err != nil {
				return nil, false, err
			}
			v[i], secret = p, secret || s
		}
	case map[string]any:
		if v[resource.SigKey] == resource.SecretSig {
			text, _ := v["plaintext"].(string)
			if err := json.Unmarshal([]byte(text), &plain); err != nil {
				return nil, false, fmt.Errorf("decode secret: %w", err)
			}
			plain, _, err = reveal(plain)
			return plain, true, err
		}
		for key := range v {
			p, s, err := reveal(v[key])
			if err != nil {
				return nil, false, err
			}
			v[key], secret = p, secret || s
		}
	}
	return v, secret, nil
}

// StackInfo is one stack of the backend.
type StackInfo struct {
	Name       string
	LastUpdate time.Time      // zero if there was none
	Resources  int            // including Pulumi's own: the stack, providers and components
	Locks      []*LockedError // of runs that are in progress or were killed
	Unknown    error          // why nothing is known: the backend does not respond, or a lock cannot be read
}

// The states of a stack.
const (
	NotCreated   = "not created"
	Created      = "created"
	Changing     = "changing"
	StateUnknown = "unknown"
)

// State returns the state of the stack. The engine keeps one resource for the stack itself.
func (info StackInfo) State() string {
	switch {
	case info.Unknown != nil:
		return StateUnknown
	case len(info.Locks) > 0:
		return Changing
	case info.Resources <= 1:
		return NotCreated
	}
	return Created
}

// List returns the stacks of the project in one backend, sorted by name. It only needs the options Project, Home,
// BinDir, Backend and Bucket.
func List(ctx context.Context, o Options) ([]StackInfo, error) {
	s, err := open(o)
	if err != nil {
		return nil, err
	}
	if own, isFiles := s.backend.(files); isFiles {
		if _, err := os.Stat(filepath.Join(own.dir, ".pulumi")); os.IsNotExist(err) {
			return nil, nil
		}
		if damage := own.firstDamage(); damage != nil { // pulumi would list no stack at all
			return nil, damage
		}
	}
	dir := s.home.project(o.Project)
	o.SecretsProvider = noSecrets
	if err := s.home.prepare(dir, o); err != nil {
		return nil, err
	}
	w, err := auto.NewLocalWorkspace(ctx, auto.WorkDir(dir), auto.PulumiHome(s.home.pulumi()), auto.Pulumi(s.command))
	if err != nil {
		return nil, fmt.Errorf("list stacks: %w", err)
	}
	limited, cancel := s.limit(ctx)
	defer cancel()
	found, err := w.ListStacks(limited)
	if err != nil && limited.Err() != nil {
		return nil, fmt.Errorf("list stacks: no answer: %w", context.Cause(limited))
	}
	if err != nil {
		return nil, fmt.Errorf("list stacks: %w", o.explain(ctx, plain(err)))
	}
	infos := []StackInfo{}
	for _, f := range found {
		info := StackInfo{Name: f.Name}
		info.Locks, info.Unknown = s.blockingLocks(limited, f.Name)
		if f.ResourceCount != nil {
			info.Resources = *f.ResourceCount
		}
		if f.LastUpdate != "" {
			if info.LastUpdate, err = time.Parse(time.RFC3339, f.LastUpdate); err != nil {
				return nil, fmt.Errorf("list stacks: last update of %q: %w", f.Name, err)
			}
		}
		infos = append(infos, info)
	}
	return infos, nil
}
