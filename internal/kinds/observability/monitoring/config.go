package monitoring

import (
	_ "embed"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"text/template"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// File is a file in the folder of a program.
type File struct{ Name, Content string }

const rulesFile = "rules.yml"

//go:embed config.yml.tmpl
var configText string

var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{"quote": strconv.Quote}).Parse(configText))
})

func render[T scraper | credentials](name string, values T) string {
	var text strings.Builder
	if err := templates().ExecuteTemplate(&text, name, values); err != nil {
		panic(err) // the template and the fields are constant
	}
	return text.String()
}

// credentials are the paths of a program's certificates.
type credentials struct {
	Authority, Certificate, Key string
	ServerName                  string // empty if the servers' certificates have their addresses
}

func credentialsOf(unit string) credentials {
	own := units.Config(unit, certificateFile)
	return credentials{Authority: authorityFile, Certificate: own, Key: own}
}

// Clients returns the names in the certificates that the programs accept.
func (credentials) Clients() string { return api.ControllerName + ", " + certificateName }

// String returns the TLS settings of a client, as YAML.
func (c credentials) String() string {
	return fmt.Sprintf("{ca_file: %q, cert_file: %q, key_file: %q, server_name: %q}", c.Authority, c.Certificate, c.Key, c.ServerName)
}

// scraper describes a Prometheus. Only a stack's own one has Servers and Alertmanagers.
type scraper struct {
	Stack                               string
	TLS                                 credentials
	Samples                             int64 // that one instance of a service may have
	Controllers, Servers, Alertmanagers []target
}

type target struct{ Name, Address string }

func targets(nodes []api.Identity, port int) []target {
	return lists.Map(nodes, func(n api.Identity) target { return target{n.Name, kind.HostPort(n.Address, port)} })
}

func (h host) prometheusConfig() string {
	return render("inside", scraper{
		Stack: h.d.Stack, TLS: credentialsOf(api.PrometheusUnit), Controllers: targets(kind.Group(h.d.Nodes, api.RoleMain), api.ControllerPort),
		Servers: targets(h.all, api.PrometheusPort), Alertmanagers: targets(h.all, api.AlertmanagerPort), Samples: sampleLimit(h.d),
	})
}

const (
	maxSamples = 5000
	// seriesMemory is how many bytes of Prometheus' limit a series of a service gets. About half of it is left for those of the stack.
	seriesMemory = 8 << 10
)

// sampleLimit shares Prometheus' memory among the instances that have metrics.
func sampleLimit(d api.Target) int64 {
	instances := 0
	for _, s := range d.Services {
		if s.Metrics.Port > 0 {
			instances += max(s.MaxInstances(), kind.Bit(s.Global)*len(d.ServiceWorkers()))
		}
	}
	share := kind.Value[int64](d.Deployment, memorySetting) / seriesMemory / int64(max(1, instances))
	return min(max(1, share), maxSamples) // 0 would turn the limit off
}

// OutsideConfig is the name of the configuration among the OutsideFiles.
const OutsideConfig = "prometheus.yml"

// OutsideFiles returns the files with which a team's own Prometheus scrapes a stack through its controllers.
func OutsideFiles(access api.AccessFile) []File {
	s := scraper{Stack: access.Stack, Samples: maxSamples, TLS: credentials{"ca.crt", "client.crt", "client.key", api.ControllerName}}
	for _, address := range access.Controllers {
		s.Controllers = append(s.Controllers, target{address, address})
	}
	return []File{
		{s.TLS.Authority, access.CACert}, {s.TLS.Certificate, access.Cert}, {s.TLS.Key, access.Key},
		{OutsideConfig, OutsideHeader + render("jobs", s) + "\n"},
	}
}

// OutsideHeader is the first line of that configuration.
const OutsideHeader = "# Scrapes a stack through its controllers. Rendered by devctl.\n"
