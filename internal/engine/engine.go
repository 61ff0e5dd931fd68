// Package engine runs the Pulumi program of a stack. Only this package uses Pulumi's Automation API, CLI and backends.
// It converts the engine's events into typed ones, shortens its errors, and logs every run.
//
// A failed run does not damage the stack. Locks of dead processes are removed before the next run. After a cancel,
// current steps finish. Nothing writes the state before a run has Pulumi's lock, because another machine may have
// changed it.
package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/pulumi/pulumi/sdk/v3"
	"github.com/pulumi/pulumi/sdk/v3/go/auto"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
)

// Options select the stack and how to run it.
type Options struct {
	Project     string // name of the Pulumi project
	Description string
	Stack       string
	Home        string // devctl's data folder with states, the passphrase and logs
	BinDir      string // contains pulumi

	// Backend is the URL of the states: file:///folder or s3://bucket?region=… "" is the state folder in Home. If the
	// stack's state is in another backend, Open returns a *MovedError, and for a damaged one a *DamagedError. Set Moved to
	// replace the state anyway.
	Backend string
	Moved   bool
	// Bucket reaches the files of a backend in a bucket. It may be nil.
	Bucket Bucket
	// SecretsProvider encrypts the secrets of a new stack: a URL such as awskms://alias/devctl, or "" for the
	// passphrase in Home.
	SecretsProvider string
	// Passphrase takes the place of the one in Home. It is never written to a file.
	Passphrase string
	// FormerPassphrase may have encrypted what this machine has of the stack. It is never written to a file either.
	FormerPassphrase string
	// OwnPassphrase means that a new stack does not get the passphrase of the other stacks in Home.
	OwnPassphrase bool
	// Env has variables for pulumi and its plugins, as NAME=value. They replace those of this process.
	Env []string
	// SignIn returns Env for the backend that a stack had before. If it is nil, Env serves both.
	SignIn func(context.Context, Options) ([]string, error)
	// Explain adds what to do to an error from reading the state in a backend. It may be nil.
	Explain func(ctx context.Context, backend string, err error) error

	// Program is the program for Preview and Up. Other methods do not need it.
	Program pulumi.RunFunc
	// Migration adapts an older state to the program. Up saves the result, and Preview uses a copy. It may be nil.
	Migration Migration
	// Providers are the program's providers in this process: package name → port on 127.0.0.1.
	Providers map[string]int
	// Download allows pulumi to download the plugins of other providers into Home, once. Without it, only the providers
	// above can be used.
	Download bool
	// Parallel is the maximum number of resources in progress. 0 means the engine's default.
	Parallel int
	// Only limits Up to resources whose URN matches one of these patterns, with spaces between them. ** matches
	// anything. "" means all.
	Only string
	// Refresh makes Preview, Up and Destroy first update the state from the real resources.
	Refresh bool
	// SaveOnce saves the state only when a run ends, which is much faster. A killed run loses its progress, so this is only for
	// temporary states.
	SaveOnce bool
	// Kill stops a run at once when it is closed. To stop a run cleanly, cancel its context.
	Kill <-chan struct{}
	// PassphraseCreated is called with the path of a passphrase when it is generated.
	PassphraseCreated func(path string)
}

// Stack is one stack of a project. Its methods are safe for concurrent use, also from several processes. Two runs
// cannot change the same stack at once (LockedError).
type Stack struct {
	options Options
	home    home
	backend backend
	command *command
	workDir string // of Pulumi's workspace
	imports bool   // its state comes from a file, and so has a passphrase already
}

func (o Options) secretsProvider() string { return cmp.Or(o.SecretsProvider, passphraseProvider) }

func (o Options) explain(ctx context.Context, err error) error {
	if o.Explain == nil {
		return err
	}
	return o.Explain(ctx, o.Backend, err)
}

