package ingress

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// CheckCertificate refuses a user's certificate that is not for a host, or that the proxies could not load. The error
// completes a sentence about the secret, and has no part of the key. Dates do not count, so that an expired
// certificate blocks no deployment.
func CheckCertificate(text, host string) error {
	chain, err := readChain(text)
	if err != nil {
		return err
	}
	if _, err := tls.X509KeyPair([]byte(text), []byte(text)); err != nil {
		return fmt.Errorf("must have the key of its first certificate: %w", err)
	}
	if slices.ContainsFunc(chain, unsupported) {
		return errors.New("must have keys of RSA with 2048 bits or more, or of ECDSA, and no signatures with SHA-1 or MD5")
	}
	switch leaf := chain[0]; {
	case len(leaf.DNSNames) == 0:
		return fmt.Errorf("must have %s among the alternative names (SAN) of its certificate", host)
	case leaf.VerifyHostname(host) != nil:
		return fmt.Errorf("has a certificate for %.200q, and not for %s", strings.Join(leaf.DNSNames, ", "), host)
	}
	return nil
}

// readChain returns the certificates in a text that also has one key.
func readChain(text string) (chain []*x509.Certificate, _ error) {
	var blocks, keys int
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		blocks++
		switch {
		case strings.HasPrefix(block.Type, "ENCRYPTED"), len(block.Headers) > 0:
			return nil, errors.New("has a key with a passphrase: `openssl pkey -in FILE` prints it without one")
		case strings.HasSuffix(block.Type, "PRIVATE KEY"):
			keys++
		case block.Type == "CERTIFICATE":
			one, err := x509.ParseCertificate(block.Bytes)
			if err != nil {
				return nil, fmt.Errorf("has a damaged certificate: %w", err)
			}
			chain = append(chain, one)
		}
	}
	switch {
	case blocks != strings.Count(text, "-----BEGIN"): // Go skips such a block, but OpenSSL fails
		return nil, errors.New("has a damaged PEM block: each must be complete, with BEGIN and END on their own lines")
	case len(chain) == 0 || keys != 1:
		return nil, errors.New("must contain a certificate and one key as PEM, as from `cat fullchain.pem privkey.pem`")
	}
	return chain, nil
}

// lacksIntermediate reports whether a checked text lacks the certificate that has signed its first one. Public CAs
// never sign with the roots that clients have.
func lacksIntermediate(text string) bool {
	chain, err := readChain(text)
	if err != nil || IsOriginCertificate(chain[0]) {
		return false
	}
	leaf := chain[0]
	return !slices.ContainsFunc(chain, func(c *x509.Certificate) bool {
		return c.CheckSignature(leaf.SignatureAlgorithm, leaf.RawTBSCertificate, leaf.Signature) == nil
	})
}

// IsOriginCertificate reports whether a certificate is only meant for the connections from Cloudflare.
func IsOriginCertificate(c *x509.Certificate) bool {
	return strings.Contains(strings.ToLower(c.Issuer.String()), "cloudflare origin")
}

// unsupported reports whether OpenSSL or browsers refuse a certificate for its algorithms.
func unsupported(c *x509.Certificate) bool {
	broken := []x509.SignatureAlgorithm{x509.MD5WithRSA, x509.SHA1WithRSA, x509.ECDSAWithSHA1}
	isRoot := bytes.Equal(c.RawIssuer, c.RawSubject)
	if !isRoot && slices.Contains(broken, c.SignatureAlgorithm) {
		return true
	}
	switch public := c.PublicKey.(type) {
	case *rsa.PublicKey:
		return public.N.BitLen() < 2048
	case *ecdsa.PublicKey:
		return public.Params().BitSize < 256
	}
	return true
}

// TidyCertificate returns the PEM blocks of a checked text in their usual form. OpenSSL refuses some of what copying
// leaves behind, such as empty lines.
func TidyCertificate(text string) string {
	var out []byte
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		out = append(out, pem.EncodeToMemory(block)...)
	}
	return string(out)
}
