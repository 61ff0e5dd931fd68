package pki

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Limited returns another certificate for the authority's key. A client that trusts it only accepts servers with these
// hosts, names below them, or these addresses.
func (ca Pair) Limited(hosts []string, addresses []netip.Addr, now time.Time) (string, error) {
	if len(hosts) == 0 || len(addresses) == 0 { // an empty list permits everything
		return "", errors.New("limit authority: it needs a host and an address")
	}
	full, key, err := ca.parse()
	if err != nil {
		return "", fmt.Errorf("read authority: %w", err)
	}
	template := x509.Certificate{
		RawSubject: full.RawSubject, SubjectKeyId: full.SubjectKeyId,
		ExtKeyUsage:         []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		PermittedDNSDomains: hosts, PermittedDNSDomainsCritical: true,
	}
	for _, a := range addresses {
		only := &net.IPNet{IP: a.AsSlice(), Mask: net.CIDRMask(a.BitLen(), a.BitLen())}
		template.PermittedIPRanges = append(template.PermittedIPRanges, only)
	}
	limited, err := selfSign(template, key, now)
	return limited.Cert, err
}

// Vouches reports whether a trusted certificate is a limited one of an authority, and includes some hosts.
func Vouches(trusted, authority string, hosts []string) bool {
	anchor, err := Pair{Cert: trusted}.certificate()
	if err != nil {
		return false
	}
	issuer, err := Pair{Cert: authority}.certificate()
	if err != nil || !bytes.Equal(anchor.RawSubjectPublicKeyInfo, issuer.RawSubjectPublicKeyInfo) {
		return false
	}
	for _, host := range hosts {
		permits := func(domain string) bool { return strings.HasSuffix("."+host, "."+domain) }
		if !slices.ContainsFunc(anchor.PermittedDNSDomains, permits) {
			return false
		}
	}
	return true
}
