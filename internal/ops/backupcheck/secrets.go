package backupcheck

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/web/ingress"
	"devctl/internal/ops"
)

func (b Backup) secretsPart() part {
	return b.sealedPart("secrets", "secret", func(context.Context) (api.SealedSecrets, error) {
		return *b.Info.Secrets, nil
	})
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
	return b.sealedPart(name, "certificate", func(ctx context.Context) (sealed api.SealedSecrets, err error) {
		err = file(ctx).pipe(func(packed io.Reader) error {
			text, err := gzip.NewReader(packed)
			if err != nil {
				return err
			}
			return json.NewDecoder(text).Decode(&sealed)
		})
		return sealed, err
	})
}

// sealedPart is encrypted values with names. An export has them as a JSON object.
func (b Backup) sealedPart(name, singular string, read func(context.Context) (api.SealedSecrets, error)) part {
	unseal := func(ctx context.Context) (map[string]string, error) {
		sealed, err := read(ctx)
		if err != nil {
			return nil, err
		}
		key, err := b.Keys(sealed.KeyID)
		if err != nil {
			return nil, fmt.Errorf("find its key: %w", err)
		}
		return backup.Unseal(key, sealed)
	}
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
