package secrets

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// Value returns one of devctl's own secrets, or "". One that this machine has imported comes first, because the next
// update uses it. out is nil unless the stack is up.
func (s Secrets) Value(ctx context.Context, secret stacks.Secret, out *stacks.Outputs) (string, error) {
	state, err := s.State(ctx)
	if err != nil {
		return "", err
	}
	imported, err := state.Secret(ctx, secret.Config)
	if err != nil || out == nil {
		return imported, err
	}
	return cmp.Or(imported, out.Secrets[secret.Key]), nil
}

// FormatImported returns the lines that import the stack's imported secrets again. It leaves out generated passwords,
// which another stack must not share.
func (s Secrets) FormatImported(ctx context.Context, out *stacks.Outputs) (string, error) {
	all, err := s.List(ctx)
	if err != nil {
		return "", err
	}

	var text strings.Builder
	for i, secret := range s.Spec.Secrets() {
		if all[i].From != FromImported {
			continue
		}
		value, err := s.Value(ctx, secret, out)
		if err != nil {
			return "", err
		}
		if value == "" {
			continue
		}

		line, err := s.formatOwn(secret.Key, value)
		if err != nil {
			return "", err
		}
		text.WriteString(line)
	}
	return text.String(), nil
}

// formatOwn chooses the quotes with which a value is read back. Such lines have no escapes.
func (s Secrets) formatOwn(key, value string) (string, error) {
	for _, quote := range []string{`'`, `"`, ""} {
		line := key + "=" + quote + value + quote + "\n"
		if read, err := s.Spec.ParseSecrets(key, []byte(line)); err == nil && read[0].Value == value {
			return line, nil
		}
	}
	return "", fmt.Errorf("a file cannot hold the value of %s: `devctl secrets get %[1]s` prints it", key)
}

// FormatVariables returns a .env file that Compose reads back unchanged. Each variable has one line, so no part of a
// value can pass for another variable.
func FormatVariables(values map[string]string) string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(values)) {
		text.WriteString(name + "=" + variables.Quote(values[name]) + "\n")
	}
	return text.String()
}
