package compose

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/compose-spec/compose-go/v2/schema"
	"github.com/compose-spec/compose-go/v2/tree"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"devctl/api"
	"devctl/images"
	"devctl/internal/api/servicekey"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
	"devctl/stacks"
)

// files writes files to a folder and returns the paths of those that are Compose files.
func files(t *testing.T, content map[string]string) []string {
	t.Helper()
	dir := t.TempDir()
	var out []string
	for name, text := range content {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(name, ".yaml") {
			out = append(out, path)
		}
	}
	slices.Sort(out)
	return out
}

// team returns the spec of a local stack with these Compose files.
func team(files []string) *stacks.Spec {
	return &stacks.Spec{
		Stack: "team", Provider: stacks.ProviderLocal, Services: files, Network: stacks.Network{CIDR: "198.18.0.0/24", Zones: []string{"a"}},
		Redis: stacks.Redis{Shards: 3}, Endpoint: stacks.Endpoint{Port: 7010, StatsPort: 7020},
	}
}

// TestCheck tells mistakes from what only this machine lacks.
func TestCheck(t *testing.T) {
	t.Parallel()
	for text, mistake := range map[string]bool{
		"services: {web: {image: web}}":                                                 false,
		"services: {web: {image: web, nmae: x}}":                                        true,
		"services: {web: {image: web, depends_on: [db]}}":                               true,
		"services: {web: {image: web, ports: ['7010:80']}}":                             true,
		"services: {web: {image: web, environment: [KEY]}}":                             false,
		"services: {web: {image: $IMAGE}}":                                              false,
		"services: {web: {image: '${IMAGE:?}'}}":                                        false,
		"services: {web: {image: web, env_file: absent}}":                               false,
		"services: {web: {image: web, secrets: [a]}}\nsecrets: {a: {file: absent}}":     false,
		"services: {web: {image: web, secrets: [a]}}\nsecrets: {a: {environment: KEY}}": false,
	} {
		if err := Check(team(files(t, map[string]string{"team.yaml": text})), nil); (err != nil) != mistake {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestLoad(t *testing.T) {
	t.Parallel()
	paths := files(t, map[string]string{
		".env":           "COLOUR=green\nSIZE=large\n",
		"web/Dockerfile": "FROM scratch\n",
		"web/vars":       "MODE=fast\nCOLOUR=red\n",
		"team.yaml": `
services:
  web:
    build: {context: ./web, args: {VERSION: "2", SIZE: }}
    command: serve --port 8080
    environment: {COLOUR: "${COLOUR}", SIZE: "${SIZE}", PRICE: "5$$"}
    secrets: [password, {source: token, target: /etc/token, mode: 0400, uid: "1000"}]
    configs: [motd]
    env_file: web/vars
    ports: ["80:8080", {target: 8443, published: "443", app_protocol: http}]
    expose: ["9090"]
    healthcheck: {test: "wget -qO- http://127.0.0.1:8080", interval: 5s, retries: 2, start_interval: 2s}
    depends_on: [db]
    stop_grace_period: 1m30s
    networks: {front: {aliases: [www, web]}, default: }
    mem_limit: 64m
    deploy: {update_config: {order: start-first, monitor: 20s}}
    cpus: 0.5
    volumes: ["./web/vars:/etc/vars:ro"]
    ulimits: {nofile: {soft: 10, hard: 20}, nproc: 5}
  db:
    image: postgres:17
    expose: [5432]
    restart: always
    container_name: postgres
    networks: [default]
    deploy: {resources: {limits: {memory: 1g}}}
    volumes: ["data:/var/lib/postgresql/data"]
  debug:
    image: shell
    profiles: [debug]
volumes: {data: }
networks: {front: }
secrets:
  password: {file: web/password}
  token: {environment: SIZE}
configs:
  motd: {content: "hello $$USER"}
`,
		"web/password": "geheim\n",
		"zoo.yaml":     "services: {web: {scale: 3}}\n",
	})
	vault := &Vault{Key: []byte("key")}
	got, err := Load(team(paths), []string{"SIZE=small"}, vault)
	if err != nil {
		t.Fatal(err)
	}
	var sent []api.Service
	for _, s := range got {
		s.Service.Image = images.ServiceRef(s.Name, "sha256:0123456789abcdef")
		sent = append(sent, s.Service)
	}
	if refusals := kinds.Refusals(api.Deployment{}, sent); len(refusals) > 0 {
		t.Errorf("an operator may not deploy this: %q", refusals)
	}
	for i, s := range got { // show what the nodes will get
		got[i].SecretTexts = lists.Map(s.SecretTexts, vault.open)
		for name, value := range s.Environment {
			s.Environment[name] = vault.open(value)
		}
		for i, f := range s.Files {
			s.Files[i].Content = vault.open(f.Content)
		}
	}
	dir := filepath.Dir(paths[0])
	want := []Service{
		{
			Service: api.Service{Name: "db", Aliases: []string{"postgres"}, Patience: 120, Memory: 1 << 30, Instances: 1, Environment: map[string]string{}, StopGrace: 60, Ports: []api.ServicePort{{Target: 5432}},
				Volumes: []api.Volume{{Name: "data", Target: "/var/lib/postgresql/data"}}},
			Source: images.Service{From: "postgres:17"},
		},
		{
			Service: api.Service{
				Name: "web", Aliases: []string{"www"}, Memory: 64 << 20, CPUs: 0.5, Instances: 3, Command: []string{"serve", "--port", "8080"},
				Environment: map[string]string{"COLOUR": "(secret) green", "SIZE": "(secret) small", "PRICE": "5$", "MODE": "(secret) fast"},
				Files: []api.File{
					{Path: "/etc/vars", Mode: 0o444, Content: "MODE=fast\nCOLOUR=red\n"},
					{Path: "/motd", Mode: 0o444, Content: "hello $USER"},
					{Path: "/run/secrets/password", Mode: 0o444, Content: "(secret) geheim\n"},
					{Path: "/etc/token", Mode: 0o400, UID: 1000, Content: "(secret) small"},
				},
				SecretTexts: []string{"(secret) geheim\n", "(secret) small"},
				StartFirst:  true, Order: api.OrderOfService, Patience: 20,
				Ports: []api.ServicePort{{Target: 8080, Published: 80}, {Target: 8443, Published: 443, HTTP: true}, {Target: 9090}},
				Health: &api.HealthCheck{
					Command: []string{"/bin/sh", "-c", "wget -qO- http://127.0.0.1:8080"}, Interval: 5 * time.Second, Timeout: 30 * time.Second, Retries: 2,
					StartInterval: 2 * time.Second,
				},
				DependsOn: []api.Dependency{{Service: "db"}}, StopGrace: 90, Ulimits: []string{"nofile=10:20", "nproc=5:5"},
			},
			Source: images.Service{Build: &images.Build{
				Services: []string{"web"},
				Context:  filepath.Join(dir, "web"), Dockerfile: filepath.Join(dir, "web", "Dockerfile"), Args: map[string]string{"VERSION": "2", "SIZE": "small"},
				Private: images.Private{Paths: []string{realPath(dir + "/web/password"), realPath(dir + "/web/vars")}, Litter: litter},
			}, Check: images.CheckUse{Interval: 5 * time.Second, StartInterval: 2 * time.Second, Retries: 2}},
		},
	}
	if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(images.Private{}, "Git")); diff != "" {
		t.Errorf("services (-want +got):\n%s", diff)
	}
}

// open replaces a placeholder.
func (v *Vault) open(text string) string {
	for name, value := range v.Values {
		text = strings.ReplaceAll(text, "${secret:"+name+"}", "(secret) "+value)
	}
	return text
}

const noEffect = "has no effect here: write it directly in a service or a secret, or at the top of a file that the spec names"

// TestEgressOfIncludedFile checks that a restriction is not lost. Compose's library only takes the services from such a file.
func TestEgressOfIncludedFile(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"include: [db.yml]", "services: {db: {extends: {file: db.yml, service: db}}}"} {
		paths := files(t, map[string]string{"team.yaml": text, "db.yml": "services: {db: {image: db}}\nx-devctl: {egress: []}"})
		if _, err := Load(team(paths), nil, &Vault{}); err == nil || !strings.Contains(err.Error(), "db.yml:2:1: x-devctl: "+noEffect) {
			t.Errorf("%s: the error is %v", text, err)
		}
	}
}

func TestRawEnvFile(t *testing.T) {
	t.Parallel()
	paths := files(t, map[string]string{
		"team.yaml": "services: {db: {image: db, env_file: [{path: vars, format: raw}]}}", "vars": "# a=b\n\nKEY=\"a$b=c\"\r\nOURS\nMISSING\n",
	})
	vault := &Vault{}
	services, err := Load(team(paths), []string{"OURS=1"}, vault)
	if err != nil {
		t.Fatal(err)
	}
	if got := vault.open(fmt.Sprint(services[0].Environment)); got != `map[KEY:(secret) "a$b=c" OURS:(secret) 1]` {
		t.Errorf("the environment is %s", got)
	}
}

// TestImageOfAnotherService checks that a service gets the image that another one builds, and not one of this name from elsewhere.
func TestImageOfAnotherService(t *testing.T) {
	t.Parallel()
	paths := files(t, map[string]string{"Dockerfile": "FROM scratch", "team.yaml": "services: {db: {image: db}, jobs: {image: 'app:latest'}, web: {build: ., image: app}}"})
	got, err := Load(team(paths), nil, &Vault{})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]images.Service{{From: "db"}, got[2].Source}, []images.Service{got[0].Source, got[1].Source}, cmpopts.IgnoreFields(images.Private{}, "Git")); diff != "" {
		t.Errorf("images (-want +got):\n%s", diff)
	}
}