var validName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,99}$`)

// checkNames refuses names that are not valid file names.
func (o Options) checkNames() error {
	for what, name := range map[string]string{"project": o.Project, "stack": o.Stack} {
		if !validName.MatchString(name) {
			return fmt.Errorf("open stack: invalid %s name %q: use letters, digits, '-', '_' and '.'", what, name)
		}
	}
	return nil
}

// Version returns the version of Pulumi's SDK. The CLI has at least this version.
func Version() string { return sdk.Version.String() }

// Open checks the options and finds pulumi. With an unchanged file backend it normally starts no process and writes nothing.
// With other backends it checks whether the stack exists, so a connection error comes from Open and not from Exists.
func Open(ctx context.Context, o Options) (*Stack, error) {
	if err := o.checkNames(); err != nil {
		return nil, err
	}
	s, err := open(o)
	if err != nil {
		return nil, err
	}
	if err := s.checkSecretsFormat(); err != nil {
		return nil, err
	}
	if own, isFiles := s.backend.(files); isFiles { // ask checks other states
		if damage := own.damage(o.Stack); damage != nil && !o.Moved {
			return nil, damage
		}
		if err := own.checkFormat(o.Stack); err != nil {
			return nil, err
		}
		if o.Backend != "" { // colleagues share the folder
			if err := s.followState(ctx, own.salt(o.Stack)); err != nil {
				return nil, err
			}
		}
	}
	if err := s.checkMoved(ctx); err != nil {
		return nil, err
	}
	if r, isRemote := s.backend.(*remote); isRemote {
		if err := s.ask(ctx, r); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// open is like Open, but for operations that do not need a single stack.
func open(o Options) (*Stack, error) {
	h, err := newHome(o.Home)
	if err != nil {
		return nil, err
	}
	path, err := findPulumi(o.BinDir)
	if err != nil {
		return nil, fmt.Errorf("find pulumi: %w; %s", err, Reinstall(o.BinDir))
	}
	s := &Stack{options: o, home: h, workDir: h.stack(o.Project, o.Stack)}
	env := func() []string { return h.environment(o) } // a new stack gets its passphrase later
	s.command = &command{path: path, env: env, kill: o.Kill, exists: func(stack string) bool { return s.backend.exists(stack) }}
	s.command.stopped = s.releaseLockOf
	if dir, isFiles := h.stateDir(o.Backend); isFiles {
		s.backend = files{dir: dir, project: o.Project}
	} else {
		s.backend = &remote{url: o.Backend}
	}
	return s, nil
}

// Reinstall returns how to replace missing programs in dir. Only a checkout has a Makefile.
func Reinstall(dir string) string {
	if _, err := os.Stat(filepath.Join(dir, "..", "Makefile")); err == nil {
		return "run `make build`"
	}
	return "install devctl again, or set DEVCTL_BIN_DIR to the folder with its programs"
}

// workspace prepares the stack's folder. If create is set, it also creates a missing stack.
func (s *Stack) workspace(ctx context.Context, create bool) (*auto.Stack, error) {
	if !create && !s.Exists() {
		return nil, fmt.Errorf("stack %q: %w", s.options.Stack, ErrNoStack)
	}
	if !s.Exists() && !s.imports {
		if err := s.home.createOwnPassphrase(s.options); err != nil {
			return nil, err
		}
	}

	w, err := s.localWorkspace(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.checkSecretsProvider(); err != nil {
		return nil, err
	}
	if err := s.removeUnusable(ctx); err != nil {
		return nil, err
	}
	if err := s.createSalt(ctx); err != nil {
		return nil, fmt.Errorf("create the key of stack %q: %w", s.options.Stack, err)
	}

	// Only pulumi can get a key from another secrets provider.
	if own, isFiles := s.backend.(files); isFiles && !s.Exists() && s.options.secretsProvider() == passphraseProvider {
		if err := own.create(s.options.Stack, w.WorkDir()); err != nil {
			return nil, err
		}
	}
	enter := auto.NewStack
	if s.Exists() {
		enter = auto.SelectStack
	}
	stack, err := enter(ctx, s.options.Stack, w)
	if err != nil {
		return nil, fmt.Errorf("open stack %q: %w", s.options.Stack, plain(err))
	}
	s.backend.learn(true)
	return &stack, nil
}

// localWorkspace returns the Automation API with devctl's folders and command.
func (s *Stack) localWorkspace(ctx context.Context) (auto.Workspace, error) {
	dir := s.workDir
	if err := s.home.prepare(dir, s.options); err != nil {
		return nil, err
	}
	program := s.options.Program
	if program == nil {
		program = func(*pulumi.Context) error { return errors.New("this devctl command has no program to run") }
	}
	w, err := auto.NewLocalWorkspace(ctx, auto.WorkDir(dir), auto.PulumiHome(s.home.pulumi()), auto.Pulumi(s.command),
		auto.SecretsProvider(s.options.secretsProvider()), auto.Program(program))
	if err != nil {
		return nil, fmt.Errorf("open folder %s: %w", dir, err)
	}
	return w, nil
}

// dir returns the folder in which this machine keeps the stack's imported secrets and the location of its state.
func (s *Stack) dir() string { return s.home.stack(s.options.Project, s.options.Stack) }

// Exists reports whether the stack has a state, even an empty one.
func (s *Stack) Exists() bool { return s.backend.exists(s.options.Stack) }

// Remove deletes the state of a stack without resources. Values from SetSecret and the logs of its runs are kept.
func (s *Stack) Remove(ctx context.Context) error {
	if _, err := s.workspace(ctx, false); err != nil {
		return err
	}
	if err := s.backend.unlock(s.options.Stack); err != nil {
		return err
	}
	if _, err := s.pulumi(ctx, s.dir(), nil, "stack", "rm", "--yes", "--preserve-config", "--stack", s.options.Stack); err != nil {
		return fmt.Errorf("remove stack %q: %w", s.options.Stack, err)
	}
	s.backend.learn(false)
	_ = s.pruneCopies(ctx, 0) // they describe resources that are gone; a failure only leaves files
	if own, isFiles := s.backend.(files); isFiles {
		if err := own.forgetLastGood(s.options.Stack); err != nil {
			return err
		}
	}
	if kept, err := s.Secrets(); err != nil || len(kept) > 0 {
		return err
	}
	return s.Forget()
}

// Forget deletes what this machine stores about a stack that has no state: the imported secrets and the location of the
// state. The logs of its runs are kept.
func (s *Stack) Forget() error {
	if err := os.RemoveAll(s.dir()); err != nil {
		return fmt.Errorf("forget stack %q: %w", s.options.Stack, err)
	}
	return nil
}
