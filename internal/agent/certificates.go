package agent

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/pki"
)

// certificate is one of a node's certificates.
type certificate struct {
	dir, name string      // of its files
	profile   pki.Profile // only if the node issues it
}

// ofMain returns the certificates of a main node. dir is api.NodePKIDir.
func ofMain(id api.Identity, dir string) []certificate {
	local := []string{id.Address, "127.0.0.1", "localhost"}
	return []certificate{
		{filepath.Join(dir, api.EtcdPKIFolder), "etcd", pki.Profile{CommonName: "etcd", Organization: "devctl:etcd", Addresses: local}},
		{dir, "controller", pki.Profile{CommonName: "root", Organization: "devctl:controller", Addresses: append(slices.Clone(local), api.ControllerName)}},
		{dir, "node", pki.Profile{CommonName: id.Name, Organization: "devctl:" + string(id.Role), Addresses: []string{id.Address}}},
	}
}

// IssueCertificates issues a main node's certificates with the authority's key, which only main nodes have. It replaces
// those that are missing, unusable, from another authority, or due for renewal. A lifetime of zero means the usual one.
func IssueCertificates(id api.Identity, authorityDir, dir string, lifetime time.Duration, now time.Time, log *slog.Logger) error {
	ca, err := pki.Load(authorityDir, "ca")
	if err != nil {
		return err
	}
	for _, c := range ofMain(id, dir) {
		reason := pki.Due(c.dir, c.name, ca.Cert, c.profile.Addresses, now)
		if reason == "" {
			continue
		}
		c.profile.Server = true
		c.profile.Client = true
		c.profile.Validity = lifetime
		pair, err := ca.Issue(c.profile, now)
		if err != nil {
			return err
		}
		if err := pair.Store(c.dir, c.name); err != nil {
			return err
		}
		log.Info("issued a certificate", "name", c.name, "reason", reason)
	}
	return nil
}

// renewal keeps the certificates of a node valid. Nothing restarts when they change: every new connection reads the files.
type renewal struct {
	certificates []certificate
	renew        func(context.Context) error           // replaces those that are due
	ca           string                                // the authorities that the node trusts
	report       func(expires time.Time, trust string) // as in a node's record
	log          *slog.Logger
}

// renewalOf returns the renewal for this node. Main nodes issue their certificates, others request one from a controller.
func renewalOf(c Config, ca string, report func(time.Time, string)) renewal {
	if c.Identity.Role == api.RoleMain {
		return renewal{ofMain(c.Identity, api.NodePKIDir), func(context.Context) error {
			return IssueCertificates(c.Identity, api.PKIDir, api.NodePKIDir, c.Lifetime, time.Now(), c.Log)
		}, ca, report, c.Log}
	}
	return renewal{[]certificate{{dir: api.NodePKIDir, name: "node"}}, func(ctx context.Context) error {
		reason := pki.Due(api.NodePKIDir, "node", ca, nil, time.Now())
		if reason == "" {
			return nil
		}
		c.Log.Info("requesting a certificate", "reason", reason)
		return join(ctx, c, ca)
	}, ca, report, c.Log}
}

// first returns when the first certificate is due for renewal, and when the first one expires. It fails if one of them does
// not exist.
func (r renewal) first() (due, expires time.Time, err error) {
	for i, c := range r.certificates {
		pair, err := pki.Load(c.dir, c.name)
		if err != nil {
			return due, expires, err
		}
		renew, err := pair.RenewAt()
		if err != nil {
			return due, expires, err
		}
		end, err := pair.Expires()
		if err != nil {
			return due, expires, err
		}
		if i == 0 || renew.Before(due) {
			due = renew
		}
		if i == 0 || end.Before(expires) {
			expires = end
		}
	}
	return due, expires, nil
}

// trust returns the fingerprint of the node's authorities, or "" if a certificate is not from the one that signs.
func (r renewal) trust() string {
	for _, c := range r.certificates {
		if pair, err := pki.Load(c.dir, c.name); err != nil || pair.IssuedBy(r.ca) != nil {
			return ""
		}
	}
	return pki.Bundle(r.ca).Fingerprint()
}

// These limit the time between two attempts to renew.
const (
	soon  = 3 * time.Second
	later = time.Hour
)

// once renews what is due, and retries until that has worked or ctx ends. The closer the end of a certificate is, the more
// often it retries. It returns the time until the next check.
func (r renewal) once(ctx context.Context) (wait time.Duration, err error) {
	retry := backoff.Backoff{Min: 200 * time.Millisecond}
	for {
		err := r.renew(ctx)
		due, expires, unusable := r.first()
		trust := r.trust()
		if unusable == nil {
			r.report(expires, trust)
		}
		if err = cmp.Or(err, unusable); err == nil {
			if trust == "" { // the controller is in another phase of a rotation; its certificate works for now
				return soon, nil
			}
			// If this node's clock is wrong, a new certificate may be due at once. The clock may also be set later, and timers
			// stop while a machine is suspended.
			return min(max(time.Until(due), expires.Sub(due)/10, time.Second), later), nil
		}
		r.log.Warn("cannot renew the node's certificates, retrying", "error", err)
		retry.Max = min(max(time.Until(expires)/10, soon), later)
		if err := retry.Wait(ctx); err != nil {
			return 0, fmt.Errorf("renew the node's certificates: %w", err)
		}
	}
}

// run renews certificates until ctx ends.
func (r renewal) run(ctx context.Context) error {
	for {
		wait, err := r.once(ctx)
		if err != nil {
			return err
		}
		if err := backoff.Sleep(ctx, wait); err != nil {
			return err
		}
	}
}
