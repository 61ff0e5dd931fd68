package engine

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"devctl/internal/base/atomicfile"
)

// DamagedError means that the file with a stack's state is empty or cut off. Pulumi puts a new version in place even if a
// full disk has refused a part of it, and it copies that file over its backup.
type DamagedError struct {
	Stack string
	File  string
	// LastGood is the newest complete version. Its path is empty if there is none.
	LastGood StateVersion
}

// StateVersion is a file with a complete state.
type StateVersion struct {
	Path string
	Time time.Time
}

func (e *DamagedError) Error() string {
	damage := fmt.Sprintf("the state of stack %q in %s is empty or incomplete, as after a full disk", e.Stack, e.File)
	if e.LastGood.Path == "" {
		return fmt.Sprintf("%s; restore an export with `devctl stack import FILE --force -s %s`", damage, e.Stack)
	}
	return fmt.Sprintf("%s; `devctl stack repair %s` restores its version of %s", damage, e.Stack, e.LastGood.Time.Format(time.RFC3339))
}

// lastGood returns the path of a hard link to the last complete state. Pulumi replaces a state's file instead of changing it,
// so the link keeps that version, and needs no free space.
func (b files) lastGood(stack string) string {
	return filepath.Join(b.dir, "last-good", b.project, stack+".json")
}

func isComplete(file string) bool {
	data, err := os.ReadFile(file)
	return err == nil && json.Valid(data)
}

// keep makes the stack's state its last good one, if it is complete. After a failure, an older version stays.
func (b files) keep(stack string) {
	state, err := os.Stat(b.checkpoint(stack))
	if err != nil {
		return
	}
	if kept, err := os.Stat(b.lastGood(stack)); err == nil && os.SameFile(state, kept) {
		return
	}
	if os.MkdirAll(filepath.Dir(b.lastGood(stack)), 0o700) == nil {
		_ = linkComplete(b.checkpoint(stack), b.lastGood(stack))
	}
}

// linkComplete replaces the file to with a complete state.
func linkComplete(from, to string) error {
	next := fmt.Sprintf("%s.%x.tmp", to, time.Now().UnixNano())
	if err := os.Link(from, next); err != nil { // the file system may have no links
		data, err := os.ReadFile(from)
		if err == nil {
			err = atomicfile.Write(next, data, 0o600)
		}
		if err != nil {
			return err
		}
	}
	defer os.Remove(next)

	if !isComplete(next) { // Pulumi may have replaced the source in the meantime
		return fmt.Errorf("%s is incomplete", from)
	}
	return os.Rename(next, to)
}

// damage returns what is wrong with the stack's state, or nil. A missing state is not damaged.
func (b files) damage(stack string) *DamagedError {
	data, err := os.ReadFile(b.checkpoint(stack))
	if err != nil || json.Valid(data) {
		return nil
	}

	damage := &DamagedError{Stack: stack, File: b.checkpoint(stack)}
	history := filepath.Join(b.dir, ".pulumi", "history", b.project, stack)
	versions, _ := filepath.Glob(filepath.Join(globQuoted(history), "*.checkpoint.json")) // the pattern is valid
	for _, file := range append(versions, b.checkpoint(stack)+".bak", b.lastGood(stack)) {
		info, err := os.Stat(file)
		if err == nil && !info.ModTime().Before(damage.LastGood.Time) && isComplete(file) {
			damage.LastGood = StateVersion{Path: file, Time: info.ModTime()}
		}
	}
	return damage
}

// firstDamage is damage for all stacks of the project.
func (b files) firstDamage() *DamagedError {
	entries, _ := os.ReadDir(filepath.Dir(b.checkpoint(""))) // a new project has no folder
	for _, entry := range entries {
		if stack, isState := strings.CutSuffix(entry.Name(), ".json"); isState {
			if damage := b.damage(stack); damage != nil {
				return damage
			}
		}
	}
	return nil
}

// repair implements Stack.Repair.
func (b files) repair(stack string) (*StateVersion, error) {
	damage := b.damage(stack)
	if damage == nil {
		return nil, nil
	}
	if damage.LastGood.Path == "" {
		return nil, damage
	}

	if err := b.unlock(stack); err != nil {
		return nil, err
	}
	if err := linkComplete(damage.LastGood.Path, damage.File); err != nil {
		return nil, fmt.Errorf("restore the state of stack %q: %w", stack, err)
	}
	return &damage.LastGood, nil
}

// forgetLastGood deletes the last good state of a stack that was removed.
func (b files) forgetLastGood(stack string) error {
	if err := os.Remove(b.lastGood(stack)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the last good state of stack %q: %w", stack, err)
	}
	return nil
}

// Repair replaces a damaged state with its last good version, and returns that. It returns nil for a state that is not
// damaged. A bucket never stores a part of a file. Open needs Options.Moved for a damaged state.
func (s *Stack) Repair() (*StateVersion, error) {
	if own, isFiles := s.backend.(files); isFiles {
		return own.repair(s.options.Stack)
	}
	return nil, nil
}

// keepState notes the progress of a run, for Repair.
func (s *Stack) keepState() {
	if own, isFiles := s.backend.(files); isFiles && !s.options.SaveOnce {
		own.keep(s.options.Stack)
	}
}

// protectState ends each change of the state. It repairs what the change has damaged.
func (s *Stack) protectState() error {
	s.keepState()
	_, err := s.Repair()
	return err
}
