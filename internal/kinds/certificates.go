package kinds

import (
	"crypto/tls"
	"fmt"
	"net/http"

	"devctl/api"
	"devctl/internal/api/secretref"
	"devctl/internal/kinds/web/ingress"
)

// CheckCertificates refuses the certificates of a service that the proxy would refuse. All services share the proxy.
// secret returns "" for one that does not exist.
func CheckCertificates(s api.Service, secret func(name string) (string, error)) error {
	read := func(placeholder string) (string, error) {
		name, found := secretref.Name(placeholder)
		if !found || !IsServiceSecret(name) {
			return "", nil
		}
		return secret(name)
	}
	refuse := func(format string, args ...any) error {
		return &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf(format, args...)}
	}
	for _, site := range s.Sites {
		if site.Certificate == "" {
			continue
		}
		text, err := read(site.Certificate)
		if err != nil {
			return err
		}
		if err := ingress.CheckCertificate(text, site.Host); err != nil {
			return refuse("the secret in %s of service %q %s", ingress.CertificateKey, s.Name, err)
		}
	}
	if s.Certificate == "" || s.Certificate == api.EndpointCertificate {
		return nil
	}
	text, err := read(s.Certificate)
	if err != nil {
		return err
	}
	if _, err := tls.X509KeyPair([]byte(text), []byte(text)); err != nil {
		return refuse("the certificate of service %q is not a certificate with its key: %s", s.Name, err)
	}
	return nil
}
