package s3store

import (
	"bytes"
	"context"
	"fmt"

	"devctl/internal/backup"
)

// sealedMark starts an encrypted object. The key's ID, a newline and the ciphertext follow.
const sealedMark = "devctl sealed 1 "

const sealLabel = "devctl etcd snapshots"

// seal encrypts an object if the snapshots have a key.
func (b Snapshots) seal(ctx context.Context, plain []byte) ([]byte, error) {
	if b.Key == nil {
		return plain, nil
	}
	key, err := b.Key(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the key that encrypts snapshots: %w", err)
	}
	box, err := backup.NewBox(key, sealLabel)
	if err != nil {
		return nil, err
	}
	return box.Seal([]byte(sealedMark+backup.KeyID(key)+"\n"), nil, plain, nil), nil
}

// unseal decrypts an object if it is encrypted.
func unseal(object []byte, findKey func(id string) (string, error)) ([]byte, error) {
	rest, sealed := bytes.CutPrefix(object, []byte(sealedMark))
	if !sealed {
		return object, nil
	}
	id, data, _ := bytes.Cut(rest, []byte("\n"))
	key, err := findKey(string(id))
	if err != nil {
		return nil, err
	}
	box, err := backup.NewBox(key, sealLabel)
	if err != nil {
		return nil, err
	}
	plain, err := box.Open(nil, nil, data, nil)
	if err != nil {
		return nil, fmt.Errorf("it is damaged: %w", err)
	}
	return plain, nil
}
