package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/api/secretref"
	"devctl/internal/api/servicekey"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

// sealSecrets encrypts the secrets for a backup, and adds the wrapped key. d may be nil.
func (all Sources) sealSecrets(ctx context.Context, c kind.Controller, d *api.Deployment) (*api.SealedSecrets, error) {
	secrets, err := all.secrets(ctx, c)
	if err != nil {
		return nil, err
	}
	if err := addServiceSecrets(ctx, c, d, secrets); err != nil {
		return nil, err
	}

	key, err := c.BackupKey(ctx)
	if err != nil {
		return nil, err
	}
	sealed, err := backup.Seal(key, secrets)
	if err != nil {
		return nil, err
	}

	wrapped, err := read(ctx, c, wrappedKey)
	switch sealed.KeyID {
	case wrapped.KeyID:
		sealed.WrappedKey = wrapped.Data
	case wrapped.Replaces:
		sealed.WrappedKey = wrapped.Data
		sealed.NextKeyID = wrapped.KeyID
	}
	return sealed, err
}

// secrets returns those that data and clients depend on. A new stack replaces the others without harm.
func (all Sources) secrets(ctx context.Context, c kind.Controller) (map[string]string, error) {
	secrets, err := c.ExistingSecrets(ctx, api.SecretServiceKey, api.SecretVariablesKey, api.SecretStats, servicekey.SecretMarks)
	if err != nil {
		return nil, err
	}
	for _, source := range all {
		if source.Secrets == nil {
			continue
		}
		more, err := source.Secrets(ctx, c)
		if err != nil {
			return nil, err
		}
		maps.Copy(secrets, more)
	}
	return secrets, nil
}

// addServiceSecrets adds the values that the services have, and the marks of the generated ones. The marks also cover
// environments, older releases, and the data that removed services have left.
func addServiceSecrets(ctx context.Context, c kind.Controller, d *api.Deployment, secrets map[string]string) error {
	if d == nil {
		return nil
	}
	stored, err := c.List(ctx, api.SecretsPrefix+api.InstancePrefix)
	if err != nil {
		return fmt.Errorf("read the secrets of the services: %w", err)
	}
	ofData, err := c.ExistingSecrets(ctx, servicekey.SecretDataMarks)
	if err != nil {
		return fmt.Errorf("read the marks of the generated secrets: %w", err)
	}

	marks := strings.Fields(secrets[servicekey.SecretMarks])
	for _, some := range servicekey.ParseDataMarks(ofData[servicekey.SecretDataMarks]) {
		marks = slices.AppendSeq(marks, maps.Values(some))
	}
	for _, value := range stored {
		if mark, generated := servicekey.Mark(string(value)); generated {
			marks = append(marks, mark)
		}
	}
	if slices.Sort(marks); len(marks) > 0 {
		secrets[servicekey.SecretMarks] = strings.Join(slices.Compact(marks), " ")
	}

	if hidden := hiddenValues(d.Services, stored); len(hidden) > 0 {
		text, _ := json.Marshal(withinLimit(hidden)) // it is plain data
		secrets[backup.SecretOfServices] = string(text)
	}
	return nil
}

// hiddenValue is a variable or a file of a service.
type hiddenValue struct{ service, name, value string }

// hiddenValues resolves the placeholders of services. The names in stored lack api.InstancePrefix.
func hiddenValues(services []api.Service, stored map[string][]byte) (all []hiddenValue) {
	for _, s := range services {
		for name, text := range secretref.Texts(s) {
			secret, hidden := secretref.Name(text)
			if value, found := stored[strings.TrimPrefix(secret, api.InstancePrefix)]; hidden && found {
				all = append(all, hiddenValue{service: s.Name, name: name, value: string(value)})
			}
		}
	}
	return all
}

// maxServiceSecrets keeps the descriptions of backups small, in bytes.
const maxServiceSecrets = 256 << 10

// withinLimit leaves out the largest values if needed. These are configuration files rather than passwords.
func withinLimit(all []hiddenValue) backup.ServiceSecrets {
	slices.SortFunc(all, func(a, b hiddenValue) int { return cmp.Compare(len(a.value), len(b.value)) })
	out := backup.ServiceSecrets{Values: map[string]map[string]string{}}
	size := 0
	for _, v := range all {
		encoded, _ := json.Marshal([]string{v.service, v.name, v.value}) // it is plain data
		if size += len(encoded); size > maxServiceSecrets {
			out.LeftOut++
			continue
		}

		if out.Values[v.service] == nil {
			out.Values[v.service] = map[string]string{}
		}
		out.Values[v.service][v.name] = v.value
	}
	return out
}

// getSecrets returns them for a backup that devctl stores itself.
func (k keeper) getSecrets(w http.ResponseWriter, r *http.Request, s kind.State) error {
	if err := kind.CheckRecovered(s.Deployment); err != nil {
		return err
	}
	sealed, err := k.sources.sealSecrets(r.Context(), k.Controller, s.Deployment)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	return httpbody.OK(w, sealed)
}
