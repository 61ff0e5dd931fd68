package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
)

// SecretValues returns all secret texts in the stack's state and in its configuration, unencrypted. Use them to remove
// secrets from output.
func (s *Stack) SecretValues(ctx context.Context) ([]string, error) {
	imported, err := s.imported(ctx)
	if err != nil || !s.Exists() {
		return slices.Collect(maps.Values(imported)), err
	}
	stack, err := s.workspace(ctx, false)
	if err != nil {
		return nil, err
	}
	state, err := s.plainState(ctx, stack)
	if err != nil {
		return nil, fmt.Errorf("read the secrets of stack %q: %w", s.options.Stack, plain(err))
	}
	var deployment any
	if err := json.Unmarshal(state.Deployment, &deployment); err != nil {
		return nil, fmt.Errorf("read the secrets of stack %q: %w", s.options.Stack, err)
	}
	return secretTexts(deployment, false, slices.Collect(maps.Values(imported)))
}

// secretTexts adds all texts in v that are marked as secret or are inside a secret value.
func secretTexts(v any, secret bool, to []string) ([]string, error) {
	var err error
	switch v := v.(type) {
	case string:
		if secret && v != "" {
			to = append(to, v)
		}
	case []any:
		for _, item := range v {
			if to, err = secretTexts(item, secret, to); err != nil {
				return nil, err
			}
		}
	case map[string]any:
		if v[resource.SigKey] == resource.SecretSig {
			plain, _, err := reveal(v)
			if err != nil {
				return nil, err
			}
			return secretTexts(plain, true, to)
		}
		for _, item := range v {
			if to, err = secretTexts(item, secret, to); err != nil {
				return nil, err
			}
		}
	}
	return to, nil
}

// LastOutputs returns the outputs of the last update that contain no secrets. It reads a file and starts no process. If
// the state is not in a file, it returns none.
func (s *Stack) LastOutputs() (map[string]any, error) {
	own, isFiles := s.backend.(files)
	if !isFiles {
		return nil, nil
	}
	resources, err := own.resources(s.options.Stack)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the last outputs of stack %q: %w", s.options.Stack, err)
	}
	outputs := map[string]any{}
	for name, value := range outputsIn(resources) {
		if !sealed(value) {
			outputs[name] = value
		}
	}
	return outputs, nil
}

// sealed reports whether a value of the state contains a secret.
func sealed(v any) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, sealed)
	case map[string]any:
		return v[resource.SigKey] != nil || slices.ContainsFunc(slices.Collect(maps.Values(v)), sealed)
	}
	return false
}
