package ingress

import (
	"crypto/x509"
	"net/url"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

const (
	directoryKey = "devctl:acme.directory"
	emailKey     = "devctl:acme.email"
	rootsKey     = "devctl:acme.ca"
	compressKey  = "devctl:https.compress"

	stackAuthority = "the stack's CA"

	noDirectory = "none"
	letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"
)

var settings = []kind.Setting{
	{Key: "devctl:acme", Want: "a mapping with the keys directory, email and ca", Doc: "Where the hostnames of services get their certificates."},
	{Key: directoryKey, Default: "", Pattern: `^(` + noDirectory + `|https://[A-Za-z0-9.-]+(:[0-9]{1,5})?(/[A-Za-z0-9._~/-]*)?)$`,
		Example: noDirectory, Want: "an https URL, or none for the stack's own CA",
		Doc: "Directory of an ACME server, whose terms you accept, or none for the stack's own CA. Default: Let's Encrypt on servers and clouds, none for local stacks."},
	{Key: emailKey, Default: "", Pattern: `^[^@\s,?]+@[A-Za-z0-9.-]+$`, Example: "ops@example.com", Want: "an email address",
		Doc: "Contact address in the account at the ACME server. Default: none."},
	{Key: rootsKey, Default: "", Pattern: `-----BEGIN CERTIFICATE-----`, Example: "-----BEGIN CERTIFICATE-----…", Want: "a certificate as PEM",
		Doc: "CA of the ACME server's own HTTPS certificate, as PEM. Default: the public CAs."},
	{Key: "devctl:https", Want: "a mapping with the key compress", Doc: "What the proxy does for the hostnames of all services."},
	{Key: compressKey, Default: true, Want: "true or false",
		Doc: "Whether the proxy compresses text with gzip, except streams and the pages that another origin requests. Default: true."},
}

// Compresses reports whether the proxies compress the answers of the hosts.
func Compresses(d api.Deployment) bool {
	return d.Settings[compressKey] == nil || kind.Value[bool](d, compressKey)
}

// issuer is where a stack gets the certificates of its hosts.
type issuer struct {
	directory    string // "" for the stack's own CA
	email, roots string
}

func issuerOf(d api.Deployment) issuer {
	i := issuer{kind.Value[string](d, directoryKey), kind.Value[string](d, emailKey), kind.Value[string](d, rootsKey)}
	switch {
	case i.directory == noDirectory:
		i.directory = ""
	case i.directory == "" && d.Facts().Remote:
		i.directory = letsEncrypt
	}
	return i
}

// pool returns the CAs of the server, or nil for the public ones. It is empty if the setting has none.
func (i issuer) pool() (pool *x509.CertPool, valid bool) {
	if i.roots == "" {
		return nil, true
	}
	pool = x509.NewCertPool()
	return pool, pool.AppendCertsFromPEM([]byte(i.roots))
}

// problem returns why the controllers could never use the issuer, or "".
func (i issuer) problem(platform api.Platform) string {
	if _, valid := i.pool(); !valid {
		return rootsKey + " contains no valid certificate"
	}
	if u, err := url.Parse(i.directory); err != nil || platform.Facts().LimitsEgress && u.Port() != "" && u.Port() != "443" {
		return directoryKey + " must have port 443, because the firewall blocks the controllers' connections to other ports"
	}
	return ""
}

// isStaging reports whether a directory is for trials, so that browsers do not trust its certificates. ACME has no
// field for this, and a company's own CA is not among the public ones either. The second name is Google's.
func isStaging(directory string) bool {
	return strings.Contains(directory, "staging") || strings.Contains(directory, ".test-api.")
}

// nameOf returns an issuer as users know it.
func nameOf(directory string) string {
	if directory == letsEncrypt {
		return "Let's Encrypt"
	}
	if u, err := url.Parse(directory); err == nil && u.Host != "" {
		return u.Host
	}
	return stackAuthority
}
