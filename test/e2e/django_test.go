package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"devctl/test/program"
)

// withDjango takes the base of the image, and the version.
const withDjango = `  django:
    build: {context: ./django, args: {BASE: %q, VERSION: %d}}
    volumes: ["media:/media"]
    deploy: {update_config: {order: start-first}}
    x-devctl: {host: django.example.test, check: {path: /up}}
`

const djangoURL = "https://django.example.test"

// djangoRelease releases an app with production settings, fingerprinted files and a volume, while visitors load it.
func djangoRelease(t *testing.T, s *stack) {
	if err := os.CopyFS(filepath.Join(s.dir, "stacks", "django"), os.DirFS("testdata/django")); err != nil {
		t.Fatal(err)
	}
	base := program.Debian(t, "trixie")
	before := s.read(t, "stacks/team.yaml")
	write := func(version int) {
		services := "volumes: {media: {}}\nservices:\n" + fmt.Sprintf(withDjango, base, version)
		s.write(t, "stacks/team.yaml", strings.Replace(before, "services:\n", services, 1))
	}
	write(1)
	s.must(t, "deploy")
	roots := rootsOf(s.outputs(t).CA)
	client := visitor(s.endpoint(), roots, false)
	if page, err := loadPage(client, djangoURL); !strings.Contains(page, "Versions: 1<") || err != nil {
		t.Fatalf("the first version answers %q: %v", page, err)
	}

	write(2)
	said := s.must(t, "deploy", "--preview").stdout
	if !strings.Contains(said, "both versions share its volumes") || strings.Contains(said, "wait while") {
		t.Errorf("the preview does not say that django starts first:\n%s", said)
	}
	stop := browse(t, djangoURL, client, visitor(s.endpoint(), roots, true))
	defer stop()
	s.must(t, "deploy")
	stop()
	if page, err := loadPage(client, djangoURL); !strings.Contains(page, "Versions: 1 2<") || err != nil {
		t.Errorf("the second version answers %q: %v", page, err)
	}

	s.write(t, "stacks/team.yaml", before)
	s.must(t, "deploy", "--yes")
	s.must(t, "volume", "delete", "media", "--yes")
}

// browse lets each client load a page again and again, until stop is called. No request may fail.
func browse(t *testing.T, site string, clients ...*http.Client) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var visitors sync.WaitGroup
	for _, client := range clients {
		visitors.Go(func() {
			pages := 0
			for tick := time.Tick(pace()); ctx.Err() == nil; <-tick {
				if _, err := loadPage(client, site); err != nil {
					t.Errorf("page %d failed at %s: %v", pages, time.Now().Format(time.StampMilli), err)
				}
				pages++
			}
			note(t, "%d pages with their files", pages)
		})
	}
	return func() {
		cancel()
		visitors.Wait()
	}
}

// fingerprinted matches the path of a script or a style with a hash in its name.
var fingerprinted = regexp.MustCompile(`/static/\w+\.[0-9a-f]{12}\.\w+`)

// loadPage returns the first page of a site, after it has loaded the page's files.
func loadPage(client *http.Client, site string) (string, error) {
	page, err := fetch(client, site)
	if err != nil {
		return page, err
	}
	files := fingerprinted.FindAllString(page, -1)
	if len(files) == 0 {
		return page, fmt.Errorf("the page names no files: %s", page)
	}
	for _, file := range files {
		if _, err := fetch(client, site+file); err != nil {
			return page, fmt.Errorf("load %s: %w", file, err)
		}
	}
	return page, nil
}
