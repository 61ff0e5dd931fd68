package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestReplicatedFolders(t *testing.T) {
	t.Parallel()
	const shared = "uploads: {x-devctl: {replicated: true}}"
	long := strings.Repeat("x", 65)
	for _, tc := range []struct{ service, volume, want string }{
		{"image: wiki, volumes: ['uploads:/images:ro'], scale: 2", shared, "folder uploads at /images, read-only true, 0 volumes"},
		{"image: wiki, volumes: ['uploads:/images'], deploy: {update_config: {order: start-first}}", shared, "folder uploads at /images"},
		{"image: wiki, volumes: ['uploads:/data']", shared, "folder uploads at /data"},
		{"image: postgres, volumes: ['uploads:/var/lib/postgresql-dumps']", shared, "folder uploads at"},
		{"image: wiki, volumes: ['uploads:/x']", "uploads: {x-devctl: {replicated: false}}", "1 volumes"},

		{"image: db, volumes: ['uploads:/var/lib/postgresql/data/']", shared, "at /var/lib/postgresql, where a database"},
		{"image: db, volumes: ['uploads:/var/lib/mysql']", shared, "where a database"},
		{"image: db, volumes: ['uploads:/bitnami']", shared, "where a database"},
		{"image: db, volumes: ['uploads:/x']", "uploads: {name: team_postgres-a1-1, x-devctl: {replicated: true}}", "under this name"},
		{"image: 'redis:7', volumes: ['uploads:/data']", shared, "where a database"},
		{"image: db, volumes: ['uploads:/pg'], environment: {PGDATA: /pg/17}", shared, "where a database"},
		{"image: wiki, volumes: ['uploads:/x'], deploy: {mode: global}", shared, "is global"},
		{"image: wiki, volumes: ['uploads:/x']", "uploads: {x-devctl: {replicated: true, per_instance: true}}", "or {replicated: true}"},
		{"image: wiki, volumes: ['uploads:/x']", "uploads: {x-devctl: {replicated: 3}}", "or {replicated: true}"},
		{"image: wiki, volumes: ['uploads:/x']", "uploads: {name: " + long + ", x-devctl: {replicated: true}}", "at most 64 characters"},
	} {
		services, err := Load(team(files(t, map[string]string{"team.yaml": "services: {a: {" + tc.service + "}}\nvolumes: {" + tc.volume + "}"})), nil, &Vault{})
		got := fmt.Sprint(err)
		for _, s := range services {
			got = ""
			for _, v := range s.Folders {
				got += fmt.Sprintf("folder %s at %s, read-only %v, ", v.Name, v.Target, v.ReadOnly)
			}
			got += fmt.Sprint(len(s.Volumes), " volumes")
		}
		if !strings.Contains(got, tc.want) {
			t.Errorf("%s, %s:\n got %s\nwant %s", tc.service, tc.volume, got, tc.want)
		}
	}
}
