package verify

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
)

func TestRequest(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(r.URL.Path[1:])
		w.WriteHeader(status)
	}))
	defer server.Close()
	connect := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}
	for url, want := range map[string]string{
		"https://example.com/200":   "<nil>",
		"https://example.com/302":   "<nil>",
		"https://example.com/404":   "<nil>",
		"https://*.example.com/200": "<nil>",
		"https://example.com/503":   "the answer is 503 Service Unavailable",
		"https://other.test/200":    "not other.test",
	} {
		if got := fmt.Sprint(request(t.Context(), url, connect)); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
}