func TestMountedFiles(t *testing.T) {
	t.Parallel()
	for mode, want := range map[os.FileMode]api.File{
		0o644: {Path: "/file", Mode: 0o444, Content: "text"},
		0o755: {Path: "/file", Mode: 0o555, Content: "text"},
		0o600: {Path: "/file", Mode: 0o444, Content: "(secret) text"},
	} {
		paths := files(t, map[string]string{"file": "text", "team.yaml": "services: {web: {image: web, volumes: ['./file:/file:ro']}}"})
		if err := os.Chmod(filepath.Join(filepath.Dir(paths[0]), "file"), mode); err != nil {
			t.Fatal(err)
		}
		vault := &Vault{}
		services, err := Load(team(paths), nil, vault)
		if err != nil {
			t.Fatal(err)
		}
		got := services[0].Files[0]
		if got.Content = vault.open(got.Content); got != want {
			t.Errorf("a file with mode %o becomes %+v, want %+v", mode, got, want)
		}
	}
}

// TestValuesThatChangeNothing checks that a file can say what devctl does anyway.
func TestValuesThatChangeNothing(t *testing.T) {
	t.Parallel()
	load := func(text string) []Service {
		services, err := Load(team(files(t, map[string]string{"team.yaml": text})), nil, &Vault{})
		if err != nil {
			t.Fatal(err)
		}
		return services
	}
	want := load(`services:
  db: {image: db, ports: ["80:80"], volumes: ["data:/data"], x-devctl: {singleton: true}}
  job: {image: job, restart: "no"}
volumes: {data: }
`)
	got := load(`services:
  db:
    image: db
    ports: [{target: 80, published: "80", host_ip: 0.0.0.0, protocol: TCP}]
    volumes: ["data:/data"]
    x-devctl: {singleton: "${ALONE:-true}"}
    tty: false
    privileged: false
    pull_policy: missing
    sysctls: []
    deploy: {update_config: {parallelism: 1, failure_action: rollback}}
  job: {image: job, restart: "no", healthcheck: {test: [NONE]}}
  debug: {image: debug, profiles: [debug], pid: host}
volumes: {data: {driver: local}}
networks: {default: {driver: bridge, internal: false}}
x-devctl: {}
`)
	if !reflect.DeepEqual(want, got) {
		t.Errorf("got\n%+v\nwant\n%+v", got, want)
	}
}

