package statecopy

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
)

// format is that of the files. Raise it if an older devctl would misread them.
const format = 1

// Digests identify what a copy contains. They stay the same if it is only encrypted or saved again.
type Digests struct {
	StackID string `json:"stackId"` // empty without a state
	State   string `json:"state"`
	Secrets string `json:"secrets"` // imported ones
	Keys    string `json:"keys"`    // of the backups
}

// Version identifies a copy.
type Version struct {
	Digests
	Serial int       `json:"serial"` // counts the changes of one stack
	Time   time.Time `json:"time"`
	By     string    `json:"by"` // user, machine and command
}

func (v Version) is(other Version) bool {
	return v.Serial == other.Serial && v.Digests == other.Digests
}

// compare sorts versions, oldest first. Clocks only decide where the serial numbers cannot.
func (v Version) compare(other Version) int {
	if v.StackID == other.StackID && v.Serial != other.Serial {
		return cmp.Compare(v.Serial, other.Serial)
	}
	return v.Time.Compare(other.Time)
}

// header is the part of a file that can be read without the passphrase.
type header struct {
	Format  int     `json:"format"`
	Project string  `json:"project"`
	Stack   string  `json:"stack"`
	Version Version `json:"version"`
}

// contents is all that another machine needs.
type contents struct {
	Header     header             `json:"header"` // again, so that a changed header is noticed
	State      []byte             `json:"state"`  // as exported
	Secrets    engine.SecretFiles `json:"secrets"`
	BackupKeys []string           `json:"backupKeys"`
	History    history            `json:"history"`
}

// file is a copy as a server has it.
type file struct {
	header
	Key    []byte `json:"key"`    // of Sealed, encrypted like the secrets of the state
	Sealed []byte `json:"sealed"` // contents, with gzip and AES-GCM
	SHA256 string `json:"sha256"` // of the two
}

func (f file) checksum() string { return api.HashOf(string(f.Key) + string(f.Sealed)) }

var errDamaged = errors.New("its copy of the state is damaged")

func parseFile(data []byte) (f file, err error) {
	err = json.Unmarshal(data, &f) // it continues after a field of another type
	if newer := version.CheckFormat("the servers' copy of the state", f.Format, format); newer != nil {
		return file{}, newer
	}
	if err != nil || f.SHA256 != f.checksum() {
		return file{}, errDamaged
	}
	return f, nil
}

const keySize = 32

func newBox(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// seal returns the text of a file.
func (c contents) seal(ctx context.Context, with driver.Cipher) ([]byte, error) {
	var plain bytes.Buffer
	packer := gzip.NewWriter(&plain)
	if err := errors.Join(json.NewEncoder(packer).Encode(c), packer.Close()); err != nil {
		return nil, err
	}
	key := make([]byte, keySize)
	rand.Read(key)
	box, err := newBox(key)
	if err != nil {
		return nil, err
	}
	f := file{header: c.Header, Sealed: box.Seal(nil, nil, plain.Bytes(), nil)}
	if f.Key, err = with.Encrypt(ctx, []byte(hex.EncodeToString(key))); err != nil {
		return nil, fmt.Errorf("encrypt the state: %w", err)
	}
	f.SHA256 = f.checksum()
	return json.Marshal(f)
}

// LockedError means that this machine cannot decrypt a copy.
type LockedError struct{ Err error }

func (e *LockedError) Error() string {
	return "decrypt the servers' copy of the state: " + e.Err.Error()
}
func (e *LockedError) Unwrap() error { return e.Err }

func (f file) open(ctx context.Context, with driver.Cipher) (c contents, err error) {
	key, err := with.Decrypt(ctx, f.Key)
	if err != nil {
		return c, &LockedError{err}
	}
	if c, err = f.openWith(string(key)); err != nil {
		return c, fmt.Errorf("read the servers' copy of the state: %w", err)
	}
	return c, nil
}

func (f file) openWith(hexKey string) (c contents, err error) {
	key, err := hex.DecodeString(hexKey)
	if err != nil {
		return c, err
	}
	box, err := newBox(key)
	if err != nil {
		return c, err
	}
	packed, err := box.Open(nil, nil, f.Sealed, nil)
	if err != nil {
		return c, err
	}
	plain, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return c, err
	}
	if err := json.NewDecoder(plain).Decode(&c); err != nil {
		return c, err
	}
	if !c.Header.Version.is(f.Version) {
		return c, errors.New("its version was changed")
	}
	return c, nil
}
