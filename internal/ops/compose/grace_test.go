package compose

import (
	"strings"
	"testing"
)

func TestDatabasesHaveAMinuteToStop(t *testing.T) {
	t.Parallel()
	paths := files(t, map[string]string{"compose.yaml": `services:
  db: {image: "mysql:8.4", volumes: ["db:/var/lib/mysql"]}
  dump: {image: "mysql:8.4", command: [sleep, infinity], volumes: ["db:/var/lib/mysql:ro"]}
  hurried: {image: "mongo:8", stop_grace_period: 5s, volumes: ["mongo:/data/db"]}
  web: {image: nginx, volumes: ["uploads:/uploads"]}
volumes: {db: , mongo: , uploads: }
`})
	services, err := Load(team(paths), nil, &Vault{})
	if err != nil {
		t.Fatal(err)
	}

	want := map[string]int{"db": 60, "dump": 10, "hurried": 5, "web": 10}
	for _, s := range services {
		if s.StopGrace != want[s.Name] {
			t.Errorf("%s has %d seconds, want %d", s.Name, s.StopGrace, want[s.Name])
		}
	}
}

func TestNotesOnStopsAndRings(t *testing.T) {
	t.Parallel()
	const shell = "write `exec` in front of its last command"
	for keys, want := range map[string]string{
		`command: [sh, -c, "echo preparing && node job.js"]`:                                   "a.command: runs a shell",
		`init: true, command: /bin/sh -ec "bundle exec sidekiq"`:                               shell,
		`entrypoint: [tini, --, sh, -c], command: ["node job.js"]`:                             shell,
		`entrypoint: [/start.sh], command: [npm, start]`:                                       "a.command: runs npm",
		`entrypoint: [sh, -c, "./prepare; exec npm run worker"]`:                               "a.entrypoint: runs npm",
		`command: [sh, -c, "echo preparing && A=b exec node job.js"]`:                          "",
		`command: [sh, -c, "trap 'kill 0' TERM; a & b & wait"]`:                                "",
		`command: [sh, -c, "while ./job; do sleep 1; done"]`:                                   "",
		`command: [bash, -c, "node job.js"]`:                                                   "",
		`command: [nginx, -c, /etc/nginx.conf]`:                                                "",
		`command: [npm, run, migrate], restart: "no"`:                                          "",
		`stop_grace_period: 90s`:                                                               "can pause the service for 90s",
		`stop_grace_period: 90s, x-devctl: {singleton: true}`:                                  "",
		`stop_grace_period: 90s, deploy: {replicas: 2}`:                                        "",
		`stop_grace_period: 90s, deploy: {update_config: {order: stop-first}}`:                 "",
		`image: cassandra, environment: {CASSANDRA_SEEDS: a-1}`:                                "set CASSANDRA_LISTEN_ADDRESS",
		`image: cassandra, environment: {CASSANDRA_SEEDS: a-1, CASSANDRA_LISTEN_ADDRESS: a-1}`: "",
	} {
		if !strings.HasPrefix(keys, "image") {
			keys = "image: a, " + keys
		}
		got := notesOf(t, map[string]string{"team.yaml": "services: {a: {" + keys + "}}"})
		if !strings.Contains(got, want) || (want == "") != (got == "") {
			t.Errorf("%s: got the notes %q, want %q", keys, got, want)
		}
	}
}
