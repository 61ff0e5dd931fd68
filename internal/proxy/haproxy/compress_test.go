package haproxy

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"devctl/test/poll"
)

func TestCompressionKeepsStrongETagsOfData(t *testing.T) {
	t.Parallel()
	site := siteWith(t, "web", "a.test", "", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.FormValue("type"))
		w.Header().Set("ETag", r.FormValue("tag"))
		fmt.Fprint(w, strings.Repeat("some text, ", 100))
	})
	site.Compress = true
	front := runFront(t, 17362, 17363, Front{Sites: []Site{site}})

	for _, tc := range []struct {
		kind, tag, want string
		compressed      bool
	}{
		{"application/json", `"1"`, `"1"`, false},
		{"application/xml", `"1"`, `"1"`, false},
		{"application/json", `W/"1"`, `W/"1"`, true},
		{"text/css", `"1"`, `W/"1"`, true},
	} {
		resp, err := front.client().Get("https://a.test/?" + url.Values{"type": {tc.kind}, "tag": {tc.tag}}.Encode())
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if got := resp.Header.Get("ETag"); got != tc.want || resp.Uncompressed != tc.compressed {
			t.Errorf("%+v: got %s, compressed: %v", tc, got, resp.Uncompressed)
		}
	}
}

func TestCompression(t *testing.T) {
	t.Parallel()
	text := strings.Repeat("some text, ", 100)
	// A stream only ends with the test.
	site := siteWith(t, "web", "a.test", "", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.FormValue("type"))
		if encoding := r.FormValue("encoding"); encoding != "" {
			w.Header().Set("Content-Encoding", encoding)
		}
		fmt.Fprint(w, text)
		if r.FormValue("form") != "whole" {
			_ = http.NewResponseController(w).Flush()
		}
		if r.FormValue("form") == "stream" {
			<-t.Context().Done()
		}
	})
	plain, release := site, site
	plain.Host, plain.Service = "plain.test", "plain"
	release.Host, release.Service = "release.test", "release"
	old := site.Instances[0]
	old.Name, old.Outdated = "old", true
	release.Instances = []Instance{site.Instances[0], old}
	site.Compress, release.Compress = true, true
	front := runFront(t, 17360, 17361, Front{Sites: []Site{site, plain, release}})

	for _, tc := range []struct {
		host, kind, form, encoding string
		compressed                 bool
	}{
		{"a.test", "text/html; charset=utf-8", "whole", "", true},
		{"a.test", "application/json", "whole", "", true},
		{"a.test", "text/javascript", "parts", "", true},
		{"a.test", "image/png", "whole", "", false},
		{"a.test", "text/html", "parts", "br", false},
		{"a.test", "text/event-stream", "stream", "", false},
		{"a.test", "text/html", "stream", "", false},
		{"a.test", "Application/JSON", "stream", "", false},
		{"release.test", "text/css", "whole", "", true},
		{"release.test", "text/plain", "stream", "", false},
		{"plain.test", "text/html", "whole", "", false},
	} {
		for _, c := range []*http.Client{front.client(), front.oldClient()} {
			c.Timeout = poll.Limit
			query := url.Values{"type": {tc.kind}, "form": {tc.form}, "encoding": {tc.encoding}}
			resp, err := c.Get("https://" + tc.host + "/?" + query.Encode())
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(io.LimitReader(resp.Body, int64(len(text))))
			resp.Body.Close()
			encoding := resp.Header.Get("Content-Encoding")
			if string(got) != text || resp.Uncompressed != tc.compressed || encoding != tc.encoding {
				t.Errorf("%+v: got %d bytes, compressed: %v, encoding %q, %v", tc, len(got), resp.Uncompressed, encoding, err)
			}
		}
	}
}

func TestOtherOriginsGetPlainPages(t *testing.T) {
	t.Parallel()
	site := siteWith(t, "web", "a.test", "", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.FormValue("type"))
		fmt.Fprint(w, strings.Repeat("some text, ", 100))
	})
	site.Compress = true
	front := runFront(t, 17810, 17811, Front{Sites: []Site{site}})

	for _, tc := range []struct {
		from, kind string
		compressed bool
	}{
		{"same-origin", "text/html", true},
		{"none", "text/html", true},
		{"cross-site", "text/html", false},
		{"same-site", "application/json", false},
		{"cross-site", "text/css", true},
	} {
		req, _ := http.NewRequest(http.MethodGet, "https://a.test/?type="+tc.kind, nil)
		req.Header.Set("Sec-Fetch-Site", tc.from)
		resp, err := front.client().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if encoding := resp.Header.Get("Content-Encoding"); resp.Uncompressed != tc.compressed || encoding != "" {
			t.Errorf("%+v: compressed: %v, encoding %q", tc, resp.Uncompressed, encoding)
		}
	}
}
