package nodecall

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestAnotherStatusIsARefusal(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "/elsewhere")
		http.Error(w, r.Method+" "+r.Header.Get("Accept"), http.StatusFound)
	}))
	defer node.Close()
	request := Request{URL: node.URL, Header: http.Header{"Accept": {"text/plain"}}}
	_, err := request.Expect(t.Context(), node.Client().Transport, http.StatusOK)
	want := Refusal{Status: http.StatusFound, Reason: "GET text/plain"}
	if refusal, refused := errors.AsType[*Refusal](err); !refused || *refusal != want {
		t.Errorf("got %v, want %v", err, want)
	}
}
