package pki

import (
	"cmp"
	"crypto/sha256"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Bundle is the certificates (PEM) of the authorities that a stack trusts. The first one signs. There is a second one during a
// rotation.
type Bundle string

// Phase is how far a rotation is. Machines of one phase work together with those of the next one.
type Phase int

// The phases, in their order. Single follows Switched.
const (
	Single   Phase = iota // there is one authority
	Added                 // the old authority signs, and the new one is trusted too
	Switched              // the new authority signs, and the old one is still trusted
)

// Phase returns how far a rotation is.
func (b Bundle) Phase() Phase {
	signer, other := b.split()
	switch {
	case other == "":
		return Single
	case signer.generation() < other.generation():
		return Added
	}
	return Switched
}

// Rotated reports whether a rotation has ever begun.
func (b Bundle) Rotated() bool { return b.Phase() != Single || b.generation() > 1 }

// Fingerprint returns a short hash. Each phase has another one.
func (b Bundle) Fingerprint() string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(b))) }

// Signer returns the authority that signs.
func (b Bundle) Signer() Bundle {
	signer, _ := b.split()
	return signer
}

// Origin returns the fingerprint of the stack's first authority. Later ones have it in their subject.
func (b Bundle) Origin() string {
	origin, _, _ := strings.Cut(b.serial(), "-")
	return cmp.Or(origin, b.Signer().Fingerprint())
}

// generation returns the number of the authority that signs. A stack's first one is 1.
func (b Bundle) generation() int {
	_, text, _ := strings.Cut(b.serial(), "-")
	number, _ := strconv.Atoi(text)
	return max(number, 1)
}

// serial returns ORIGIN-GENERATION from the subject of the authority that signs. A stack's first one has none.
func (b Bundle) serial() string {
	cert, err := Pair{Cert: string(b)}.certificate()
	if err != nil {
		return ""
	}
	return cert.Subject.SerialNumber
}

func (b Bundle) split() (signer, other Bundle) {
	first, rest := pem.Decode([]byte(b))
	if first == nil {
		return b, ""
	}
	return b[:len(b)-len(rest)], Bundle(rest)
}

// Authorities are a bundle with its keys.
type Authorities struct {
	Pair           // the bundle, and the key that signs
	NextKey string // of the new authority, until it signs; a secret
}

// Advance returns the authorities of the next phase.
func (a Authorities) Advance(now time.Time) (Authorities, error) {
	b := Bundle(a.Cert)
	signer, other := b.split()
	switch b.Phase() {
	case Added:
		return Authorities{Cert: string(other + signer), Key: a.NextKey}, nil
	case Switched:
		return Authorities{Cert: string(signer), Key: a.Key}, nil
	}
	old, err := a.certificate()
	if err != nil {
		return Authorities{}, fmt.Errorf("read authority: %w", err)
	}
	next, err := newAuthority(pkix.Name{
		CommonName: old.Subject.CommonName, Organization: old.Subject.Organization, SerialNumber: fmt.Sprint(b.Origin(), "-", b.generation()+1),
	}, now)
	if err != nil {
		return Authorities{}, err
	}
	return Authorities{Cert: a.Cert + next.Cert, Key: a.Key, NextKey: next.Key}, nil
}
