package backup

import (
	"crypto/cipher"
	"fmt"

	"devctl/internal/backup/wal"
)

// LogCipher encrypts each entry together with its name, so none can pass for another.
type LogCipher struct {
	KeyID string
	box   cipher.AEAD
}

// NewLogCipher returns the cipher for a stack's key for backups.
func NewLogCipher(key string) (LogCipher, error) {
	box, err := NewBox(key, "devctl postgres archives")
	return LogCipher{KeyID(key), box}, err
}

// Seal encrypts the content of an entry, and overwrites plain.
func (c LogCipher) Seal(e wal.Entry, plain []byte) ([]byte, error) {
	if len(plain)+c.box.Overhead() > wal.MaxSize {
		return nil, fmt.Errorf("%s has more than %d bytes", e.Name(), wal.MaxSize)
	}
	return c.box.Seal(plain[:0], nil, plain, []byte(e.Name())), nil
}

// Open decrypts the content of an entry, and overwrites it. Its error is ErrDamaged.
func (c LogCipher) Open(e wal.Entry, content []byte) ([]byte, error) {
	return c.open(content[:0], e, content)
}

func (c LogCipher) open(into []byte, e wal.Entry, content []byte) ([]byte, error) {
	plain, err := c.box.Open(into, nil, content, []byte(e.Name()))
	if err != nil {
		return nil, fmt.Errorf("%s is %w: %w", e.Name(), ErrDamaged, err)
	}
	return plain, nil
}

// check returns ErrDamaged or nil. It cannot judge an entry with another key, or one that is always empty.
func (c LogCipher) check(e wal.Entry, content []byte) error {
	if e.KeyID != c.KeyID || e.Kind == wal.Deleted {
		return nil
	}
	_, err := c.open(nil, e, content)
	return err
}
