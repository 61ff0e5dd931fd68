package deploy

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/version"
)

var update = flag.Bool("update", false, "rewrite fields.txt")

// TestReleasedFields checks that fields.txt has each field in the recorded routes of the latest release. With -update, it adds
// the missing ones as new in that release.
func TestReleasedFields(t *testing.T) {
	t.Parallel()
	routes, err := os.ReadFile(filepath.Join("../../../test/compat/testdata", version.LastCommit, "routes.txt"))
	if err != nil {
		t.Fatal(err)
	}

	first := map[string]string{}
	for line := range strings.Lines(string(routes)) {
		if field, found := strings.CutPrefix(line, "PUT "+api.PathDeployment+" takes .deployment."); found {
			path, _, _ := strings.Cut(field, " ")
			first[path] = cmp.Or(firstReleases()[path], version.Last)
		}
	}

	var want strings.Builder
	for _, path := range slices.Sorted(maps.Keys(first)) {
		fmt.Fprintln(&want, path, first[path])
	}
	if *update {
		if err := os.WriteFile("fields.txt", []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if releasedFields != want.String() {
		t.Error("fields.txt is outdated: run this test with -update")
	}
}

func TestOlderDevctlDropsNoField(t *testing.T) {
	t.Parallel()
	plain := version1("web")
	plain.Server = "cache"
	paged := plain
	paged.Front.ErrorPage = "Back soon."
	paged.Origin = &api.Origin{Sources: "abc"}
	other := paged
	other.Name = "api"
	for name, tc := range map[string]struct {
		release       string
		running, sent []api.Service
		dropped       string
	}{
		"it knows all fields":        {"0.4.0", []api.Service{plain}, []api.Service{version1("web")}, ""},
		"it lacks one":               {"0.4.0", []api.Service{paged}, []api.Service{plain}, ": services[].front\n"},
		"another service keeps it":   {"0.4.0", []api.Service{other, paged}, []api.Service{other, plain}, "services[].front"},
		"a user removes the setting": {"0.5.0", []api.Service{paged}, []api.Service{plain}, ""},
		"a script sends it back":     {"0.1.0", []api.Service{paged}, []api.Service{paged}, ""},
		"it removes the service":     {"0.4.0", []api.Service{paged}, nil, ""},
	} {
		s := newSharedStack(t)
		s.must(s.putWhole(request(""), nil, tc.running...))
		older := request("")
		older.Header = http.Header{api.VersionHeader: {tc.release}}
		err := s.putWhole(older, nil, tc.sent...)
		if (err == nil) != (tc.dropped == "") || err != nil && !strings.Contains(err.Error(), tc.dropped) {
			t.Errorf("%s: got %v, want %q", name, err, tc.dropped)
		}
	}
}
