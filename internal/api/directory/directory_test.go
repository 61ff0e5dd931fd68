package directory

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"devctl/api"
)

func TestRefresh(t *testing.T) {
	t.Parallel()
	for answer, want := range map[string]string{`{"controllers": ["new"]}`: "new", `{}`: "old", "<Error/>": "old"} {
		bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, answer)
		}))
		f := api.AccessFile{Controllers: []string{"old"}, Directory: bucket.URL}
		Refresh(t.Context(), &f)
		bucket.Close()
		if f.Controllers[0] != want {
			t.Errorf("after %s, the controllers are %q", answer, f.Controllers)
		}
	}
}
