package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/auto"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/jsonfile"
)

// SetSecret saves a value in the stack's configuration, encrypted by the stack's secrets provider. The key is a key of
// Pulumi's configuration, such as digitalocean:token. The program and the providers read it there. If the stack does
// not exist, it creates an empty one.
func (s *Stack) SetSecret(ctx context.Context, key, value string, now time.Time) error {
	// Use stdin, because all users of this machine can read arguments.
	if err := s.configure(ctx, strings.NewReader(value), "set", "--secret", "--", key); err != nil {
		return fmt.Errorf("set secret %s: %w", key, err)
	}
	return s.noteSecret(key, func(times map[string]time.Time) { times[key] = now.UTC().Truncate(time.Second) })
}

// Secret returns a value saved by SetSecret, or "".
func (s *Stack) Secret(ctx context.Context, key string) (string, error) {
	set, err := s.Secrets()
	if err != nil {
		return "", err
	}
	if _, found := set[key]; !found {
		return "", nil
	}
	values, err := s.imported(ctx)
	return values[key], err
}

// RemoveSecret deletes a value saved by SetSecret, also after the stack was removed.
func (s *Stack) RemoveSecret(ctx context.Context, key string) error {
	if err := s.configure(ctx, nil, "rm", "--", key); err != nil {
		return fmt.Errorf("remove secret %s: %w", key, err)
	}
	return s.noteSecret(key, func(times map[string]time.Time) { delete(times, key) })
}

// imported returns all values saved by SetSecret, by key. They outlive the stack's state.
func (s *Stack) imported(ctx context.Context) (map[string]string, error) {
	values := map[string]string{}
	set, err := s.Secrets()
	if err != nil || len(set) == 0 { // each request starts a process
		return values, err
	}
	if values, err := s.decryptedConfig(ctx); err == nil {
		return values, nil
	}

	var config auto.ConfigMap
	err = s.withoutWriting(ctx, func(s *Stack) error {
		stack, err := s.workspace(ctx, false)
		if err == nil {
			config, err = stack.GetAllConfig(ctx)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the secrets of stack %q: %w", s.options.Stack, plain(err))
	}
	for key, value := range config {
		if value.Secret {
			values[key] = value.Value
		}
	}
	return values, nil
}

// configure runs `pulumi config` on a copy of the file with the imported secrets. Pulumi empties that file before it writes it,
// so a full disk would lose all of them.
func (s *Stack) configure(ctx context.Context, stdin io.Reader, args ...string) error {
	if _, err := s.workspace(ctx, true); err != nil {
		return err
	}
	file := s.home.config(s.options.Project, s.options.Stack)
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	draft := fmt.Sprintf("%s.%d.yaml", file, os.Getpid())
	if err := atomicfile.Write(draft, text, 0o600); err != nil {
		return err
	}
	defer os.Remove(draft)

	command := slices.Concat([]string{"config", "--stack", s.options.Stack, "--config-file", draft}, args)
	if _, err := s.pulumi(ctx, s.workDir, stdin, command...); err != nil {
		return err
	}
	if text, err = os.ReadFile(draft); err != nil {
		return err
	}
	return atomicfile.Write(file, text, 0o600)
}

// Secrets returns the keys saved by SetSecret and when they were set. The time is zero if it is unknown. It only reads
// files.
func (s *Stack) Secrets() (map[string]time.Time, error) {
	var file struct {
		Config map[string]struct {
			Secure string `yaml:"secure"`
		} `yaml:"config"`
	}
	found, err := readYAML(s.home.config(s.options.Project, s.options.Stack), &file)
	if err != nil {
		return nil, fmt.Errorf("list secrets of stack %q: %w", s.options.Stack, err)
	}
	if !found {
		return map[string]time.Time{}, nil
	}
	times, err := s.secretTimes()
	if err != nil {
		return nil, err
	}
	secrets := map[string]time.Time{}
	for key, value := range file.Config {
		if value.Secure != "" {
			secrets[key] = times[key]
		}
	}
	return secrets, nil
}

func (s *Stack) secretTimesFile() string {
	return filepath.Join(s.dir(), "secrets.json")
}

func (s *Stack) secretTimes() (map[string]time.Time, error) {
	times := map[string]time.Time{}
	err := jsonfile.Read(s.secretTimesFile(), &times)
	if errors.Is(err, fs.ErrNotExist) {
		return times, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read when secrets of stack %q were set: %w", s.options.Stack, err)
	}
	return times, nil
}

func (s *Stack) noteSecret(key string, change func(map[string]time.Time)) error {
	times, err := s.secretTimes()
	if err != nil {
		return err
	}
	change(times)
	data, err := json.MarshalIndent(times, "", "  ")
	if err != nil {
		return fmt.Errorf("save when secret %s was set: %w", key, err)
	}
	if err := s.markSecretsFormat(); err != nil {
		return err
	}
	return atomicfile.Write(s.secretTimesFile(), append(data, '\n'), 0o600)
}

// Resource is a resource of a stack's state.
type Resource struct {
	URN, Type, Name   string
	Created, Modified time.Time
	Inputs            map[string]any // with encrypted secrets
	// Foreign is set if its place in the state shows that another program than devctl's has created it.
	Foreign bool
}

// Resources returns the resources in the stack's state, in the same order. It returns ErrNoStack if there is no stack.
func (s *Stack) Resources(ctx context.Context) ([]Resource, error) {
	saved, err := s.savedResources(ctx)
	if err != nil {
		return nil, err
	}

	var all []Resource
	isForeign := foreignIn(saved)
	for _, r := range saved {
		if !structural(r.Type) {
			all = append(all, Resource{
				URN: flat(r.URN), Type: r.Type, Name: urnName(r.URN), Created: r.Created, Modified: r.Modified,
				Inputs: r.Inputs, Foreign: isForeign(r),
			})
		}
	}
	return all, nil
}

// savedResources reads the state without its key. It only starts a process for a remote one.
func (s *Stack) savedResources(ctx context.Context) ([]stateResource, error) {
	if own, isFiles := s.backend.(files); isFiles && s.Exists() {
		saved, err := own.resources(s.options.Stack)
		if err != nil {
			return nil, fmt.Errorf("read state of stack %q: %w", s.options.Stack, err)
		}
		return saved, nil
	}

	data, err := s.Export(ctx)
	if err != nil {
		return nil, err
	}
	state, err := decodeState(data)
	if err != nil {
		return nil, fmt.Errorf("read state of stack %q: %w", s.options.Stack, err)
	}
	return state.Deployment.Resources, nil
}
