package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/jsonfile"
	"devctl/internal/base/version"
)

// checkStateFormat refuses the resources of a newer devctl. This one would delete those that it does not know.
func checkStateFormat(what string, resources []stateResource) error {
	found, _ := root(resources).Outputs[version.StateOutput].(float64)
	return version.CheckFormat(what, int(found), version.StateFormat)
}

// checkFormat is checkStateFormat for a stack's file. It accepts a missing or damaged one, because an import repairs that.
func (b files) checkFormat(stack string) error {
	resources, err := b.resources(stack)
	if err != nil {
		return nil
	}
	return checkStateFormat(fmt.Sprintf("the state of stack %q", stack), resources)
}

func (s *Stack) secretsFormatFile() string {
	return filepath.Join(s.dir(), "format")
}

// markSecretsFormat stores the format of the imported secrets.
func (s *Stack) markSecretsFormat() error {
	return atomicfile.Write(s.secretsFormatFile(), fmt.Appendln(nil, version.SecretsFormat), 0o600)
}

// checkSecretsFormat refuses secrets that a newer devctl has imported.
func (s *Stack) checkSecretsFormat() error {
	var found int
	file := s.secretsFormatFile()
	err := jsonfile.Read(file, &found)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the format of the imported secrets from %s: %w", file, err)
	}
	return version.CheckFormat("the folder of imported secrets "+filepath.Dir(file), found, version.SecretsFormat)
}
