package ingress

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

// accountSecret is the key of the stack's account at any ACME server. Only controllers can read it.
const accountSecret = "acme-account"

// orderTimeout limits all requests for one certificate together.
const orderTimeout = 2 * time.Minute

// newKey returns a private key, also as PEM.
func newKey() (*ecdsa.PrivateKey, []byte, error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalECPrivateKey(private)
	return private, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), err
}

// accountKey returns the key of the account. The first call creates it.
func accountKey(ctx context.Context, c kind.Controller) (*ecdsa.PrivateKey, error) {
	var stored []byte
	err := c.Store(ctx, api.SecretsPrefix+accountSecret, func(old []byte) (_ []byte, err error) {
		if stored = old; old == nil {
			_, stored, err = newKey()
		}
		return stored, err
	})
	if err != nil {
		return nil, fmt.Errorf("get the key of the ACME account: %w", err)
	}
	block, _ := pem.Decode(stored)
	if block == nil {
		return nil, errors.New("the key of the ACME account is damaged")
	}
	return x509.ParseECPrivateKey(block.Bytes)
}

// publishThumbprint gives the workers the public part of the account that is in the answer to each challenge.
func publishThumbprint(ctx context.Context, c kind.Controller) error {
	private, err := accountKey(ctx, c)
	if err != nil {
		return err
	}
	thumbprint, err := (&acme.Account{PrivateKey: private}).Thumbprint()
	if err != nil {
		return err
	}
	return c.Store.Put(ctx, api.SecretsPrefix+thumbprintSecret, []byte(thumbprint))
}

// refusal is an answer of the issuer with an error status.
type refusal struct {
	status     int
	retryAfter time.Duration
}

// maxRetryAfter is the longest period of Let's Encrypt's limits. A wrong header must not stop all renewals.
const maxRetryAfter = 7 * 24 * time.Hour

// refusalWatcher remembers the issuer's last refusal, because the library's errors have no headers.
type refusalWatcher struct {
	*http.Transport
	last refusal
}

func (w *refusalWatcher) RoundTrip(req *http.Request) (*http.Response, error) {
	w.last = refusal{}
	resp, err := w.Transport.RoundTrip(req)
	if err == nil && resp.StatusCode >= http.StatusBadRequest {
		w.last = refusal{status: resp.StatusCode, retryAfter: parseRetryAfter(resp.Header.Get("Retry-After"))}
	}
	return resp, err
}

// parseRetryAfter reads seconds or a date. It returns 0 for anything else.
func parseRetryAfter(header string) time.Duration {
	var wait time.Duration
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		wait = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(header); err == nil {
		wait = time.Until(at)
	}
	return min(max(wait, 0), maxRetryAfter)
}

func (i issuer) client() (*acme.Client, *refusalWatcher) {
	roots, _ := i.pool() // the deployment was checked
	watcher := &refusalWatcher{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}}
	return &acme.Client{
		Directory: i.directory, UserAgent: "devctl/" + version.Version,
		HTTPClient: &http.Client{Transport: watcher, Timeout: orderTimeout / 4},
	}, watcher
}

// order gets a certificate with a new key.
func (i issuer) order(ctx context.Context, account *ecdsa.PrivateKey, host string, with solver) (certificate, record, *orderError) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	client, watcher := i.client()
	defer watcher.CloseIdleConnections()

	solvers := map[string]acmez.Solver{acme.ChallengeTypeHTTP01: with}
	issued, r, err := i.obtain(ctx, acmez.Client{Client: client, ChallengeSolvers: solvers}, account, host)
	if err != nil {
		return "", record{}, &orderError{error: err, cause: causeOf(err, watcher.last), retryAfter: watcher.last.retryAfter}
	}
	return issued, r, nil
}

// obtain sends the requests of an order. The server creates the account, or finds it by its key.
func (i issuer) obtain(ctx context.Context, client acmez.Client, account *ecdsa.PrivateKey, host string) (certificate, record, error) {
	wanted := acme.Account{PrivateKey: account, TermsOfServiceAgreed: true}
	if i.email != "" {
		wanted.Contact = []string{"mailto:" + i.email}
	}
	registered, err := client.NewAccount(ctx, wanted)
	if err != nil {
		return "", record{}, err
	}
	private, text, err := newKey()
	if err != nil {
		return "", record{}, err
	}
	chains, err := client.ObtainCertificateForSANs(ctx, registered, private, []string{host})
	if err == nil && len(chains) == 0 {
		err = errors.New("the server has sent no certificate")
	}
	if err != nil {
		return "", record{}, err
	}
	issued := fromACME(i.directory, pki.Pair{Cert: strings.TrimSpace(string(chains[0].ChainPEM)) + "\n", Key: string(text)})
	r, err := issued.describe(host)
	return issued, r, err
}

// explain returns the cause of a failed order as a short line for terminals.
func explain(err error) string {
	text := err.Error()
	if problem, is := errors.AsType[acme.Problem](err); is && problem.Detail != "" {
		text = problem.Detail
	}
	words := strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return fmt.Sprintf("%.300s", strings.Join(words, " "))
}
