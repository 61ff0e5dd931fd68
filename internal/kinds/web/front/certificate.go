package front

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
	Directory string    `json:"directory,omitempty"` // of the ACME server that issued it; "" for the stack's CA
	Authority string    `json:"authority,omitempty"` // fingerprint of the stack's CA, if that issued it
	Issued    time.Time `json:"issued,omitzero"`     // missing in records of devctl 0.2.0
	Advised   time.Time `json:"advised,omitzero"`    // when the ACME server was last asked about it
	Charged   time.Time `json:"charged,omitzero"`    // when it was ordered, if that was for an environment
	Renew     time.Time `json:"renew"`
	Expires   time.Time `json:"expires"`
	Failure   failure   `json:"failure,omitzero"`
	// Own is the user's certificate. The other fields stay, in case the host returns to the stack's.
	Own ownRecord `json:"own,omitzero"`
}

// failure is about the orders since the last one that worked.
type failure struct {
	Issuer  string    `json:"issuer"` // hash of the settings; others are tried at once
	Count   int       `json:"count"`
	Next    time.Time `json:"next"`
	Problem string    `json:"problem"`
}

func (i issuer) hash() string { return api.HashOf(i.directory + "\n" + i.email + "\n" + i.roots)[:12] }

// failed returns the record's failure if it is one of this issuer.
func (r record) failed(i issuer) failure {
	if r.Failure.Issuer != i.hash() {
		return failure{}
	}
	return r.Failure
}

// due reports whether it is time for an order.
func (r record) due(i issuer, now time.Time) bool {
	return i.directory != "" && (r.Directory != i.directory || !now.Before(r.Renew)) && !now.Before(r.failed(i).Next)
}

// pauseAfter returns the time between a failure and the next order. The first ones are short, because the endpoint's address may just have
// moved. Let's Encrypt allows five failures per hour, and blocks a name after about a thousand.
func pauseAfter(failures int) time.Duration {
	first := []time.Duration{10 * time.Second, time.Minute, 5 * time.Minute}
	switch {
	case failures <= len(first):
		return first[failures-1]
	case failures < 100: // a day
		return 15 * time.Minute
	}
	return 6 * time.Hour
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
