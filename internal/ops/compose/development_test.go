package compose

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/ops/drafts"
)

func TestDevelopmentServersAreNoted(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]bool{
		"./manage.py runserver 0.0.0.0:8000": true, "flask --app shop run": true, "uvicorn shop:app --reload": true, "npm run dev": true,
		"gunicorn shop.wsgi": false, "npm run devops": false, "flask db upgrade": false, "worker --reload-extra-file a": false,
	} {
		spec, _ := productionWith(t, "command: "+command, nil)
		if notes, _ := Remarks(spec, nil); strings.Contains(fmt.Sprint(notes), "which is for development") != want {
			t.Errorf("%s: %v", command, notes)
		}
	}
}

func TestReplaceableDatabases(t *testing.T) {
	t.Parallel()
	const url = "environment: {DATABASE_URL: 'postgres://a:b@db:5432/shop'}"
	for name, tc := range map[string]struct {
		web, more string
		want      map[string]map[string]string // the new variables of web, by the database's service
	}{
		"its URL": {web: url + ", command: rails db:migrate", want: map[string]map[string]string{"db": {"DATABASE_URL": "${DATABASE_URL}"}}},
		"URLs with other names": {
			web:  "environment: {BROKER: 'redis://redis:6379/0', CACHE: 'redis://redis/10', QUEUE_CONNECTION: redis}",
			want: map[string]map[string]string{"redis": {"BROKER": "${REDIS_URL}", "CACHE": "${REDIS_URL}/10"}},
		},
		"its host by itself":    {web: "environment: {DATABASE_URL: 'postgres://db/shop', DB_HOST: db}"},
		"its host in a command": {web: url + ", command: wait-for db:5432"},
		"another scheme":        {web: "environment: {DATABASE_URL: 'postgresql+psycopg://db/shop'}"},
		"two databases in it":   {web: "environment: {A: 'postgres://db/a', B: 'postgres://db/b'}"},
		"no URL":                {web: "depends_on: [db]"},
		"two servers":           {web: url, more: ", other: {image: postgres}"},
	} {
		_, dir := productionWith(t, tc.web+"}, db: {image: 'postgres:17'}"+tc.more+", redis: {image: redis", nil)
		app := drafts.App{Parts: []drafts.AppPart{{Files: []string{filepath.Join(dir, "compose.yaml")}}}}
		if err := Survey(&app, "prod", nil); err != nil {
			t.Fatal(err)
		}

		var got map[string]map[string]string
		for _, db := range app.Parts[0].Databases {
			put(&got, db.Service, db.Clients[0].Variables)
		}
		if diff := cmp.Diff(tc.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
