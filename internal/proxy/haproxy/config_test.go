package haproxy

import (
	"encoding/json"
	"flag"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/test/program"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func TestFiles(t *testing.T) {
	t.Parallel()
	files := Files(api.BalancerSpec{Instances: 2, Port: 7010, StatsPort: 7020}, api.Identity{Name: "worker-1", Address: "198.18.0.21"})
	if diff := cmp.Diff([]api.File{disconnectScript}, files[1:]); diff != "" {
		t.Errorf("scripts (-want +got):\n%s", diff)
	}
	compare(t, "haproxy.cfg", files[:1], api.File{Path: "/etc/devctl/services/haproxy.service/haproxy.cfg", Mode: 0o400})
	if diff := cmp.Diff([]api.File{{Path: "/run/devctl/haproxy", Mode: 0o755}}, Dirs()); diff != "" {
		t.Errorf("directories (-want +got):\n%s", diff)
	}
}

func TestServicesFiles(t *testing.T) {
	t.Parallel()
	web := []Instance{{Name: "web-1", Addr: "198.18.0.21", Port: 20000, ReadyPort: 0}, {Name: "web-2", Addr: "198.18.0.22", Port: 20001, ReadyPort: 20006}}
	files := ServicesFiles([]Listener{
		{Service: "db", Address: "198.19.0.1", Port: 5432, Instances: []Instance{{Name: "db-1", Addr: "198.18.0.21", Port: 20002, ReadyPort: 20007}}},
		{Service: "web", Address: "198.19.0.2", Port: 8080, Published: []int{443}, HTTP: true, Certificate: "${secret:own}", Instances: web},
		{Service: "_endpoint", Address: "198.19.0.3", Port: 31000, Last: 31002, Instances: web},
	}, Servers{First: 30000, Last: 30002, TLS: api.TLSRequired, Plain: []int{30002}, Routes: map[int]Route{
		30000: {"cache", []netip.AddrPort{netip.MustParseAddrPort("198.18.0.21:20003"), netip.MustParseAddrPort("198.18.0.22:20004")}},
		30002: {"", []netip.AddrPort{netip.MustParseAddrPort("198.18.0.21:20005")}},
	}})
	want := []api.File{
		{Path: "/etc/devctl/services/services-proxy.service/endpoint.pem", Mode: 0o400, Content: api.EndpointCertificate},
		{Path: "/etc/devctl/services/services-proxy.service/web-tls.pem", Mode: 0o400, Content: "${secret:own}"},
		ServicesProxy.waitingScript(),
		answersScript,
	}
	if diff := cmp.Diff(want, files[1:len(files)-2]); diff != "" {
		t.Errorf("certificates (-want +got):\n%s", diff)
	}
	compare(t, "services.cfg", files[:1], api.File{Path: "/etc/devctl/services/services-proxy.service/haproxy.cfg", Mode: 0o444})
	for own, want := range map[string][]string{"198.18.0.21:20000": {"198.18.0.22:20006", "198.18.0.22:20001"}, "198.18.0.21:20002": nil, "198.18.0.21:2000": nil} {
		if got := routesIn(t, files).Neighbours([]string{own}); !slices.Equal(got, want) {
			t.Errorf("the neighbours of %s are %q, want %q", own, got, want)
		}
	}
	dir := t.TempDir()
	own, conf := filepath.Join(dir, "endpoint.pem"), filepath.Join(dir, "haproxy.cfg")
	certify(t, own)
	write(t, conf, strings.NewReplacer(want[0].Path, own, want[1].Path, own).Replace(files[0].Content))
	if out, err := exec.Command(program.HAProxy(t), "-c", "-f", conf).CombinedOutput(); err != nil || strings.Contains(string(out), "WARNING") {
		t.Errorf("haproxy (Debian package haproxy) refuses the configuration: %v\n%s", err, out)
	}
}

// routesIn reads the routes among the files of a proxy, as a node does.
func routesIn(t *testing.T, files []api.File) (routes Routes) {
	t.Helper()
	if err := json.Unmarshal([]byte(files[len(files)-1].Content), &routes); err != nil {
		t.Fatal(err)
	}
	return routes
}

// compare checks the only file, whose content is in a golden file.
func compare(t *testing.T, name string, got []api.File, want api.File) {
	t.Helper()
	golden := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(golden, []byte(got[0].Content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	content, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	want.Content = string(content)
	if diff := cmp.Diff([]api.File{want}, got); diff != "" {
		t.Errorf("files (-want +got), rewrite the golden file with -update:\n%s", diff)
	}
}
