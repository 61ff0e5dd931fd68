// Package sshkeys checks the SSH keys of users, and writes them in the format of authorized_keys. It is pure.
package sshkeys

import (
	"crypto/rsa"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"devctl/api"
)

const (
	// MaxKeys is the number of keys that one user can have.
	MaxKeys    = 10
	minRSABits = 2048
)

// types are the kinds of keys that the nodes' sshd accepts. Certificates are not among them.
var types = []string{ssh.KeyAlgoED25519, ssh.KeyAlgoSKED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521, ssh.KeyAlgoSKECDSA256, ssh.KeyAlgoRSA}

// Parse returns the public keys in a text, one per line and without comments. Its errors never quote the text, which may be a secret.
func Parse(text string) (string, error) {
	if strings.Contains(text, "PRIVATE KEY-----") {
		return "", errors.New("this is a private key: use the file that ends with .pub")
	}
	var keys []string
	var problems []error
	number := 0
	for line := range strings.Lines(text) {
		number++
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		switch key, err := parseLine(line); {
		case err != nil:
			problems = append(problems, fmt.Errorf("line %d %w", number, err))
		case !slices.Contains(keys, key):
			keys = append(keys, key)
		}
		if len(keys)+len(problems) > MaxKeys {
			return "", errors.Join(append(problems, fmt.Errorf("a user can have at most %d SSH keys", MaxKeys))...)
		}
	}
	switch {
	case len(problems) > 0:
		return "", errors.Join(problems...)
	case len(keys) == 0:
		return "", errors.New("there is no SSH key in it")
	}
	return strings.Join(keys, ""), nil
}

func parseLine(line string) (string, error) {
	key, _, options, _, err := ssh.ParseAuthorizedKey([]byte(line))
	switch {
	case err != nil || strings.Contains(line, "\r"):
		return "", errors.New(`is not one SSH public key, such as "ssh-ed25519 AAAA… you@example"`)
	case len(options) > 0:
		return "", errors.New("has options before the key: remove them")
	case !slices.Contains(types, key.Type()):
		return "", fmt.Errorf("has a key of type %s: use Ed25519, ECDSA or RSA", key.Type())
	}
	if plain, ok := key.(ssh.CryptoPublicKey); ok {
		if public, ok := plain.CryptoPublicKey().(*rsa.PublicKey); ok && public.N.BitLen() < minRSABits {
			return "", fmt.Errorf("has an RSA key with %d bits: use at least %d", public.N.BitLen(), minRSABits)
		}
	}
	return string(ssh.MarshalAuthorizedKey(key)), nil
}

// Authorized returns the authorized_keys file for these users, whose keys come from Parse. Each key has the end of its access, so
// sshd refuses it in time even if the node hears nothing from the controllers.
func Authorized(users []api.Access) string {
	var lines []string
	for _, user := range users {
		for key := range strings.Lines(user.SSHKeys) {
			lines = append(lines, fmt.Sprintf("expiry-time=\"%sZ\" %s %s\n", user.Expires.UTC().Format("20060102150405"), strings.TrimSpace(key), user.Name))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// Fingerprints returns those of the keys in an authorized_keys file, as sshd logs them.
func Fingerprints(text string) (all []string) {
	for rest := []byte(text); ; {
		key, _, _, next, err := ssh.ParseAuthorizedKey(rest)
		if err != nil {
			return all
		}
		all, rest = append(all, ssh.FingerprintSHA256(key)), next
	}
}

// Version identifies an authorized_keys file in a node's record. It is empty without keys.
func Version(text string) string {
	if text == "" {
		return ""
	}
	return api.HashOf(text)[:12]
}
