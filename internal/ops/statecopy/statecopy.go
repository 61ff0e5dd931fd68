// Package statecopy keeps an encrypted copy of a stack's state on its servers. Another machine can continue with it,
// and notices when its own state is older.
package statecopy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/servers/statestore"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/stackstate"
)

// ImportCommand fetches the copy.
const ImportCommand = "stack import --from-servers"

// State is a stack's state on this machine, see engine.Stack.
type State interface {
	Basis(ctx context.Context, keyOutput string) (engine.Basis, error)
	Outputs(ctx context.Context) (map[string]engine.Output, error)
	Export(ctx context.Context) ([]byte, error)
	IsNewer(ctx context.Context, data []byte) (bool, error)
	Import(ctx context.Context, data []byte, force bool) error
	Secrets() (map[string]time.Time, error)
	ExportSecrets() (engine.SecretFiles, error)
	ImportSecrets(engine.SecretFiles) error
}

// Copies are those of one stack.
type Copies struct {
	Project, Stack string
	Servers        []statestore.Server
	State          State
	Cipher         driver.Cipher // that of the state's secrets
	BackupKeys     backups.Keys
	HistoryFile    string // on this machine
	Who            string // user, machine and command
	Now            func() time.Time
}

// digests describes what this machine has.
func (c Copies) digests(ctx context.Context) (d Digests, err error) {
	basis, err := c.State.Basis(ctx, stackstate.KeyOutput)
	if err != nil {
		return d, err
	}
	if d.StackID = stackstate.CloudIn(basis).Id; d.StackID == "" {
		return d, nil
	}
	outputs, err := c.State.Outputs(ctx)
	if err != nil {
		return d, err
	}
	keys, err := c.BackupKeys.All()
	if err != nil {
		return d, err
	}
	// The engine saves resources in the order in which they finish.
	slices.SortStableFunc(basis.Resources, func(a, b engine.BasisResource) int { return cmp.Compare(a.URN, b.URN) })
	d.State, d.Keys = digest(basis.Resources, outputs), digest(keys)
	if len(basis.Secrets) > 0 {
		d.Secrets = digest(basis.Key, basis.Secrets) // with the key, a weak secret cannot be guessed from it
	}
	return d, nil
}

func digest(values ...any) string {
	text, _ := json.Marshal(values) // they came from JSON
	return api.HashOf(string(text))
}

// survey is what the servers have said.
type survey struct {
	found   []statestore.Found // of those that answered
	away    error              // why the others did not
	running []string           // the servers on which a stack of this name is installed
	newest  *file              // nil if none has an intact copy
	damaged []string           // the servers whose copy is not
	project string             // of a stack with this name, if it is not ours
}

// survey reads the servers. Copies of the stack with the given ID come before those of an earlier or later one.
func (c Copies) survey(ctx context.Context, servers []statestore.Server, stackID string) (s survey, err error) {
	var files []file
	for _, found := range statestore.Read(ctx, servers) {
		if found.Err != nil {
			s.away = errors.Join(s.away, found.Err)
			continue
		}
		s.found = append(s.found, found)
		if found.Stack != c.Stack {
			continue
		}
		s.running = append(s.running, found.Name)
		switch f, err := parseFile(found.Data); {
		case len(found.Data) == 0:
		case errors.Is(err, errDamaged):
			s.damaged = append(s.damaged, found.Name)
		case err != nil:
			return s, err
		case f.Project != c.Project:
			s.project = f.Project
		default:
			files = append(files, f)
		}
	}
	if own := lists.Filter(files, func(f file) bool { return f.Version.StackID == stackID }); len(own) > 0 {
		files = own
	}
	if len(files) > 0 {
		s.newest = new(slices.MaxFunc(files, func(a, b file) int { return a.Version.compare(b.Version) }))
	}
	return s, ctx.Err()
}

// NoStateError means that a stack runs, and this machine does not have its state.
type NoStateError struct {
	Stack   string
	Servers []string
}

func (e *NoStateError) Error() string {
	return fmt.Sprintf("stack %q runs on %s, but this machine has no state of it", e.Stack, strings.Join(e.Servers, ", "))
}

// missing returns the error for a machine without a state, or nil if the stack does not run.
func (c Copies) missing(s survey) error {
	err := &NoStateError{Stack: c.Stack, Servers: s.running}
	switch {
	case len(s.running) == 0:
		return nil
	case s.newest != nil:
		return ops.WithNext(err, "%s", ImportCommand)
	case s.project != "":
		return ops.WithNext(fmt.Errorf("%w: it belongs to the project %s", err, s.project),
			"work in that project; to add a second app, list it in devctl:apps of that spec, and run `devctl deploy --app NAME` here")
	}
	return ops.WithNext(fmt.Errorf("%w, and the servers have no intact copy", err),
		"run %s on the machine with the state, then %s here; if that machine is lost, "+
			"create a stack on a new server with `devctl recover -s NEW --from "+c.Stack+" --key FILE`", "up", ImportCommand)
}

// OlderError means that the servers have changes that this machine's state lacks.
type OlderError struct {
	Stack  string
	Newest Version
}

func (e *OlderError) Error() string {
	return fmt.Sprintf("this machine has an older state of stack %q, nothing was changed: the stack was changed at %s by %s",
		e.Stack, e.Newest.Time.Format(time.RFC3339), e.Newest.By)
}

// compare refuses a missing or older state. behind is set if the state is the newest, but the machine may lack
// imported secrets or keys. So it is after `stack export` and `stack import`, and if machines share a folder.
func (c Copies) compare(s survey, own Digests) (behind bool, err error) {
	if own.StackID == "" {
		return false, c.missing(s)
	}
	known, err := c.history()
	if err != nil || s.newest == nil || known.includes(s.newest.Version) {
		return false, err
	}
	newest := s.newest.Version
	if own.State == newest.State {
		return true, nil
	}
	return false, ops.WithNext(&OlderError{Stack: c.Stack, Newest: newest},
		"update your repository; then %s fetches the newer state", ImportCommand)
}

// Check refuses what Hold would refuse, as far as the servers respond. It changes nothing.
func (c Copies) Check(ctx context.Context) error {
	own, err := c.digests(ctx)
	if err != nil {
		return err
	}
	s, err := c.survey(ctx, c.Servers, own.StackID)
	if err != nil {
		return err
	}
	behind, err := c.compare(s, own)
	if behind && own.Secrets != s.newest.Version.Secrets {
		_, _, err = c.review(ctx, *s.newest, own)
	}
	return err
}

// CheckPresent only refuses a missing state, so it asks no server if this machine has one.
// away has the errors of the servers that did not answer.
func (c Copies) CheckPresent(ctx context.Context) (away, err error) {
	if own, err := c.digests(ctx); err != nil || own.StackID != "" {
		return nil, nil // the command reports an unreadable state
	}
	s, err := c.survey(ctx, c.Servers, "")
	if err != nil {
		return nil, err
	}
	return s.away, c.missing(s)
}
