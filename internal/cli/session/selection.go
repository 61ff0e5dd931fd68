package session

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"syscall"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/jsonfile"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

// DefaultStack is the stack that commands use if no other is given or selected.
const DefaultStack = "local"

// selections are the selected stacks by absolute path of the project. "" is the built-in project.
type selections map[string]string

// loadSelections reads the file of selections. It returns no selections if the file is missing.
func loadSelections(home string) (selections, error) {
	s := selections{}
	err := jsonfile.Read(selectionsFile(home), &s)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return s, nil // if the data folder is a file, the code that needs the folder reports it
	}
	if err != nil {
		return nil, fmt.Errorf("read which stack is selected: %w; remove %s to select none", err, selectionsFile(home))
	}
	for path, stack := range maps.Clone(s) { // an older devctl did not follow links, and a project may have moved behind one
		if physical, err := filepath.EvalSymlinks(path); err == nil && path != "" && physical != path {
			delete(s, path)
			s[physical] = stack
		}
	}
	return s, nil
}

func selectionsFile(home string) string { return filepath.Join(home, "selected.json") }

// projectKey returns the key for a project in selections.
func projectKey(p *stacks.Project) (string, error) {
	if p.Root == "" {
		return "", nil
	}
	root, err := filepath.Abs(p.Root)
	if err != nil {
		return "", fmt.Errorf("select a stack: %w", err)
	}
	return root, nil
}

// Remember selects a stack for a project. It does not store the default stack.
func (s *Session) Remember(p *stacks.Project, stack string) error {
	home, err := host.DataDir(s.Getenv)
	if err != nil {
		return err
	}
	key, err := projectKey(p)
	if err != nil {
		return err
	}
	selected, err := loadSelections(home)
	if err != nil {
		return err
	}
	selected[key] = stack
	if stack == DefaultStack {
		delete(selected, key)
	}
	data, err := json.MarshalIndent(selected, "", "  ")
	if err != nil {
		return fmt.Errorf("select a stack: %w", err)
	}
	if err := os.MkdirAll(home, 0o700); err != nil {
		return fmt.Errorf("select a stack: %w", err)
	}
	return atomicfile.Write(selectionsFile(home), append(data, '\n'), 0o600)
}
