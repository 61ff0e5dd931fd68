package session

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"devctl/internal/base/secretfile"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/statecopy"
	"devctl/internal/ops/variablekeys"
	"devctl/stacks"
)

// Variables is what one command knows about the secret variables of services.
type Variables struct {
	Offline bool   // no cloud may be asked for their key
	LostKey string // the key in the backup of a lost stack

	rotated string    // the passphrase that this command has given the stack
	opened  *sync.Map // functions that return the values, by the text of their file
}

// VariableKeys returns the ways to the key of a stack's secret variables.
func (s *Session) VariableKeys(spec *stacks.Spec) (variablekeys.Keys, error) {
	o, err := s.EngineOptions(engine.Options{Stack: spec.Stack, PassphraseCreated: s.TellPassphrase})
	if err != nil {
		return variablekeys.Keys{}, err
	}

	keys := variablekeys.Keys{Owner: o.Project + "/" + spec.Stack, Ciphers: []driver.Cipher{engine.Passphrase{Options: o}}}
	if o.Passphrase == "" || s.Variables.rotated != "" { // a wrong variable must not go unnoticed
		for _, former := range (engine.Passphrase{Options: o}).Former() {
			keys.Ciphers = append(keys.Ciphers, former)
		}
	}
	cloud := clouds.Cipher(spec.State.Secrets)
	if cloud != nil && !s.Variables.Offline {
		keys.Ciphers = append([]driver.Cipher{cloud}, keys.Ciphers...)
	}

	keys.Stack = func(ctx context.Context) (string, error) {
		if s.Variables.LostKey != "" || s.Variables.Offline {
			return s.Variables.LostKey, nil
		}
		out, err := ReadOutputs(ctx, s, spec.Stack)
		if out == nil {
			return "", err
		}
		return out.ServiceKey, nil
	}
	return keys, nil
}

// Unlock lets the spec's Compose files use its secret variables. They are decrypted once, when they are first needed.
func (s *Session) Unlock(spec *stacks.Spec) {
	if spec == nil || s.Variables.opened == nil {
		return
	}
	s.findOwnSecrets(spec)
	spec.SecretVariables = func() (map[string]string, error) {
		file, err := secretfile.Read(spec.SecretsFile())
		if err != nil || len(file.Entries) == 0 {
			return nil, err
		}
		open := sync.OnceValues(func() (map[string]string, error) { return s.openVariables(spec, file) })
		first, _ := s.Variables.opened.LoadOrStore(s.Variables.LostKey+file.String(), open)
		return first.(func() (map[string]string, error))()
	}
}

// CanDecrypt reports whether this machine has the key of the stack's secret variables, or needs none.
func (s *Session) CanDecrypt(ctx context.Context, spec *stacks.Spec) bool {
	file, err := secretfile.Read(spec.SecretsFile())
	if err != nil || len(file.Entries) == 0 {
		return err == nil
	}
	keys, err := s.VariableKeys(spec)
	if err == nil {
		_, err = keys.Open(ctx, file)
	}
	return err == nil
}

// hashTimeout is how long the controllers have to send the key of one variable.
const hashTimeout = 30 * time.Second

func (s *Session) openVariables(spec *stacks.Spec, file secretfile.File) (map[string]string, error) {
	if s.Global.Access != "" {
		return s.openThroughControllers(file)
	}

	keys, err := s.VariableKeys(spec)
	if err != nil {
		return nil, err
	}
	values, err := keys.Open(s.Hard, file)
	if err != nil && !s.ofColleague(spec, err) {
		if _, foreign := errors.AsType[variablekeys.ForeignError](err); foreign && s.copiedSpec(spec.Stack) != nil {
			err = fmt.Errorf("%w; if the stack has a new passphrase, `%s` asks for it", err, s.Command(statecopy.ImportCommand))
		}
		return values, err
	}

	s.warnOfUnset(spec, values)
	return values, nil
}

// openThroughControllers decrypts variables for a user with an access file, who does not have their key.
func (s *Session) openThroughControllers(file secretfile.File) (map[string]string, error) {
	c, err := s.Dial(s.Access.Outputs())
	if err != nil {
		return nil, err
	}
	defer c.Close()

	var unanswered error
	values, err := file.Open(func(text string) (sum string, _ error) {
		ctx, cancel := context.WithTimeout(s.Hard, hashTimeout)
		defer cancel()
		sum, unanswered = c.Hash(ctx, text)
		return sum, unanswered
	})
	if err != nil && unanswered == nil {
		err = fmt.Errorf("%w: %s must set it again with `devctl secrets set`", err, s.whoSetsVariables())
	}
	return values, err
}

// SetAppVariables encrypts values in the file of an app, and writes it. Only the controllers have the key.
func (s *Session) SetAppVariables(ctx context.Context, file secretfile.File, values map[string]string) error {
	return s.WithControllers(ctx, func(c Cluster, _ *stacks.Outputs) error {
		for name, value := range values {
			if err := file.Set(func(text string) (string, error) { return c.Hash(ctx, text) }, name, value, s.Now()); err != nil {
				return err
			}
		}
		return file.Write()
	})
}

// AdoptVariables gives a stack that does not exist yet the key of its secret variables.
func (s *Session) AdoptVariables(ctx context.Context, spec *stacks.Spec) error {
	file, err := secretfile.Read(spec.SecretsFile())
	if err != nil || len(file.Entries) == 0 {
		return err
	}
	keys, err := s.VariableKeys(spec)
	if err != nil {
		return err
	}
	spec.ServiceKey = keys.ForNewStack(ctx, file)
	return nil
}

// ShareVariablesKey gives the controllers the key of the stack's secret variables, if their file has its own. After a
// recovery without the passphrase, the file first gets a key that this machine can read.
func (s *Session) ShareVariablesKey(ctx context.Context, spec *stacks.Spec) error {
	file, err := secretfile.Read(spec.SecretsFile())
	if err != nil || !file.OwnKey {
		return err
	}
	if spec.IsPersonal() && !s.CanDecrypt(ctx, spec) { // the file is a colleague's
		return nil
	}
	keys, err := s.VariableKeys(spec)
	if err != nil {
		return err
	}

	if s.Variables.LostKey != "" {
		if err := keys.Rotate(ctx, file); err != nil {
			return fmt.Errorf("give %s a new key: %w", file.Path, err)
		}
		s.Say("%s has a new key: commit this file.", file.Path)
		if file, err = secretfile.Read(file.Path); err != nil {
			return err
		}
	}

	c, _, err := s.Reach(ctx, spec.Stack)
	if err == nil {
		defer c.Close()
		err = keys.Share(ctx, file, c)
	}
	if err != nil {
		return fmt.Errorf("operators and backups lack the key of %s: %w", file.Path, err)
	}
	return nil
}

// howToSetVariable returns compose.Vault.HowToSet. With an access file, only an app sets its own secrets.
func (s *Session) howToSetVariable() func(name string) string {
	if s.Global.Access == "" {
		return nil
	}
	return func(name string) string {
		if s.InApp() {
			return "run `" + s.Command("secrets set "+name) + "`"
		}
		return fmt.Sprintf("let an admin run `devctl -s %s secrets set %s` and commit the result", s.Global.Stack, name)
	}
}

func (s *Session) whoSetsVariables() string {
	if s.InApp() {
		return "you"
	}
	return "an admin"
}
