// Package postgreshost chooses the nodes for the copies of PostgreSQL servers, and runs them there. It also connects services to their
// databases.
package postgreshost

import (
	"regexp"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// Setting is the key of the spec that gives the nodes PostgreSQL although no service names a database.
const Setting = "devctl:postgres"

// Image is the name of the image with PostgreSQL, Patroni and pgBackRest.
const Image = "postgres"

// Kind is what nodes do for PostgreSQL servers.
var Kind = kind.Kind{
	Units: Units,
	Spec: kind.Spec{
		Settings: []kind.Setting{{Key: Setting, Want: "a mapping, for example {} or {extensions: [postgis]}",
			Doc: "Gives the nodes PostgreSQL, for `devctl postgres create`. `{}` turns it on. A service with `x-devctl.postgres` does so too."},
			extensionsSetting},
		Images: wantedImages,
		Ports:  ports,
	},
	Admission: kind.Admission{Obstacles: obstacles},
	Rollout:   kind.Rollout{Independent: api.IsPostgres},
	Replicas:  kind.Replicas{Part: part},
	Access:    kind.Access{Rights: rights},
	Health:    kind.Health{Metrics: metrics},
	Agent:     kind.Agent{Probe: probe, Measure: measure},
	Commands:  commands,
}

// Wanted reports whether the spec or a service asks for PostgreSQL.
func Wanted(d api.Deployment) bool {
	return kind.Value[bool](d, Setting) || slices.ContainsFunc(d.Services, func(s api.Service) bool { return s.Postgres != "" })
}

// On reports whether the nodes can run PostgreSQL.
func On(d api.Deployment) bool { return d.Images.Ref(Image) != "" }

func wantedImages(d api.Deployment) []kind.Image {
	if !Wanted(d) {
		return nil
	}
	return []kind.Image{{Name: Image, Role: api.RoleData, Sources: Sources(extensions(d))}}
}

func ports(d api.Deployment) []kind.Port {
	if !Wanted(d) && !On(d) {
		return nil
	}
	const user = "PostgreSQL"
	out := []kind.Port{kind.Open("postgres", api.RoleWorker, api.FirstPostgresPort, api.LastPostgresPort, kind.Clients).Of(user)}
	if !d.HasDataDisks() {
		return append(out, kind.Open("postgres-copies", api.RoleWorker, postgres.FirstPort, postgres.LastPort).Of(user))
	}
	return append(out, kind.Open("postgres-copies", api.RoleData, postgres.FirstPort, postgres.FirstBridgePort-1, api.Roles()...))
}

var password = regexp.MustCompile(`\$\{secret:(` + postgres.SecretPrefix + `[^}]+)\}`)

// rights gives a node the passwords that its units use, and the keys of the servers of which it has a copy.
func rights(_ api.Role, assigned []api.Assignment) (out []kind.Right) {
	for _, a := range assigned {
		if keys := postgres.KeysOf(a); keys != "" {
			out = append(out, kind.Right{Key: keys, Prefix: true, Write: true})
		}
		if a.Unit == postgres.BridgeName {
			out = append(out, kind.ReadSecrets(api.SecretEndpoint, postgres.CertificatePrefix+a.Node)...)
		}
		if a.Instance != nil {
			out = append(out, kind.ReadSecrets(kind.SecretsIn(a, password)...)...)
		}
	}
	return out
}

// part lets the copies of a server change one at a time. Each has all its data.
func part(a api.Assignment) int { return kind.Bit(api.IsPostgres(a.Service) && !a.Once()) }
