package pki

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"devctl/internal/base/atomicfile"
)

// Load reads dir/name.crt and dir/name.key, and checks that they belong together. The error wraps fs.ErrNotExist if one
// of the files is missing.
func Load(dir, name string) (Pair, error) {
	cert, err := os.ReadFile(filepath.Join(dir, name+".crt"))
	if err != nil {
		return Pair{}, fmt.Errorf("load certificate %q: %w", name, err)
	}
	key, err := os.ReadFile(filepath.Join(dir, name+".key"))
	if err != nil {
		return Pair{}, fmt.Errorf("load certificate %q: %w", name, err)
	}
	if _, err := tls.X509KeyPair(cert, key); err != nil {
		return Pair{}, fmt.Errorf("load certificate %q: %w", name, err)
	}
	return Pair{Cert: string(cert), Key: string(key)}, nil
}

// Store writes dir/name.key, which only its owner can read, and then dir/name.crt. It creates a missing folder. Each
// file is replaced atomically. If Store stops between the two, Load rejects the pair.
func (p Pair) Store(dir, name string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("store certificate %q: %w", name, err)
	}
	if err := atomicfile.Write(filepath.Join(dir, name+".key"), []byte(p.Key), 0o600); err != nil {
		return fmt.Errorf("store certificate %q: %w", name, err)
	}
	if err := atomicfile.Write(filepath.Join(dir, name+".crt"), []byte(p.Cert), 0o644); err != nil {
		return fmt.Errorf("store certificate %q: %w", name, err)
	}
	return nil
}

// Due is Pair.Due for the certificate dir/name.
func Due(dir, name, ca string, addresses []string, now time.Time) string {
	pair, err := Load(dir, name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err.Error()
	}
	return pair.Due(ca, addresses, now)
}

// Due returns why the certificate must be replaced, or "" if it need not be. A usable certificate was issued by the authority ca
// (PEM) for all of the addresses, and the last third of its lifetime has not started.
func (p Pair) Due(ca string, addresses []string, now time.Time) string {
	if p.Cert == "" {
		return "there is none yet"
	}
	if err := errors.Join(p.IssuedBy(ca), p.Covers(addresses)); err != nil {
		return err.Error()
	}
	renew, err := p.RenewAt()
	if err != nil {
		return err.Error()
	}
	if !now.Before(renew) {
		return "it is due for renewal"
	}
	cert, _ := p.certificate()
	issuer, _ := Pair{Cert: ca}.certificate()                      // IssuedBy has read both
	if now.Before(cert.NotBefore) && now.After(issuer.NotBefore) { // before the authority existed, this clock is the wrong one
		return "it is not valid yet, because a clock was wrong"
	}
	return ""
}
