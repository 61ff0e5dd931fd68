package agent

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"devctl/internal/pki"
	"devctl/test/poll"
)

// TestLogs checks that only controllers can read the journal, and that new lines come at once.
func TestLogs(t *testing.T) {
	t.Parallel()
	ca, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	issue := func(organization string) pki.Pair {
		p, err := ca.Issue(pki.Profile{CommonName: "x", Organization: organization, Addresses: []string{"127.0.0.1"}, Server: true, Client: true}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	// The command prints its arguments. With --follow, it then waits like journalctl.
	srv := httptest.NewUnstartedServer(guard(newLogs(func(ctx context.Context, argv []string) *exec.Cmd {
		return exec.CommandContext(ctx, "sh", append([]string{"-c", `
			case "$*" in
			*missing*) echo "no such unit" >&2; exit 1 ;;
			*ignition*) echo 'GET https://a/main.ign?Expires=1&Signature=c2Vj%3D: attempt' ;;
			*long*) printf '{"__REALTIME_TIMESTAMP":"1","CONTAINER_PARTIAL_MESSAGE":"true","MESSAGE":"%8192s"}\n' one two ;;
			*mixed*) printf '{"__REALTIME_TIMESTAMP":"1","SYSLOG_IDENTIFIER":"%s","MESSAGE":"hello"}\n' app-web-1 systemd devctl ;;
			*--follow*) echo "$@"; exec sleep 600 ;;
			*) echo "$@" ;;
			esac`}, argv...)...)
	})))
	if srv.TLS, err = pki.ServerTLS(ca.Cert, issue("devctl:data")); err != nil {
		t.Fatal(err)
	}
	srv.StartTLS()
	defer srv.Close()
	client := func(p pki.Pair) *http.Client {
		config, err := pki.ClientTLS(ca.Cert, p)
		if err != nil {
			t.Fatal(err)
		}
		return &http.Client{Transport: &http.Transport{TLSClientConfig: config}, Timeout: poll.Limit}
	}
	controller := client(issue(orgController))
	for _, tc := range []struct {
		name   string
		client *http.Client
		query  string
		status int
		want   string
	}{
		{"a controller", controller, "lines=7&unit=a&unit=b*", http.StatusOK, "--no-pager --quiet --output=short-iso --lines=7 --unit=a --unit=b*"},
		{"a worker", client(issue("devctl:worker")), "lines=7", http.StatusForbidden, "only controllers"},
		{"no number", controller, "lines=all", http.StatusBadRequest, `lines="all"`},
		{"a signed URL", controller, "lines=7&unit=ignition*", http.StatusOK, "main.ign?Expires=1&Signature=[secret] attempt"},
		{"a long line", controller, "lines=7&unit=long", http.StatusOK, "one" + strings.Repeat(" ", 8189) + "two\n"},
		{"only output", controller, "lines=7&unit=mixed&onlyOutput=true", http.StatusOK, "app-web-1: hello\n1970-01-01T00:00:00+0000  devctl: hello"},
		{"a missing unit", controller, "lines=7&unit=missing", http.StatusInternalServerError, "no such unit"},
	} {
		resp, err := tc.client.Get(srv.URL + "?" + tc.query)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		if resp.Body.Close(); err != nil || resp.StatusCode != tc.status || !strings.Contains(string(text), tc.want) {
			t.Errorf("%s gets %d %q, want %d %q: %v", tc.name, resp.StatusCode, text, tc.status, tc.want, err)
		}
	}
	resp, err := controller.Get(srv.URL + "?lines=7&follow=true")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if line, err := bufio.NewReader(resp.Body).ReadString('\n'); err != nil || !strings.Contains(line, "--lines=7 ") {
		t.Errorf("the first line is %q: %v", line, err)
	}
	if _, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}).Get(srv.URL); err == nil {
		t.Error("a client without a certificate gets an answer")
	}
}

func TestSignatureInPieces(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	_, err := io.Copy(&censor{w: &out}, iotest.OneByteReader(strings.NewReader("a?Signature=c2Vj&b=c\nd\n")))
	if want := "a?Signature=[secret]&b=c\nd\n"; err != nil || out.String() != want {
		t.Errorf("got %q, %v", out.String(), err)
	}
}
