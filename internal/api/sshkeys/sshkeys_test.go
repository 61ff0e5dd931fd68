package sshkeys

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"encoding/pem"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"devctl/api"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func private(seed byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(slices.Repeat([]byte{seed}, ed25519.SeedSize))
}

func line(key ssh.PublicKey) string { return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key))) }

func key(seed byte) string { return line(must(ssh.NewPublicKey(private(seed).Public()))) }

func TestParse(t *testing.T) {
	t.Parallel()
	signer := must(ssh.NewSignerFromKey(private(1)))
	certificate := &ssh.Certificate{Key: signer.PublicKey(), CertType: ssh.UserCert, ValidPrincipals: []string{"core"}}
	if err := certificate.SignCert(rand.Reader, signer); err != nil {
		t.Fatal(err)
	}
	rsaKey := func(bits int) string {
		return line(must(ssh.NewPublicKey(must(rsa.GenerateKey(rand.Reader, bits)).Public())))
	}
	strong, ten := rsaKey(2048), ""
	for i := range byte(MaxKeys) {
		ten += key(i) + "\n"
	}
	for name, tc := range map[string]struct{ text, want, problem string }{
		"a comment":          {text: key(1) + ` alice "at" home`, want: key(1) + "\n"},
		"a whole file":       {text: "# laptop\r\n" + key(1) + "\r\n\r\n" + strong + "\r\n" + key(1) + " again\r\n", want: key(1) + "\n" + strong + "\n"},
		"as many as allowed": {text: ten, want: ten},
		"one more":           {text: ten + key(MaxKeys), problem: "at most 10 SSH keys"},
		"nothing":            {text: "# none\n", problem: "there is no SSH key"},
		"two mistakes":       {text: "hello\n" + key(1) + "\nno-pty " + key(2), problem: "AAAA… you@example\"\nline 3 has options"},
		"a command":          {text: `command="id" ` + key(1), problem: "line 1 has options"},
		"a carriage return":  {text: key(1) + "\r" + key(2), problem: "line 1 is not one SSH public key"},
		"a broken line":      {text: key(1)[:40] + "\n" + key(1)[40:], problem: "line 2 is not one SSH public key"},
		"a certificate":      {text: line(certificate), problem: "has a key of type ssh-ed25519-cert-v01@openssh.com"},
		"a short key":        {text: rsaKey(1024), problem: "RSA key with 1024 bits"},
		"a private key":      {text: string(pem.EncodeToMemory(must(ssh.MarshalPrivateKey(private(1), "")))), problem: "this is a private key"},
	} {
		got, err := Parse(tc.text)
		if got != tc.want || (err == nil) != (tc.problem == "") || err != nil && !strings.Contains(err.Error(), tc.problem) {
			t.Errorf("%s: got %q, %v; want %q, %q", name, got, err, tc.want, tc.problem)
		}
	}
}

func TestAuthorized(t *testing.T) {
	t.Parallel()
	end := time.Date(2030, 1, 2, 3, 4, 5, 0, time.FixedZone("east", 3600))
	got := Authorized([]api.Access{{Name: "alice", Expires: end, SSHKeys: key(1) + "\n"}, {Name: "bob", Expires: end}})
	if want := `expiry-time="20300102020405Z" ` + key(1) + " alice\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
