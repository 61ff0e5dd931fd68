package compose

import (
	"strings"
	"testing"

	"devctl/api"
)

func TestPostgresKey(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		`x-devctl: {postgres: shop/reports}`:                         "",
		`x-devctl: {postgres: "x'; DROP TABLE y"}`:                   "services.web.x-devctl.postgres: must be SERVER or SERVER/DATABASE",
		`x-devctl: {postgres: ""}`:                                   "is not a name",
		`x-devctl: {postgres: true}`:                                 "has the wrong type, must be like NAME",
		`x-devctl: {postgres: shop}, environment: {DATABASE_URL: x}`: "sets DATABASE_URL",
		`x-devctl: {postgres: shop}, ports: ["32000:80"]`:            "publishes port 32000, as PostgreSQL does",
	} {
		spec := team(files(t, map[string]string{"team.yaml": "services: {web: {image: web, " + keys + "}}"}))
		services, err := Load(spec, nil, &Vault{})
		switch {
		case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%s: got %v, want %q", keys, err, want)
		case want == "" && (err != nil || services[0].Postgres != "shop/reports"):
			t.Errorf("%s: got %+v, %v", keys, services, err)
		case want == "" && len(WithServices(*spec, nil).RoleImages()[api.RoleData]) != len(spec.RoleImages()[api.RoleData])+1:
			t.Errorf("%s: the stack gets no image for it", keys)
		}
	}
}
