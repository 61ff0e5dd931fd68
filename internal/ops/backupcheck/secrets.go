package backupcheck

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"

	"devctl/api"
	"devctl/internal/api/servicekey"
	"devctl/internal/backup"
	"devctl/internal/kinds/web/ingress"
	"devctl/internal/ops"
)

// secretParts returns devctl's own secrets, those that the services had, and the project's variables.
func (b Backup) secretParts() (out []part) {
	if b.Info.Secrets != nil {
		values, err := b.unseal(*b.Info.Secrets)
		ofServices := values[backup.SecretOfServices]
		delete(values, backup.SecretOfServices)
		delete(values, servicekey.SecretMarks)

		out = append(out, valuesPart("secrets", "secret", func(context.Context) (map[string]string, error) { return values, err }))
		if ofServices != "" {
			out = append(out, servicesPart(ofServices))
		}
	}

	if b.Variables != nil {
		out = append(out, part{name: "secret variables", path: "variables.env", export: b.exportVariables})
	}
	return out
}

func (b Backup) exportVariables(_ context.Context, to target) error {
	text, err := b.Variables()
	if err != nil {
		return fmt.Errorf("read them from the project: %w", err)
	}
	return to.writeFile(func(w io.Writer) error {
		_, err := w.Write(text)
		return err
	})
}

// servicesPart is the JSON of backup.ServiceSecrets.
func servicesPart(text string) part {
	var secrets backup.ServiceSecrets
	err := json.Unmarshal([]byte(text), &secrets)
	name := "secrets of services"
	if secrets.LeftOut > 0 {
		name += fmt.Sprintf(", except the %d largest", secrets.LeftOut)
	}

	return part{
		name: name, path: "service-secrets.json",
		check: func(context.Context) (string, error) {
			return ops.Count(len(secrets.Values), "service", "services"), err
		},
		export: func(_ context.Context, to target) error {
			if err != nil {
				return err
			}
			return to.writeFile(func(w io.Writer) error { return json.NewEncoder(w).Encode(secrets.Values) })
		},
	}
}

// archivePart opens the file of another kind of service. It only knows what the certificates contain.
func (b Backup) archivePart(name string) part {
	file := func(ctx context.Context) source { return b.file(ctx, b.Info.Archive(name)) }
	if name != ingress.Archive {
		return part{
			name: name, path: name + ".gz",
			check:  func(ctx context.Context) (string, error) { return "its checksum matches", file(ctx)(io.Discard) },
			export: func(ctx context.Context, to target) error { return to.writeFile(file(ctx)) },
		}
	}
	return valuesPart(name, "certificate", func(ctx context.Context) (map[string]string, error) {
		var sealed api.SealedSecrets
		err := file(ctx).pipe(func(packed io.Reader) error {
			text, err := gzip.NewReader(packed)
			if err != nil {
				return err
			}
			return json.NewDecoder(text).Decode(&sealed)
		})
		if err != nil {
			return nil, err
		}
		return b.unseal(sealed)
	})
}

func (b Backup) unseal(sealed api.SealedSecrets) (map[string]string, error) {
	key, err := b.Keys(sealed.KeyID)
	if err != nil {
		return nil, fmt.Errorf("find its key: %w", err)
	}
	return backup.Unseal(key, sealed)
}

// valuesPart is encrypted values with names. An export has them as a JSON object.
func valuesPart(name, singular string, unseal func(context.Context) (map[string]string, error)) part {
	return part{
		name: name, path: name + ".json",
		check: func(ctx context.Context) (string, error) {
			values, err := unseal(ctx)
			return ops.Count(len(values), singular, name), err
		},
		export: func(ctx context.Context, to target) error {
			values, err := unseal(ctx)
			if err != nil {
				return err
			}
			return to.writeFile(func(w io.Writer) error { return json.NewEncoder(w).Encode(values) })
		},
	}
}
