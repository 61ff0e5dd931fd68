package deploy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/etcd/discovery"
	"devctl/internal/pki"
)

// TestCheckCertificates checks the certificate of a service. A request for other passwords does not repeat it.
func TestCheckCertificates(t *testing.T) {
	t.Parallel()
	own, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	var h API
	h.Store = controllertest.Lead(t).Store
	if _, err := h.Etcd.Put(t.Context(), discovery.SecretKey("app-stored"), own.Cert+own.Key); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		secret string
		sent   map[string]string
		good   bool
	}{
		"a new one":              {"app-new", map[string]string{"app-new": own.Cert + own.Key}, true},
		"nonsense":               {"app-new", map[string]string{"app-new": "nonsense"}, false},
		"none":                   {"app-new", nil, false},
		"the stored one":         {"app-stored", nil, true},
		"nonsense instead of it": {"app-stored", map[string]string{"app-stored": "nonsense"}, false},
	} {
		d := api.Deployment{Services: []api.Service{{Name: "web", Certificate: "${secret:" + tc.secret + "}"}}}
		if err := h.checkCertificates(t.Context(), api.DeployRequest{Deployment: d, Secrets: tc.sent}); (err == nil) != tc.good {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestElasticDeploymentIsChecked(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*api.Deployment){
		"": func(*api.Deployment) {},
		`the deployment has elastic workers, so it must not list "worker-1"`: func(d *api.Deployment) { d.Nodes = append(d.Nodes, controllertest.Node(api.RoleWorker, 1, 20)) },
		`invalid network of elastic workers "here"`:                          func(d *api.Deployment) { d.Workers.Network = "here" },
	} {
		d := controllertest.ElasticDeployment()
		change(&d)
		err := checkDeployment(controllertest.Stack, api.DeployRequest{Deployment: d})
		if want == "" && err != nil || want != "" && (err == nil || err.Error() != want) {
			t.Errorf("error = %v, want %s", err, want)
		}
	}
}

func TestRollbackRefusals(t *testing.T) {
	t.Parallel()
	d := controllertest.Deployment(1, 0)
	d.Endpoint.Platform = "aws"
	port := func(n int) []api.ServicePort { return []api.ServicePort{{Target: 80, Published: n}} }
	d.Services = []api.Service{{Name: "web", Image: "web:2", Ports: port(80)}}
	for name, tc := range map[string]struct {
		old  api.Service
		role api.AccessRole
		want string
	}{
		"an old archive":               {api.Service{Archive: "${secret:app-web-image}", Ports: port(80)}, api.Operator, ""},
		"an operator and a lost right": {api.Service{CapAdd: []string{"SYS_ADMIN"}}, api.Operator, "an admin must deploy this"},
		"an admin and a lost right":    {api.Service{CapAdd: []string{"SYS_ADMIN"}}, api.Admin, ""},
		"a closed port":                {api.Service{Ports: port(81)}, api.Admin, "port 81"},
	} {
		tc.old.Name, tc.old.Image = "web", "web:1"
		got := strings.Join(rollbackRefusals(d, []api.Service{tc.old}, tc.role), "; ")
		if !strings.Contains(got, tc.want) || tc.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestCheckRecovery(t *testing.T) {
	t.Parallel()
	of := func(backup string, services int) *api.Deployment {
		return &api.Deployment{Backups: api.BackupSpec{Recovering: backup}, Services: make([]api.Service, services)}
	}
	for name, tc := range map[string]struct {
		now, next          *api.Deployment
		recovered, allowed bool
	}{
		"a new stack":            {nil, of("a", 0), false, true},
		"it continues":           {of("a", 0), of("a", 0), false, true},
		"it ends":                {of("a", 0), of("", 1), true, true},
		"its end is repeated":    {of("", 1), of("", 1), true, true},
		"no recovery":            {of("", 0), of("", 1), false, true},
		"a stack that runs":      {of("", 1), of("a", 0), false, false},
		"another backup":         {of("a", 0), of("b", 0), false, false},
		"a colleague's up":       {of("a", 0), of("", 0), false, false},
		"an operator's services": {of("a", 0), of("a", 1), false, false},
	} {
		if err := checkRecovery(api.DeployRequest{Deployment: *tc.next, Recovered: tc.recovered}, tc.now); (err == nil) != tc.allowed {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSendAssigned(t *testing.T) {
	t.Parallel()
	files := []api.File{{Path: "/routes", Content: strings.Repeat("x", 1<<20)}}
	for _, tc := range []struct {
		url           string
		nodes, copies int
	}{{"/", 2, 2}, {"/?shared", 300, 1}, {"/", 300, 0}} {
		w := httptest.NewRecorder()
		all := slices.Repeat([]api.Assignment{{Files: files, Shared: api.Share(files)}}, tc.nodes)
		err := sendAssigned(w, httptest.NewRequest(http.MethodGet, tc.url, nil), api.Assigned{Assignments: all})
		if copies := w.Body.Len() >> 20; copies != tc.copies || (err != nil) != (copies == 0) {
			t.Errorf("%+v: got %d copies and %v", tc, copies, err)
		}
	}
}

func TestCheckSize(t *testing.T) {
	t.Parallel()
	for want, d := range map[string]api.Deployment{
		"<nil>":          controllertest.Deployment(500, 200),
		"501 workers":    controllertest.Deployment(501, 0),
		"702 nodes":      controllertest.Deployment(500, 201),
		"5001 instances": {Services: []api.Service{{Instances: 5001}}},
		"1000 workers":   {Workers: &api.ElasticWorkers{Min: 1000}},
	} {
		if got := fmt.Sprint(checkSize(nil, d)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestLargerStackCannotGrow(t *testing.T) {
	t.Parallel()
	before := controllertest.Deployment(500, 210)
	for data, refused := range map[int]bool{205: false, 210: false, 211: true} {
		if err := checkSize(&before, controllertest.Deployment(500, data)); (err != nil) != refused {
			t.Errorf("%d data nodes: %v", data, err)
		}
	}
}
