package postgresservers

import (
	"context"
	"fmt"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
	"devctl/internal/postgres"
)

const certificateKeys = api.SecretsPrefix + postgres.CertificatePrefix

// keepCertificates gives each node that can have copies a certificate for Patroni's API, and replaces it in time.
func keepCertificates(ctx context.Context, l kind.Leader, hosts []api.Identity) error {
	stored, err := l.List(ctx, certificateKeys)
	if err != nil {
		return fmt.Errorf("read the certificates of Patroni: %w", err)
	}
	for _, n := range hosts {
		profile := postgres.CertificateProfile(n.Name, n.Address)
		reason := pki.Pair{Cert: string(stored[n.Name])}.Due(l.Authority.Cert, profile.Addresses, l.Now())
		if reason == "" || n.Address == "" {
			continue
		}
		own, err := l.Authority.Issue(profile, l.Now())
		if err != nil {
			return err
		}
		if err := l.Store.Put(ctx, certificateKeys+n.Name, []byte(own.Cert+own.Key)); err != nil {
			return fmt.Errorf("store the certificate of Patroni on %s: %w", n.Name, err)
		}
		l.Log.Info("Patroni has a new certificate", "node", n.Name, "reason", reason)
	}
	return nil
}