func TestMistakes(t *testing.T) {
	t.Parallel()
	cases := map[string]struct{ text, want string }{
		"keys that devctl does not obey": {`
services:
  db:
    image: postgres
    hostname: db
    networks: {back: {link_local_ips: [169.254.8.8]}}
    deploy:
      resources: {reservations: {devices: [{capabilities: [gpu]}]}}
networks: {back: {driver: macvlan}}
`, `team.yaml:6:23: services.db.networks.back.link_local_ips: is not supported: remove it: a container has one interface for all its networks
team.yaml:8:34: services.db.deploy.resources.reservations.devices: is not supported: it needs the hardware of one machine` + oneMachine + `
team.yaml:9:19: networks.back.driver: is not supported: write bridge: other drivers need the network of one particular machine
`},
		"ports that do not exist": {"services:\n  a: {image: a, ports: [{target: 80, published: \"70000\"}]}\n  b: {image: b, expose: [0]}\n",
			"team.yaml:2:3: services.a: has the port 70000, must be from 1 to 65535\nteam.yaml:3:3: services.b: has the port 0, must be from 1 to 65535\n"},
		"a name twice": {"services: {a: {image: a, container_name: web}, web: {image: b}}",
			"team.yaml:1:12: services.a: has the other name \"web\", must be a host name that no other service has\n"},
		"an alias twice": {"services:\n  a: {image: a, container_name: db}\n  b: {image: b, networks: {default: {aliases: [db]}}}\nnetworks: {default: }\n",
			"team.yaml:3:3: services.b: has the other name \"db\", as a does: choose another one\n"},
		"the name of an external secret": {"services: {a: {image: a, secrets: [db]}}\nsecrets: {db: {external: true, name: prod}}\n",
			"team.yaml:2:32: secrets.db.name: is not supported for an external secret: remove it, and devctl generates the secret or runs its x-devctl.command\n"},
		"no image":       {"services: {web: {command: ls}}", "team.yaml:1:12: services.web: has neither an image nor a build context specified\n"},
		"an unknown key": {"services:\n  web:\n    image: web\n    prots: [80]\n", "team.yaml:4:5: services.web.prots: is not a key of Compose\n"},
		"no YAML":        {"services: [", "team.yaml:1: is not valid YAML: did not find expected node content\n"},
		"an empty file":  {"# nothing\n", "team.yaml: is empty, must be a mapping with the key services\n"},
		"variables": {"services:\n  web:\n    image: ${IMAGE}:${TAG:-1}\n    command: echo $$HOME $NAME\n",
			"team.yaml:3:12: the variable IMAGE is not set: add the line IMAGE=VALUE to .env.team\n" +
				"team.yaml:4:14: the variable NAME is not set: add the line NAME=VALUE to .env.team\n"},
		"a variable after one with a default": {"services:\n  web:\n    image: web\n    command: ${USER:-{app}}:${PASSWORD}@${HOST:-db}\n",
			"team.yaml:4:14: the secret PASSWORD is not set: run `devctl -s team secrets set PASSWORD`\n"},
		"a variable in a default": {"services:\n  web:\n    image: web\n    command: ${URL:-app:${PASSWORD}@db} ${TLS:+${CA}}\n",
			"team.yaml:4:14: the secret PASSWORD is not set: run `devctl -s team secrets set PASSWORD`\n"},
		"devctl's key in a wrong place": {"x-a: &a {x-devctl: {singleton: true}}\nservices:\n  a: {<<: *a, image: a}\n  b: {image: b, deploy: {x-devctl: {singleton: true}}}\n",
			"team.yaml:4:26: services.b.deploy.x-devctl: " + noEffect + "\n"},
		"ports": {"services:\n  a: {image: a, ports: [\"80:80\"]}\n  b: {image: b, ports: [\"80:81\", \"53:53/udp\", \"9000\"]}\n",
			"team.yaml:3:17: services.b.ports: publishes port 80, as a does: choose another one\n"},
		"a port of the stack": {"services:\n  a: {image: a, ports: [\"7010:80\"]}\n", "team.yaml:2:17: services.a.ports: publishes port 7010, as Redis does: choose another one\n"},
		"a path that is not absolute": {"services: {a: {image: a, volumes: [\"./x:in\"]}}",
			"team.yaml:1:26: services.a.volumes: has the target in, must be an absolute path\n"},
		"a name like an instance's": {"services: {a: {image: a, scale: 2}, a-2: {image: a}}", "team.yaml:1:37: services.a-2: is also the name of an instance of a: choose another one\n"},
		"a port of the nodes": {"services: {a: {image: a, ports: [\"9445:80\"]}}",
			"team.yaml:1:26: services.a.ports: publishes port 9445, as the agent does: choose another one\n"},
		"a variable's name": {"services: {a: {image: a, environment: {\"$${secret:x}\": y}}}",
			"team.yaml:1:26: services.a.environment: has the name \"$${secret:x}\", must be letters, digits and underscores\n"},
		"an invalid host name": {"services: {localhost: {image: a}}",
			"team.yaml:1:12: services.localhost: is not a host name that other services can use: choose another one\n"},
		"a singleton with two instances": {"services:\n  a:\n    image: a\n    scale: 2\n    x-devctl: {singleton: true}\n",
			"team.yaml:5:16: services.a.x-devctl.singleton: only works for a service that runs all the time, in one instance, and without start-first\n"},
		"two versions of a database": {"services:\n  a:\n    image: redis\n    volumes: [\"data:/data\"]\n    deploy: {update_config: {order: start-first}}\nvolumes: {data: }\n",
			"team.yaml:5:30: services.a.deploy.update_config.order: is start-first, must be stop-first: a database keeps its files in /data, and two versions would damage them\n"},
		"a volume everywhere": {"services:\n  a:\n    image: a\n    volumes: [\"data:/x\"]\n    deploy: {mode: global}\nvolumes: {data: }\n",
			"team.yaml:5:14: services.a.deploy.mode: is global, must be replicated for a service with volumes: a volume belongs to one worker\n"},
		"an unknown policy": {"services: {a: {image: a, restart: sometimes}}",
			"team.yaml:1:26: services.a.restart: is sometimes, must be always or unless-stopped, or \"no\" or on-failure for a service that ends by itself\n"},
		"certificates": {`services:
  a: {image: a, x-devctl: {certificate: stack}}
  b: {image: b, ports: ["80:80"], x-devctl: {certificate: none}}
  c: {image: c, ports: ["81:80"], x-devctl: {certificate: shop}}
secrets: {shop: {file: team.yaml}}
`, "team.yaml:2:28: services.a.x-devctl.certificate: only works for a service with published ports: use host_certificate for a host\n" +
			"team.yaml:3:46: services.b.x-devctl.certificate: is none, must be the name of a secret, or stack for the stack's own certificate\n" +
			"team.yaml:4:46: services.c.x-devctl.certificate: names shop, which must contain a certificate and its key as PEM: tls: failed to find any PEM data in certificate input\n"},
		"egress": {`services:
  a: {image: a, x-devctl: {egress: [203.0.113.7, 10.0.0.0/8, 10.1.0.0/16, "fd00::/8"]}}
  b: {image: b, x-devctl: {egress: none}}
  c: {image: c, cap_add: [cap_net_raw]}
x-devctl: {egress: [10.0.0.1/8]}
`, `team.yaml:2:28: services.a.x-devctl.egress: has "203.0.113.7", must be an IPv4 range, for example 192.0.2.0/24
team.yaml:2:28: services.a.x-devctl.egress: has 10.0.0.0/8 and 10.1.0.0/16, which overlap: remove the smaller one
team.yaml:2:28: services.a.x-devctl.egress: has "fd00::/8", must be an IPv4 range: the network has no IPv6
team.yaml:3:28: services.b.x-devctl.egress: has the wrong type, must be like [10.0.0.0/8]
team.yaml:4:17: services.c.cap_add: has cap_net_raw, which lets a program evade x-devctl.egress: remove one of the two
team.yaml:5:12: x-devctl.egress: has "10.0.0.1/8", must be 10.0.0.0/8: the bits after the prefix must be zero
`},
		"egress of the stack": {"services: {a: {image: a}}\nx-devctl: {singleton: true}\n", "team.yaml:2:1: x-devctl: must be {egress: [10.0.0.0/8]}\n"},
		"a service that ends": {`services:
  a: {image: a, depends_on: [b, c]}
  b: {image: b, restart: always, ports: ["80:80"], x-devctl: {schedule: "every day"}}
  c: {image: c, restart: "no"}
  d: {image: d, x-devctl: {schedule: "0 3 * * *", watch: [a]}}
  e: {image: e, x-devctl: {wach: [a]}}
  f: {image: f, x-devctl: {watch: [b, x], timeout: soon}}
  g: {image: g, x-devctl: {schedule: "TZ=Berlin 0 3 * * *"}}
  h: {image: h, x-devctl: {schedule: "0 3 31 4 *"}}
`, `team.yaml:2:17: services.a.depends_on.b: has a schedule or watch, so nothing can wait for it: remove it from depends_on
team.yaml:2:17: services.a.depends_on.c: ends by itself, so it needs the condition service_completed_successfully. If it is a server, give it restart: always
team.yaml:3:17: services.b.restart: is always, must be "no", on-failure or on-failure:TIMES for a service that ends by itself
team.yaml:3:34: services.b.ports: has no meaning for a service that ends by itself: remove it
team.yaml:3:63: services.b.x-devctl.schedule: is "every day", must be minute, hour, day of the month, month and day of the week, for example "30 3 * * *" in UTC or "TZ=Europe/Berlin 30 3 * * *"
team.yaml:5:17: services.d.x-devctl: has a schedule and watch, must have only one of them
team.yaml:6:17: services.e.x-devctl: must only have the keys alarm.cooldown, alarm.names, alarm.resolved, auth, autoscale.cpu, autoscale.down_after, autoscale.max, autoscale.min, certificate, check.expect, check.interval, check.path, check.tolerance, check.url, egress, environments, error_page, host, host_certificate, log_requests, login, metrics, port, postgres, redirect, redis, schedule, seed, shares, singleton, sticky, timeout, watch
team.yaml:7:28: services.f.x-devctl.watch: has "b", must be services that run all the time
team.yaml:7:28: services.f.x-devctl.watch: has "x", must be services that run all the time
team.yaml:7:43: services.f.x-devctl.timeout: is "soon", must be a time of 1s or more, for example 5m
team.yaml:8:28: services.g.x-devctl.schedule: has the unknown time zone "Berlin", must have one like Europe/Berlin or America/New_York
team.yaml:9:28: services.h.x-devctl.schedule: is "0 3 31 4 *", must be minute, hour, day of the month, month and day of the week, for example "30 3 * * *" in UTC or "TZ=Europe/Berlin 30 3 * * *"
`},
		"what would be misread": {`services:
  a: {image: a, x-devctl: {schedule: "${CRON:-}"}}
  b: {image: b, healthcheck: {test: [CMD-SHELL, pg_isready, -U, me]}}
  c: {image: c, x-devctl: {singleton: maybe}}
  d: {build: "https://example.com/d.git", volumes: [{type: npipe, target: /t}]}
  e: {image: e, x-devctl: {watch: []}}
x-devctl: {egress: }
`, `team.yaml:2:28: services.a.x-devctl.schedule: is "", must be minute, hour, day of the month, month and day of the week, for example "30 3 * * *" in UTC or "TZ=Europe/Berlin 30 3 * * *"
team.yaml:3:31: services.b.healthcheck.test: has several words after CMD-SHELL: write the command as one text, or use CMD
team.yaml:4:28: services.c.x-devctl.singleton: has the wrong type, must be like true
team.yaml:5:7: services.d.build: is a URL, must be a folder: clone the repository first
team.yaml:5:43: services.d.volumes: has the type npipe, must be volume, bind or tmpfs
team.yaml:6:28: services.e.x-devctl.watch: is empty: name a service, or turn this one off with profiles
team.yaml:7:1: x-devctl: must be {egress: [10.0.0.0/8]}
`},
		"a check": {`services:
  a: {image: a, x-devctl: {check: {url: "http://127.0.0.1/"}}}
  b: {image: b, expose: [80], x-devctl: {check: {url: "http://example.com/"}}}
  c: {image: c, expose: [80], healthcheck: {test: ls}, x-devctl: {check: {url: "http://localhost/", interval: 5, tolerance: -1}}}
  d: {image: d, expose: [80], healthcheck: {test: ls}, x-devctl: {check: {url: "http://localhost/", interval: 5ms, tolerance: -1}, timeout: 5s}}
`, `team.yaml:2:36: services.a.x-devctl.check.url: is "http://127.0.0.1/", must be http://127.0.0.1:PORT/PATH, with a port that the service has under ports or expose
team.yaml:3:50: services.b.x-devctl.check.url: is "http://example.com/", must be http://127.0.0.1:PORT/PATH, with a port that the service has under ports or expose
team.yaml:4:101: services.c.x-devctl.check.interval: has the wrong type, must be like 5s
team.yaml:5:67: services.d.x-devctl.check: only works for a service that runs all the time and has no healthcheck
team.yaml:5:101: services.d.x-devctl.check.interval: is "5ms", must be a time of 1s or more, for example 5m
team.yaml:5:116: services.d.x-devctl.check.tolerance: is -1, must be 1 or more
team.yaml:5:132: services.d.x-devctl.timeout: only works with schedule, watch or alarm
`},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			paths := files(t, map[string]string{"team.yaml": tc.text})
			spec := team(paths)
			next := "devctl docs compose lists the supported keys"
			if strings.Contains(tc.want, "is not set") { // a local stack only gets a note
				spec.Provider = stacks.ProviderAWS
				next = "devctl docs stacks explains variables and secrets"
			}
			_, err := Load(spec, nil, &Vault{})
			if err == nil {
				t.Fatal("it was accepted")
			}
			got := strings.NewReplacer("of "+filepath.Dir(paths[0]), "of DIR", filepath.Dir(paths[0])+"/", "").Replace(err.Error())
			if diff := cmp.Diff(tc.want+next, got); diff != "" {
				t.Errorf("error (-want +got):\n%s", diff)
			}
		})
	}
}

