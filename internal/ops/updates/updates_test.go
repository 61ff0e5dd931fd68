package updates

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/ulikunitz/xz"

	"devctl/internal/base/downloads"
)

// The files in testdata are parts of real lists: dpkg's list on a machine, and Debian's indexes of the same year.

func TestInstalledVersions(t *testing.T) {
	t.Parallel()
	list, err := os.Open(filepath.Join("testdata", "status"))
	if err != nil {
		t.Fatal(err)
	}
	defer list.Close()
	got, err := Versions(list)
	want := map[string]string{
		"adduser": "3.134", "iproute2": "6.1.0-3", "openssl": "3.0.19-1~deb12u2", "redis": "5:7.0.15-1~deb12u10",
		"libcap2":    "1:2.66-4+deb12u2+b2", // compiled again
		"util-linux": "2.38.1-5+deb12u3",    // its package bsdutils has another version
	}
	if d := cmp.Diff(want, got); d != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}
}

// serve serves files by path, and indexes in Debian's compression.
func serve(t *testing.T, files map[string]string) Servers {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, found := files[r.URL.Path]
		if !found {
			http.NotFound(w, r)
			return
		}
		if !strings.HasSuffix(r.URL.Path, ".xz") {
			_, _ = w.Write([]byte(text))
			return
		}
		packed, err := xz.NewWriter(w)
		if err == nil {
			_, err = packed.Write([]byte(text))
		}
		if err != nil || packed.Close() != nil {
			t.Errorf("compress %s: %v", r.URL.Path, err)
		}
	}))
	t.Cleanup(server.Close)
	return Servers{Debian: server.URL, Fedora: server.URL}
}

func TestNewestPackages(t *testing.T) {
	t.Parallel()
	files := map[string]string{"/debian/dists/bookworm-updates/main/binary-arm64/Packages.xz": ""}
	for path, name := range map[string]string{
		"/debian/dists/bookworm/main/binary-arm64/Packages.xz":                   "main",
		"/debian-security/dists/bookworm-security/main/binary-arm64/Packages.xz": "security",
	} {
		text, err := os.ReadFile(filepath.Join("testdata", name))
		if err != nil {
			t.Fatal(err)
		}
		files[path] = string(text)
	}
	got, err := serve(t, files).Packages(t.Context(), "bookworm", "arm64")
	want := map[string]string{
		"adduser": "3.134", "iproute2": "6.1.0-3", "libcap2": "1:2.66-4+deb12u3+b1",
		"openssl": "3.0.22-1~deb12u2", "redis": "5:7.0.15-1~deb12u10", "util-linux": "2.38.1-5+deb12u4",
	}
	if d := cmp.Diff(want, got); d != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}
	delete(files, "/debian-security/dists/bookworm-security/main/binary-arm64/Packages.xz")
	if _, err := serve(t, files).Packages(t.Context(), "bookworm", "arm64"); err == nil || !strings.Contains(err.Error(), `Packages.xz: the server says "404 Not Found"`) {
		t.Errorf("without the security updates: error %v", err)
	}
}

func TestNewestCoreOS(t *testing.T) {
	t.Parallel()
	servers := serve(t, map[string]string{"/streams/stable.json": `{"stream": "stable", "architectures": {
		"aarch64": {"artifacts": {"aws": {"release": "45.20261101.3.0"}}},
		"x86_64": {
			"artifacts": {"digitalocean": {"release": "44.20261101.3.0", "formats": {"qcow2.gz": {}}}},
			"images": {"aws": {"regions": {"eu-central-1": {"release": "44.20261018.3.0", "image": "ami-0123456789abcdef0"}}}}}}}`})
	got, err := servers.CoreOS(t.Context(), "amd64")
	want := CoreOS{"aws": {"eu-central-1": "44.20261018.3.0"}, "digitalocean": {"": "44.20261101.3.0"}}
	if d := cmp.Diff(want, got); d != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}

	if got, err := servers.CoreOS(t.Context(), "arm64"); got.In("aws", "eu-central-1") != "45.20261101.3.0" {
		t.Errorf("for arm64, got %v, %v", got, err)
	}
}

func TestNewest(t *testing.T) {
	t.Parallel()
	for _, pair := range [][2]string{
		{"", "1"}, {"3.0.17-1~deb12u2", "3.0.17-1~deb12u3"}, {"3.0.9-1", "3.0.17-1"}, {"7.0", "5:7.0"}, {"1.0-1", "1.0-1+b1"}, {"2.0~rc1", "2.0"},
		{"no version", "1"}, {"44.20260802.3.1", "44.20261018.3.0"},
	} {
		if a, b := Newest(pair[0], pair[1]), Newest(pair[1], pair[0]); a != pair[1] || b != pair[1] {
			t.Errorf("of %q, the newest are %q and %q", pair, a, b)
		}
	}
}

func TestFedoraIsNotAskedWithoutDownloads(t *testing.T) {
	t.Setenv(downloads.Variable, "1")
	if _, err := Public().CoreOS(t.Context(), "amd64"); err == nil || !strings.Contains(err.Error(), downloads.Variable) {
		t.Errorf("got %v, want an error that names %s", err, downloads.Variable)
	}
}
