package api

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"
)

func TestRelay(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	refusing := func(status int) string {
		return ca.serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
	}
	alone, strict := refusing(http.StatusServiceUnavailable), refusing(http.StatusForbidden)
	hangs := ca.serve(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	works := ca.serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s %s %s", r.Method, r.URL, body)
	})
	for _, c := range []struct {
		name, method string
		endpoints    []string
		want         string
	}{
		{"a read passes those that hang or fail", http.MethodGet, []string{hangs, alone, works}, "GET /v1/x?a=b "},
		{"a change keeps its body", http.MethodPut, []string{alone, works}, "PUT /v1/x?a=b {}"},
		{"a refusal is final", http.MethodGet, []string{strict, works}, "403"},
		{"a read gives up after one round", http.MethodGet, []string{alone, alone}, "503"},
	} {
		resp, err := NewClient(c.endpoints, ca.client).Relay(t.Context(), c.method, "/v1/x?a=b", []byte("{}"))
		got := fmt.Sprint(err)
		if refusal, ok := errors.AsType[*Error](err); ok {
			got = fmt.Sprint(refusal.Status)
		} else if err == nil {
			text, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			got = string(text)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
