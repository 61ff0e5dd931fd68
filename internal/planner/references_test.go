package planner

import (
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/redis/redishost"
	"devctl/internal/postgres"
)

func TestReferencesBecomeValues(t *testing.T) {
	t.Parallel()
	d := withShop(running(3))
	d.Servers = []api.RedisServer{{Name: "cache", Port: 30000, Memory: 1 << 20, Linked: true}}
	s := &d.Services[0]
	s.Server = "cache"
	s.Environment = map[string]string{
		"DB_URL":       "${DATABASE_URL}",
		"DATABASE_URL": "${DATABASE_URL}&pool=5",
		"BOTH":         "${PGHOST}:${PGPORT} ${REDIS_USERNAME}:${REDIS_PASSWORD}@${REDIS_HOST}:${REDIS_PORT}",
		"PLAIN":        "${PGHOST}",
	}
	s.Process.Texts = map[string]string{"CONFIG": "user=${PGUSER}\npassword=${PGPASSWORD}"}
	s.Expanded = []string{"BOTH", "CONFIG", "DATABASE_URL", "DB_URL"}
	all := Assignments(d, nil)
	at := slices.IndexFunc(all, func(op Operation) bool { return op.Assignment.Service == s.Name && op.Assignment.Instance != nil })
	var files strings.Builder
	for _, f := range all[at].Assignment.Files {
		files.WriteString("\n" + f.Content + "\n")
	}
	password := postgres.Placeholder(d.Postgres[0], "shop")
	url := d.Postgres[0].URL(d.Endpoint.Address, "shop", password)
	ofRedis := "${secret:" + redishost.SecretPrefix + redishost.SecretID(d.Servers[0]) + "}"
	for _, line := range []string{
		"DB_URL=" + url,
		"DATABASE_URL=" + url + "&pool=5",
		"BOTH=198.18.0.10:32000 default:" + ofRedis + "@198.18.0.10:30000",
		"PLAIN=${PGHOST}",
		"user=shop\npassword=" + password,
	} {
		if !strings.Contains(files.String(), "\n"+line+"\n") {
			t.Errorf("the files lack %q:%s", line, &files)
		}
	}
	if text := all[at].Assignment.Text; strings.Contains(text, "${secret:") || strings.Contains(files.String(), "REDIS_HOST") {
		t.Errorf("the unit has a secret, or it gets a variable that it has not asked for:\n%s%s", text, &files)
	}
	if s.Environment["DB_URL"] != "${DATABASE_URL}" {
		t.Errorf("the deployment has changed to %q", s.Environment)
	}
}
