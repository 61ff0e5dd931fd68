package otlp

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/protobuf/proto"
)

func TestReceipts(t *testing.T) {
	t.Parallel()
	const token = "0123456789abcdef"
	failure, _ := proto.Marshal(&status.Status{Message: "entry too far behind"})

	for name, c := range map[string]struct {
		status        int
		header, value string
		body          string
		want          Receipt
	}{
		"success":         {status: 204, want: Receipt{Status: 204, Message: "204 No Content"}},
		"success in JSON": {status: 202, body: "{}", want: Receipt{Status: 202, Message: "202 Accepted"}},
		"protobuf":        {status: 400, body: string(failure), want: Receipt{Status: 400, Message: "400 Bad Request: entry too far behind"}},
		"quoted token": {status: 401, body: "wrong\n\x1btoken " + token,
			want: Receipt{Status: 401, Message: "401 Unauthorized: wrong token [secret]"}},
		"rate limit": {status: 429, header: "Retry-After", value: "7",
			want: Receipt{Status: 429, Message: "429 Too Many Requests", RetryAfter: 7 * time.Second}},
		"redirect": {status: 307, header: "Location", value: "/login", want: Receipt{Status: 307, Message: "307 Temporary Redirect"}},
		"web page": {status: 200, body: "<!DOCTYPE html><html>",
			want: Receipt{Message: "200 OK: this is a web page, not an OTLP endpoint"}},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("Authorization") != "Bearer "+token || r.Header.Get("X-Dataset") != "a,b" {
					t.Errorf("the headers are %v", r.Header)
				}
				if c.header != "" {
					w.Header().Set(c.header, c.value)
				}
				w.WriteHeader(c.status)
				_, _ = io.WriteString(w, c.body)
			}))
			defer server.Close()

			receiver := Receiver{URL: server.URL, Headers: ParseHeaders("Authorization=Bearer%20" + token + ", x-dataset=a%2Cb")}
			got := receiver.Post(t.Context(), server.Client().Transport, nil)
			_, got.Message, _ = strings.Cut(got.Message, " responds ")
			if got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}
