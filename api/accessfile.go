package api

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"

	"devctl/internal/base/version"
)

// AccessFile is all that a user needs to use a stack. `devctl access grant` writes it.
type AccessFile struct {
	Format int    `json:"format"` // 0 before version 0.2
	Stack  string `json:"stack"`
	Access
	Controllers []string `json:"controllers"`
	Endpoint    string   `json:"endpoint"`
	CACert      string   `json:"caCert"`
	Cert        string   `json:"cert"`
	Key         string   `json:"key"`
	// Nodes are the private addresses of nodes by name, for users with SSH keys. A main node with another one has left Controllers.
	Nodes map[string]string `json:"nodes,omitempty"`
	// Addresses are all addresses of the endpoint, on the user's own servers.
	Addresses []string `json:"addresses,omitempty"`
	// Directory is a URL with the current Controllers, on clouds where new main nodes get new addresses.
	Directory string `json:"directory,omitempty"`
}

// ParseAccess decodes an AccessFile. file is its name in errors.
func ParseAccess(file string, text []byte) (f AccessFile, err error) {
	err = json.Unmarshal(text, &f) // it continues after a field of another type
	if newer := version.CheckFormat(file, f.Format, version.AccessFormat); newer != nil {
		return f, newer
	}
	if err != nil || f.Stack == "" || len(f.Controllers) == 0 {
		return f, fmt.Errorf("%s is not a file from `devctl access grant`, or is damaged", file)
	}
	return f, nil
}

// Client returns a client for the controllers, with the rights of the file's user.
func (f AccessFile) Client() (*Client, error) {
	cert, err := tls.X509KeyPair([]byte(f.Cert), []byte(f.Key))
	if err != nil {
		return nil, fmt.Errorf("load certificate: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(f.CACert)) {
		return nil, errors.New("load authority: no certificate in it")
	}
	return NewClient(f.Controllers, &tls.Config{Certificates: []tls.Certificate{cert}, RootCAs: roots, MinVersion: tls.VersionTLS13}), nil
}
