package compose

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/pki"
)

// TestTriggers checks when services run that end by themselves.
func TestTriggers(t *testing.T) {
	t.Parallel()
	paths := files(t, map[string]string{"team.yaml": `
services:
  alert: {image: a, command: notify, restart: on-failure:9, x-devctl: {watch: [web], timeout: 30s}}
  clean: {image: a, restart: "no", x-devctl: {schedule: "0 3 * * *"}}
  migrate: {image: a}
  seed: {image: a, restart: "no"}
  web:
    image: a
    expose: [8080]
    depends_on: {migrate: {condition: service_completed_successfully}}
    x-devctl: {check: {url: "http://127.0.0.1:8080/health?all", expect: fine, tolerance: 2}}
`})
	got, err := Load(team(paths), nil, &Vault{})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]*api.Trigger{
		"alert":   {Watches: []string{"web"}, Timeout: 30, Attempts: 10},
		"clean":   {Schedule: "0 3 * * *", Timeout: 600, Attempts: 1},
		"migrate": {Timeout: 600, Attempts: 3},
		"seed":    {Timeout: 600, Attempts: 1},
		"web":     nil,
	}
	for _, s := range got {
		if diff := cmp.Diff(want[s.Name], s.Trigger); diff != "" {
			t.Errorf("%s (-want +got):\n%s", s.Name, diff)
		}
		if instances := map[bool]int{true: 1}[s.Trigger == nil]; s.Instances != instances {
			t.Errorf("%s has %d instances, want %d", s.Name, s.Instances, instances)
		}
	}
	if diff := cmp.Diff(&api.URLCheck{Port: 8080, Path: "/health?all", Expect: "fine", Interval: 5 * time.Second, Tolerance: 2}, got[4].Check); diff != "" {
		t.Errorf("the check of web (-want +got):\n%s", diff)
	}
	if after := got[4].DependsOn; len(after) != 1 || !after[0].Ended {
		t.Errorf("web depends on %+v", after)
	}
}

// TestEgress checks what services can connect to outside the stack.
func TestEgress(t *testing.T) {
	t.Parallel()
	const services = `services:
  all: {image: a, x-devctl: {egress: [0.0.0.0/0]}, cap_add: [NET_RAW]}
  job: {image: a, x-devctl: {egress: [203.0.113.7/32]}}
  none: {image: a, x-devctl: {egress: []}}
  web: {image: a, x-devctl: {singleton: false}, depends_on: {job: {condition: service_completed_successfully}}}
`
	for text, want := range map[string][][]string{
		services: {nil, {"203.0.113.7/32"}, {}, nil},
		services + "x-devctl: {egress: [10.0.0.0/8]}": {nil, {"203.0.113.7/32"}, {}, {"10.0.0.0/8"}},
	} {
		all, err := Load(team(files(t, map[string]string{"team.yaml": text})), nil, &Vault{})
		if err != nil {
			t.Fatal(err)
		}
		var got [][]string
		for _, s := range all {
			got = append(got, s.Egress)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s(-want +got):\n%s", text, diff)
		}
	}
}

// TestCertificate checks how published ports get their certificate.
func TestCertificate(t *testing.T) {
	t.Parallel()
	ca, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	v := &Vault{Key: []byte("key")}
	all, err := Load(team(files(t, map[string]string{"own.pem": ca.Key + ca.Cert, "team.yaml": `services:
  a: {image: a, ports: ["80:80"], x-devctl: {certificate: stack}}
  b: {image: b, ports: ["81:80"], x-devctl: {certificate: own}}
secrets: {own: {file: own.pem}}
`})), nil, v)
	if err != nil {
		t.Fatal(err)
	}
	if got := all[0].Certificate; got != api.EndpointCertificate {
		t.Errorf("the stack's certificate is %s", got)
	}
	if got := v.open(all[1].Certificate); got != "(secret) "+ca.Key+ca.Cert {
		t.Errorf("the own certificate is %s", got)
	}
}

// TestRestartOfServers checks that a restart policy does not turn a server into a task.
func TestRestartOfServers(t *testing.T) {
	t.Parallel()
	all, err := Load(team(files(t, map[string]string{"team.yaml": `services:
  a: {image: a, restart: on-failure, ports: ["80:80"], depends_on: [b, c]}
  b: {image: a, restart: "no", expose: [80]}
  c: {image: a, restart: "on-failure:3", healthcheck: {test: ls}}
`})), nil, &Vault{})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range all {
		if s.Trigger != nil || s.Instances != 1 {
			t.Errorf("%s has %d instances and the trigger %+v", s.Name, s.Instances, s.Trigger)
		}
	}
}

// TestLogin checks that the credentials for a registry are neither deployed nor shown.
func TestLogin(t *testing.T) {
	t.Parallel()
	for service, problem := range map[string]string{
		"image: a, x-devctl: {login: good}":         "",
		"image: a, x-devctl: {login: bad}":          "names bad, which must contain USER:PASSWORD",
		"image: a, x-devctl: {login: 'bob:geheim'}": "must be the name of a secret",
		"build: ., x-devctl: {login: good}":         "only works for a service without build",
	} {
		v := &Vault{Key: []byte("key")}
		all, err := Load(team(files(t, map[string]string{
			"good": "bob:geheim\n", "bad": "geheim", "team.yaml": "services: {a: {" + service + "}}\nsecrets: {good: {file: good}, bad: {file: bad}}",
		})), nil, v)
		if problem == "" && (err != nil || all[0].Login != "bob:geheim" || len(v.Values) > 0) {
			t.Errorf("%s: services %+v, secrets %v: %v", service, all, v.Values, err)
		}
		if problem != "" && (err == nil || !strings.Contains(err.Error(), problem) || strings.Contains(err.Error(), "geheim")) {
			t.Errorf("%s: %v, want %s", service, err, problem)
		}
	}
}