// TestLimitsOnClouds checks that a file is refused if clouds cannot run it as a local stack does.
func TestLimitsOnClouds(t *testing.T) {
	t.Parallel()
	paths := files(t, map[string]string{"team.yaml": `services:
  db:
    image: postgres:17
    volumes: ["data:/var/lib/postgresql/data"]
  shell: {image: a, ports: ["22:22"]}
volumes: {data: }
`})
	spec := team(paths)
	if _, err := Load(spec, nil, &Vault{}); err != nil {
		t.Errorf("a local stack refuses it: %v", err)
	}
	want := `team.yaml:4:5: services.db.volumes: has the volume data, but the stack has no disks for volumes: ` +
		"set devctl:nodes.data.disk in the spec, for example to 20GiB, and run `devctl up`" + `
team.yaml:5:21: services.shell.ports: publishes port 22, as SSH does: choose another one
devctl docs compose lists the supported keys`
	for _, spec.Provider = range []string{stacks.ProviderAWS, stacks.ProviderDigitalOcean} {
		_, err := Load(spec, nil, &Vault{})
		if err == nil {
			t.Fatalf("%s accepts it", spec.Provider)
		}
		if diff := cmp.Diff(want, strings.ReplaceAll(err.Error(), filepath.Dir(paths[0])+"/", "")); diff != "" {
			t.Errorf("error on %s (-want +got):\n%s", spec.Provider, diff)
		}
	}
	spec.Nodes.Data.Disk = stacks.GiB
	if _, err := Load(spec, nil, &Vault{}); err == nil || strings.Contains(err.Error(), "volume") {
		t.Errorf("with disks, only the port is wrong: %v", err)
	}
}

