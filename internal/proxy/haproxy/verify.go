package haproxy

import (
	"strings"

	"devctl/api"
)

const authoritiesFile = "authorities.crt"

// verify returns the options that only accept the instance's certificate from the stack's CA.
func (i Instance) verify(p Proxy) string {
	return "verify required ca-file " + p.file(authoritiesFile) + " verifyhost " + i.Certified
}

// TLS returns the end of a server's line that encrypts its traffic, or "" if the instance has no certificate.
func (i Instance) TLS() string {
	if i.Certified == "" {
		return ""
	}
	return " ssl " + i.verify(ServicesProxy)
}

// authorities returns the file with the stack's CA, if a configuration needs it.
func (p Proxy) authorities(config string) []api.File {
	if !strings.Contains(config, authoritiesFile) {
		return nil
	}
	return []api.File{{Path: p.file(authoritiesFile), Mode: 0o444, Content: api.Authorities}}
}
