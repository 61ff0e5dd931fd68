package ingress

import (
	"crypto/tls"
	"fmt"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

// key describes the certificate of each host. The certificates themselves are secrets, which a pass does not have to read.
const key kind.Key[records] = api.KeyRoot + "hosts"

// records are by host.
type records map[string]record

type record struct {
	Directory string    `json:"directory,omitempty"` // of the ACME server that issued it, if any
	Authority string    `json:"authority,omitempty"` // fingerprint of the stack's CA, if that issued it
	Issued    time.Time `json:"issued,omitzero"`     // missing in records of devctl 0.2.0
	Advised   time.Time `json:"advised,omitzero"`    // when the ACME server was last asked about it
	Charged   time.Time `json:"charged,omitzero"`    // when it was ordered, if that was for an environment
	Renew     time.Time `json:"renew"`
	Expires   time.Time `json:"expires"`
	Failure   failure   `json:"failure,omitzero"`
	Spare     spare     `json:"spare,omitzero"`
	Own       ownRecord `json:"own,omitzero"` // the user's certificate
	// Supplied is set if the host's secret is a copy of the user's certificate. Clients get that copy from when the user
	// removes the certificate until an order has worked.
	Supplied bool `json:"supplied,omitempty"`
}

// trusted reports whether clients accept the certificate, as far as the stack can tell.
func (r record) trusted(now time.Time) bool {
	return now.Before(r.Expires) && (r.Supplied || r.Directory != "" && !isStaging(r.Directory))
}

// outranks reports whether a certificate from an issuer would be worse for visitors than this one.
func (r record) outranks(i issuer, now time.Time) bool {
	return isStaging(i.directory) && r.trusted(now)
}

// due reports whether it is time for an order.
func (r record) due(i issuer, now time.Time) bool {
	wanted := r.Directory != i.directory || !now.Before(r.Renew)
	return i.directory != "" && wanted && !r.outranks(i, now) && !now.Before(r.failed(i).Next)
}

// certificate is the secret of a host: its chain and its key as PEM. If it is from an ACME server, the first line names the directory.
type certificate string

const issuedBy = "# issued by "

func fromACME(directory string, p pki.Pair) certificate {
	return certificate(issuedBy + directory + "\n" + p.Cert + p.Key)
}

// directory returns that of its ACME server, or "".
func (c certificate) directory() string {
	line, _, _ := strings.Cut(string(c), "\n")
	if directory, found := strings.CutPrefix(line, issuedBy); found {
		return directory
	}
	return ""
}

// describe returns its record. It refuses a certificate that would keep the proxies from starting, or is for another host.
func (c certificate) describe(host string) (record, error) {
	pair, err := tls.X509KeyPair([]byte(c), []byte(c))
	if err == nil {
		err = pair.Leaf.VerifyHostname(host)
	}
	if err != nil {
		return record{}, fmt.Errorf("read the certificate of %s: %w", host, err)
	}
	start, end := pair.Leaf.NotBefore, pair.Leaf.NotAfter
	return record{Directory: c.directory(), Issued: start, Renew: end.Add(-end.Sub(start) / 3), Expires: end}, nil
}