var update = flag.Bool("update", false, "rewrite the table in the docs")

// TestReference checks the table of keys in docs/reference/compose.md.
func TestReference(t *testing.T) {
	t.Parallel()
	const file, mark = "../../../docs/reference/compose.md", "<!-- made by go test ./internal/ops/compose -update -->\n"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, table, found := strings.Cut(string(text), mark)
	if !found {
		t.Fatalf("%s has no line %s", file, mark)
	}
	if *update {
		if err := os.WriteFile(file, []byte(before+mark+keyTable()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(keyTable(), table); diff != "" {
		t.Errorf("%s (-want +got):\n%s", file, diff)
	}
}

func TestKeysExist(t *testing.T) {
	t.Parallel()
	for path := range rules {
		if !slices.Contains(schema.AttributePaths(), tree.Path(path)) {
			t.Errorf("Compose has no key %s", path)
		}
	}
}

// TestHashOfTheControllers checks that an operator without the stack's key gets the same secrets as an admin.
func TestHashOfTheControllers(t *testing.T) {
	t.Parallel()
	paths := files(t, map[string]string{"team.yaml": `
services: {a: {image: a, environment: {X: "${TOKEN}"}, secrets: [db]}}
secrets: {db: {external: true}}
`})
	load := func(vault *Vault) error {
		_, err := Load(team(paths), []string{"TOKEN=geheim"}, vault)
		return err
	}
	admin := &Vault{Key: []byte("key")}
	operator := &Vault{Hash: func(text string) (string, error) { return api.ServiceHash([]byte("key"), text), nil }}
	if err := errors.Join(load(admin), load(operator)); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(admin.Values, operator.Values); d != "" || len(admin.Values) != 2 {
		t.Errorf("secrets (-admin +operator):\n%s", d)
	}
	refused := errors.New("ask an admin")
	if err := load(&Vault{Hash: func(string) (string, error) { return "", refused }}); !errors.Is(err, refused) {
		t.Errorf("without an answer: %v", err)
	}
}

// TestForeignSecrets checks that no service can read devctl's own secrets with a placeholder.
func TestForeignSecrets(t *testing.T) {
	t.Parallel()
	const sneaky = "${secret:redis-admin}"
	paths := files(t, map[string]string{"team.yaml": `
services: {a: {image: a, environment: {X: "$${secret:redis-admin}"}, configs: [c]}}
configs: {c: {content: "$${secret:redis-admin}"}}
`})
	vault := &Vault{}
	services, err := Load(team(paths), nil, vault)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{services[0].Environment["X"], services[0].Files[0].Content} {
		if text == sneaky || vault.open(text) != "(secret) "+sneaky {
			t.Errorf("the nodes get %q", text)
		}
	}
}

// TestHiddenValues checks that values of variables and of included files are not in the deployment.
func TestHiddenValues(t *testing.T) {
	t.Parallel()
	paths := files(t, map[string]string{
		"a.yaml":    "include: [sub/c.yml]\nx-token: &token \"${TOKEN}\"\nservices: {a: {image: a, environment: {A: dev, B: *token}}}\n",
		"b.yaml":    "services: {a: {environment: {A: \"${TOKEN}\", TOKEN: }}, b: {image: b, environment: [TOKEN]}}\n",
		"sub/c.yml": "services: {c: {image: c, env_file: vars, environment: [OWN]}}\n",
		"sub/.env":  "OWN=geheim\n",
		"sub/vars":  "C=geheim\n",
	})
	services, err := Load(team(paths), []string{"TOKEN=geheim"}, &Vault{})
	if err != nil {
		t.Fatal(err)
	}
	values := 0
	for _, s := range services {
		for name, value := range s.Environment {
			if values++; strings.Contains(value, "geheim") {
				t.Errorf("%s of %s is %q", name, s.Name, value)
			}
		}
	}
	if values != 6 {
		t.Errorf("%d variables, want 6: %+v", values, services)
	}
}

func TestMistakesShowNoValues(t *testing.T) {
	t.Parallel()
	for _, file := range []string{".env", "vars"} {
		for _, line := range []string{`A="geheim`, "geheim+/", "A=geheim${"} {
			texts := map[string]string{"a.yaml": "services: {a: {image: a, env_file: vars}}\n", "vars": ""}
			texts[file] = line + "\n"
			_, err := Load(team(files(t, texts)), nil, &Vault{})
			if err == nil || strings.Contains(err.Error(), "geheim") || !strings.Contains(err.Error(), file) {
				t.Errorf("%s in %s: %v", line, file, err)
			}
		}
	}
}

// TestExternalSecrets checks secrets that devctl generates, or gets from a command.
func TestExternalSecrets(t *testing.T) {
	t.Parallel()
	load := func(key, command string) []string {
		t.Helper()
		vault := &Vault{Key: []byte(key)}
		services, err := Load(team(files(t, map[string]string{"team.yaml": `
services: {a: {image: a, secrets: [made, other, read]}}
secrets:
  made: {external: true}
  other: {external: true}
  read: {external: true, x-devctl: {command: ` + command + `}}
`})), nil, vault)
		if err != nil {
			t.Fatal(err)
		}
		var out []string
		for _, f := range services[0].Files {
			out = append(out, strings.TrimPrefix(vault.open(f.Content), "(secret) "))
		}
		return out
	}
	first, again, another := load("one", "[echo, geheim]"), load("one", "[echo, geheim]"), load("two", "[echo, neu]")
	if first[0] == first[1] || len(first[0]) != servicekey.GeneratedLength || first[2] != "geheim" || another[0] == first[0] || another[2] != "neu" {
		t.Errorf("the secrets are %q, and in another stack %q", first, another)
	}
	if diff := cmp.Diff(first, again); diff != "" {
		t.Errorf("the secrets have changed by themselves:\n%s", diff)
	}
	if none := load("", `["false"]`); none[2] != "" {
		t.Errorf("without a key, the command has returned %q", none[2])
	}
	_, err := Load(team(files(t, map[string]string{"team.yaml": `
services: {a: {image: a, secrets: [one, other]}}
secrets:
  one: {external: true, x-devctl: {command: [ls, /nowhere]}}
  other: {external: true, x-devctl: {comand: [ls]}}
`})), nil, &Vault{Key: []byte("key")})
	if err == nil || !strings.Contains(err.Error(), "cannot access '/nowhere'") || !strings.Contains(err.Error(), "must be {command:") {
		t.Errorf("the error is %v", err)
	}
}

// TestMistakesInOtherFiles checks the positions of mistakes in files that include and extends name.
func TestMistakesInOtherFiles(t *testing.T) {
	t.Parallel()
	const extends = "services: {web: {extends: {file: sub/b.yml, service: b}}}"
	for _, tc := range []struct{ main, key, want string }{
		{"include: [sub/b.yml]", "pid: host", "sub/b.yml:4:5: services.b.pid: "},
		{"include: [{path: [sub/a.yml]}]", "prots: [80]", "sub/b.yml:4:5: services.b.prots: "},
		{"include: [{path: sub/b.yml}]", "cpus: $WHO", "sub/b.yml:4:11: the variable WHO"},
		{"include: [sub/b.yml]", "user: [", "sub/b.yml:4: "},
		{extends, "pid: host", "sub/b.yml:4:5: services.web.pid: "},
		{extends, "prots: [80]", "sub/b.yml:4:5: services.web.prots: "},
		{"services:\n  a: {image: a, pid: host}\n  b: {extends: a}", "", "team.yaml:2:17: services.b.pid: "},
		{"services: {a: {extends: b}, b: {extends: a}}", "", "Circular reference"},
		{"include: [team.yaml]", "", "include cycle"},
	} {
		paths := files(t, map[string]string{
			"team.yaml": tc.main, "sub/a.yml": "include: [b.yml]", "sub/b.yml": "services:\n  b:\n    image: b\n    " + tc.key + "\n",
		})
		if _, err := Load(team(paths), nil, &Vault{}); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s with %s: %v, want %q", tc.main, tc.key, err, tc.want)
		}
	}
}

// TestWrongValues has mistakes that Compose's library reports without a place, or not at all. They are in the second of two files.
func TestWrongValues(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]string{
		`ports: ["80:abc"]`:              `5:5: services.web.ports: has "abc", must be PUBLISHED:TARGET`,
		"mem_limit: lots":                `5:5: services.web.mem_limit: is "lots", must be a size`,
		"cpus: many":                     `5:5: services.web.cpus: is "many", must be a number`,
		"deploy: {replicas: many}":       `5:14: services.web.deploy.replicas: has "many", must be a whole number`,
		"stop_grace_period: soon":        `5:5: services.web.stop_grace_period: is "soon", must be a time`,
		"healthcheck: {test: [ls, a]}":   "5:19: services.web.healthcheck.test: must start with CMD",
		"init: maybe":                    `5:5: services.web.init: is "maybe", must be true or false`,
		`command: "echo 'a"`:             "5:5: services.web.command: has a quote or a bracket without its end",
		"env_file: missing.env":          "5:5: services.web.env_file: names ",
		"extends: other":                 `5:5: services.web.extends: names the service "other", which does not exist`,
		"user: ${WHO:?name one}":         "5:5: services.web.user: needs the variable WHO, which is not set: name one",
		"user: ${WHO":                    "5:5: services.web.user: has an incomplete variable: write ${NAME}, or $$ for a dollar sign",
		"depends_on: [web]":              "5:5: services.web.depends_on: leads in a circle, web -> web",
		"image: b":                       "5:5: image: is also in line 4",
		"stop_signal: BANANA":            "5:5: services.web.stop_signal: is BANANA, must be a signal",
		"ulimits: {nofiles: 3}":          "5:15: services.web.ulimits.nofiles: is not a limit",
		"cap_drop: [cap_chown, NOTHING]": "5:5: services.web.cap_drop: has NOTHING, must be a capability",
		"tmpfs: ['/x:mode=755,uid=7']":   "5:5: services.web.tmpfs: has the option uid=7, which podman does not support",
		"working_dir: here":              "5:5: services.web.working_dir: has here, must be an absolute path",
	} {
		t.Run(key, func(t *testing.T) {
			t.Parallel()
			paths := files(t, map[string]string{
				"a.yaml": "services: {db: {image: a, mem_limit: 1g}}",
				"b.yaml": "services:\n  fine: {image: a, depends_on: [db]}\n  web:\n    image: a\n    " + key + "\n",
			})
			_, err := Load(team(paths), nil, &Vault{})
			if all := new(stacks.SpecError); !errors.As(err, &all) || len(all.Problems) != 1 || !strings.Contains(err.Error(), "b.yaml:"+want) {
				t.Errorf("got %v\nwant b.yaml:%s", err, want)
			}
		})
	}
}

func TestPortOfThePage(t *testing.T) {
	t.Parallel()
	spec := team(files(t, map[string]string{"team.yaml": `services: {web: {image: "web:1", ports: ["8080:80"]}}`}))
	spec.Page.Port = 8080
	if got := WithPorts(*spec, nil).Page.Port; got != 8081 {
		t.Errorf("the page has port %d, want 8081", got)
	}
}
