package planview_test

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/internal/cli/planview"
	"devctl/internal/engine"
	"devctl/internal/ops/deploy"
	"devctl/stacks"
)

// settings are values in YAML by their paths: in the spec if they start with devctl:, and else in the service web.
type settings map[string]string

func (s settings) with(changes settings) settings {
	s = maps.Clone(s)
	maps.Copy(s, changes)
	maps.DeleteFunc(s, func(_, value string) bool { return value == "" })
	return s
}

var shop = settings{
	"devctl:services": "[../compose.yaml]", "devctl:nodes.data.disk": "20GiB", "devctl:backups.bucket": "shop-backups",
	"build": ".", "expose": "[8080]", "environment.STRIPE_KEY": "${STRIPE_KEY}", "x-devctl.host": "shop.example.com",
	"x-devctl.port": "8080", "x-devctl.postgres": "shop", "x-devctl.auth": "true", "devctl:nodes.data.count": "4",
}

type mapping = map[string]any

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// checkout writes a project with the example for AWS. files are pairs of names and contents.
func checkout(t *testing.T, s settings, files ...string) *stacks.Spec {
	t.Helper()
	example, err := os.ReadFile("../../../stacks/Pulumi.aws.yaml")
	must(t, err)
	spec, web := mapping{}, mapping{}
	must(t, yaml.Unmarshal(example, &spec))
	for path, text := range s {
		in, names := web, strings.Split(path, ".")
		if strings.HasPrefix(path, "devctl:") {
			in = spec["config"].(mapping)
		}
		for _, name := range names[:len(names)-1] {
			if in[name] == nil {
				in[name] = mapping{}
			}
			in = in[name].(mapping)
		}
		var value any
		must(t, yaml.Unmarshal([]byte(text), &value))
		in[names[len(names)-1]] = value
	}
	specText, _ := yaml.Marshal(spec)
	webText, _ := json.Marshal(web)
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "stacks"), 0o755))
	for file := range slices.Chunk(append([]string{
		"Pulumi.yaml", "name: shop\nruntime: go\nstackConfigDir: stacks\n", "stacks/Pulumi.prod.yaml", string(specText),
		"Dockerfile", "FROM scratch\nCOPY . .\n", ".dockerignore", "*env\n.env.prod\n*.key\n",
		"compose.yaml", "services: {migrate: {build: ., restart: 'no'}, web: " + string(webText) + "}\n" +
			"volumes: {old: {}, new: {}}\nsecrets: {a: {file: a.key}, b: {environment: B}}\nconfigs: {a: {content: x}}\n",
	}, files...), 2) {
		must(t, os.WriteFile(filepath.Join(dir, file[0]), []byte(file[1]), 0o644))
	}
	project, err := stacks.FindProject(dir)
	must(t, err)
	loaded, err := project.Load("prod")
	must(t, err)
	return loaded
}

// compare compares two checkouts on a machine without variables.
func compare(t *testing.T, base, spec *stacks.Spec) deploy.Redeployment {
	own := deploy.Services{Environ: func() []string { return nil }}
	found := own.RedeployOffline(t.Context(), spec, base, api.ServiceImages{}, api.ServiceImages{})
	found.Obstacles = nil // they are about the images of the nodes, which these tests lack
	return found
}

// aboveTheFold returns what a reviewer sees without a click.
func aboveTheFold(found deploy.Redeployment) string {
	plan := planview.New(planview.Input{Stack: "prod", Provider: "aws", Deployment: (*planview.Deployment)(&found)})
	head, _, _ := strings.Cut(plan.Markdown("devctl preview"), "<details>")
	return head
}

func wantInOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	rest, found := text, false
	for _, part := range parts {
		if _, rest, found = strings.Cut(rest, part); !found {
			t.Errorf("%q is missing or too early:\n%s", part, text)
			return
		}
	}
}

func TestPullRequestWithoutSecrets(t *testing.T) {
	t.Parallel()
	app := shop.with(settings{"scale": "3", "env_file": "app.env", "secrets": "[a, b]", "environment.URL": "x${TOKEN:?}"})
	base := checkout(t, app)
	const missing = "**Not compared: B, STRIPE_KEY, TOKEN, a.key, app.env.**"
	changed := checkout(t, app.with(settings{"scale": "1", "x-devctl.host": "store.example.com"}), "main.go", "new")
	wantInOrder(t, aboveTheFold(compare(t, base, changed)), "an outage", missing, "| **migrate** | new image, runs once |",
		"| **web** | new image, replicas 3 → 1, host shop.example.com (port 8080) → store.example.com (port 8080) |")

	laptop := checkout(t, app, ".env.prod", "B=1\nSTRIPE_KEY=\"a\nb\"\nTOKEN=3", "a.key", "4", "app.env", "C=5")
	for _, pair := range [][2]*stacks.Spec{{base, checkout(t, app, "preview.md", "")}, {base, laptop}, {laptop, base}} {
		wantInOrder(t, aboveTheFold(compare(t, pair[0], pair[1])), "nothing changes in what could be compared. "+missing)
	}
	wantInOrder(t, aboveTheFold(compare(t, laptop, laptop)), "No changes")
	unreadable := checkout(t, app.with(settings{"scale": "${COUNT}"}))
	wantInOrder(t, aboveTheFold(compare(t, base, unreadable)), "**Not compared: your services.**", "COUNT")
}

func TestRisksComeFirst(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ key, old, now, want string }{
		{"x-devctl.auth", "true", "", "web loses its login: everybody who reaches https://shop.example.com"},
		{"x-devctl.auth", "{emails: [a@example.com]}", "true", "web admits everybody who can sign in"},
		{"x-devctl.auth", "{emails: [a@example.com]}", "{emails: [b@example.com]}", "web also admits b@example.com"},
		{"x-devctl.auth", "", "true", ""},
		{"x-devctl.postgres", "shop", "store", "web gets the new, empty database store. Its data stays in shop."},
		{"x-devctl.postgres", "shop", "", "web no longer gets the database shop"},
		{"x-devctl.postgres", "shop", "shop/shop", ""},
		{"x-devctl.egress", "[]", "", "web loses its limit"},
		{"volumes", "['old:/data']", "['new:/data']", "web gets another volume at /data, new."},
		{"volumes", "['old:/data']", "['old:/other']", "web no longer has its data at /data."},
		{"volumes", "", "['old:/data']", ""},
		{"devctl:backups.bucket", "shop-backups", "", "the stack no longer finds those in shop-backups"},
		{"devctl:backups.every", "1h", "never", "Backups stop"},
		{"devctl:volumeBackups", "{}", "", ""},
		{"devctl:monitoring", "{}", "", "Monitoring stops."},
		{"devctl:state.backend", "s3://shop-state", "", "but it is in s3://shop-state"},
		{"devctl:endpoint.tls", "required", "optional", "without TLS"},
		{"devctl:redis.replicas", "1", "0", "Redis loses its replicas"},
	} {
		found := compare(t, checkout(t, shop.with(settings{tc.key: tc.old})), checkout(t, shop.with(settings{tc.key: tc.now})))
		must(t, found.Unreadable)
		head := aboveTheFold(found)
		if tc.want != "" {
			wantInOrder(t, head, "[!CAUTION]", tc.want, "Users notice: **l") // less protection, or loss of data
		} else if strings.Contains(head, "CAUTION") {
			t.Errorf("%+v is not a risk:\n%s", tc, head)
		}
	}
}

func TestRisksSayHowToKeepTheData(t *testing.T) {
	t.Parallel()
	with := func(name, volume string) api.Service {
		return api.Service{Name: name, Volumes: []api.Volume{{Name: volume, Target: "/data"}}}
	}
	type services = []api.Service
	for name, tc := range map[string]struct {
		before, after services
		keep          string
	}{
		"a renamed volume":         {services{with("db", "old")}, services{with("db", "new")}, "`new: {name: old}`"},
		"with its service":         {services{with("db", "old")}, services{with("sql", "new")}, "`new: {name: old}`"},
		"in an app":                {services{with("wiki-db", "wiki.old")}, services{with("wiki-db", "wiki.new")}, "`new: {name: wiki.old}`"},
		"a volume without a name":  {services{with("db", "db.data")}, services{with("sql", "sql.data")}, "`kept:/data` in sql, and write `kept: {name: db.data}`"},
		"next to another service":  {services{with("db", "old"), with("web", "files")}, services{with("web", "files")}, ""},
		"another volume with data": {services{with("db", "old"), with("web", "files")}, services{with("db", "files"), with("web", "files")}, ""},
		"a renamed database":       {services{{Name: "web", Postgres: "shop"}}, services{{Name: "web", Postgres: "store"}}, "`postgres: shop`"},
		"a database's last user":   {services{{Name: "web", Postgres: "shop"}}, services{{Name: "app", Postgres: "store"}}, ""},
		"a server's last user":     {services{{Name: "web", ServerLink: api.ServerLink{Server: "cache"}}}, nil, ""},
	} {
		changes := planview.Deployment{ServicesBefore: tc.before, ServicesAfter: tc.after}
		risks := planview.Outline(planview.Input{Provider: "local", Deployment: &changes}).Risks
		if len(risks) != 1 || risks[0].Left() == "" || !strings.Contains(risks[0].Keep, tc.keep) || tc.keep == "" && risks[0].Keep != "" {
			t.Errorf("%s: the risks are %q", name, risks)
		}
	}
}

// variants are keys with values that they can have together. The first item is the key's name in a preview.
var variants = map[string][]string{
	"build": {"image", ".", "{context: ., args: {A: b}}"}, "deploy.replicas": {"replicas", "", "2", "3"},
	"command": {"command", "", "[a, b]", "['a, b']"}, "entrypoint": {"entrypoint", "", "[a]"},
	"environment.MODE": {"MODE", "", "a", "''", "null", "${ONE}", "${TWO}", `"a\nb"`}, "env_file": {"_env", "", "a.env", "b.env"},
	"user": {"user", "", "app"}, "group_add": {"group_add", "", "['5']"}, "working_dir": {"working_dir", "", "/a"},
	"init": {"init", "", "true"}, "tty": {"tty", "", "true"}, "stdin_open": {"stdin_open", "", "true"},
	"cap_add": {"cap_add", "", "[IPC_LOCK]"}, "cap_drop": {"cap_drop", "", "[CHOWN]"}, "read_only": {"read_only", "", "true"},
	"labels.team": {"labels.team", "", "a"}, "stop_signal": {"stop_signal", "", "SIGINT"},
	"stop_grace_period": {"stop_grace_period", "", "1m"}, "security_opt": {"no-new-privileges", "", "[no-new-privileges]"},
	"sysctls": {"sysctls", "", "{net.core.somaxconn: 9}"}, "cpus": {"cpus", "", "0.5"}, "mem_limit": {"mem_limit", "", "64m", "1g"},
	"shm_size": {"shm_size", "", "8m"}, "ulimits.nofile": {"ulimits", "", "999"}, "pids_limit": {"pids_limit", "", "99"},
	"depends_on":                 {"depends_on", "", "{migrate: {condition: service_completed_successfully}}"},
	"deploy.update_config.order": {"start-first", "", "stop-first"}, "deploy.update_config.monitor": {"monitor", "", "9s"},
	"healthcheck": {"healthcheck", "", "{test: a}", "{disable: true}", "{interval: 7s}", "{test: a, interval: 9s}", "{test: a, retries: 9}"},
	"tmpfs":       {"tmpfs", "", "[/t]"}, "secrets": {"/run/secrets", "", "[a]", "[b]", "[{source: b, uid: '7'}]"},
	"configs": {"file /a", "", "[a]"}, "hostname": {"hostname", "", "h"}, "dns": {"dns", "", "[192.0.2.1]"},
	"dns_search": {"dns_search", "", "[example.com]"}, "extra_hosts": {"extra_hosts", "", "['h:192.0.2.1']"},
	"expose": {"expose", "[8080]", "[8080, 81]"}, "networks.default.aliases": {"aliases", "", "[www]"},
	"x-devctl.host": {"host", "shop.example.com", "[shop.example.com, b.example.com]"},
	"x-devctl.auth": {"auth", "", "true", "{domains: [example.com]}"}, "x-devctl.postgres": {"postgres", "", "shop", "shop/b"},
	"x-devctl.egress": {"egress", "", "[]", "[192.0.2.0/24]"}, "x-devctl.metrics": {"metrics", "", "8080"},

	"devctl:backups.every": {"backups.every", "2h", "never"},
	"devctl:backups.hours": {"backups.hours", "", "04:00-05:00"}, "devctl:backups.timeZone": {"backups.timeZone", "", "Asia/Tokyo"},
	"devctl:redis.shards": {"redis.shards", "3", "4"}, "devctl:redis.replicas": {"redis.replicas", "0", "1"},
	"devctl:redis.maxmemory": {"redis.maxmemory", "64MiB", "128MiB"}, "devctl:redis.failover.maxLag": {"maxLag", "", "77s"},
	"devctl:endpoint.port": {"endpoint.port", "7010", "7011"}, "devctl:endpoint.statsPort": {"statsPort", "7020", "7021"},
	"devctl:endpoint.tls":            {"endpoint.tls", "required", "optional"},
	"devctl:endpoint.trustedProxies": {"trustedProxies", "", "[192.0.2.0/24]"},
	"devctl:volumeBackups":           {"fullEveryDays", "", "{fullEveryDays: 3}"}, "devctl:monitoring": {"monitoring", "", "{}", "{disk: 3GiB}"},
	"devctl:https.compress": {"https", "", "true", "false"},
	"devctl:acme.email":     {"acme", "", "a@example.com"}, "devctl:page": {"page", "", "{port: 7030}", "{port: 7031}"},
}

// TestEveryChangeIsAboveTheFold changes random keys of random projects. The preview must name each of them, both
// against another checkout and against a running deployment.
func TestEveryChangeIsAboveTheFold(t *testing.T) {
	t.Parallel()
	keys := slices.Sorted(maps.Keys(variants))
	for seed, first := range keys { // so each key changes at least once
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		before, changes := settings{}, settings{}
		for _, key := range keys {
			values := variants[key][1:]
			order := random.Perm(len(values))
			before[key] = values[order[0]]
			if key == first || random.IntN(20) == 0 {
				changes[key] = values[order[1]]
			}
		}
		base, spec := checkout(t, shop.with(before)), checkout(t, shop.with(before).with(changes))
		found := compare(t, base, spec)
		must(t, found.Unreadable)
		running := found
		running.ValuesBefore = stacks.DeployedValues(base.Deployment(api.ServiceImages{}, nil))
		running.ValuesAfter = stacks.DeployedValues(spec.Deployment(api.ServiceImages{}, nil))
		for _, head := range []string{aboveTheFold(found), aboveTheFold(running)} {
			_, rows, _ := strings.Cut(head, "| Change |")
			rows, _, _ = strings.Cut(rows, "| Resources |")
			for key, value := range changes {
				if !strings.Contains(rows, variants[key][0]) {
					t.Errorf("seed %d: %s changes from %q to %q, but the preview is\n%s", seed, key, before[key], value, head)
				}
			}
			if strings.Contains(head, "**migrate**") {
				t.Errorf("seed %d: an unchanged service has a row:\n%s", seed, head)
			}
		}
	}
}

// TestEveryFieldOfAServiceShows also covers the fields that a later version adds.
func TestEveryFieldOfAServiceShows(t *testing.T) {
	t.Parallel()
	s := api.Service{Name: "web"}
	// No Compose file has these. The last two are derived from fields that show.
	internal := strings.Fields(".Name .Origin .SecretTexts .Archive .Copies.Archive .Disk .Control .Files.Live .OfEnvironment .Order .Claims.Secrets")
	internal = append(internal, ".Volumes.Refill", ".Folders.Refill") // only units have them
	var visit func(path string, v reflect.Value)
	visit = func(path string, v reflect.Value) {
		if !v.CanSet() || slices.Contains(internal, path) {
			return
		}
		var old api.Service
		text, _ := json.Marshal(s)
		must(t, json.Unmarshal(text, &old))
		switch v.Kind() {
		case reflect.Struct:
			for i := range v.NumField() {
				visit(path+"."+v.Type().Field(i).Name, v.Field(i))
			}
			return
		case reflect.Pointer:
			v.Set(reflect.New(v.Type().Elem()))
			visit(path, v.Elem())
		case reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			visit(path, v.Index(0))
			if v.Index(0).Kind() == reflect.Struct { // its fields were checked, and an empty one is not valid
				v.SetZero()
				return
			}
		case reflect.Map:
			must(t, json.Unmarshal([]byte(`{"a": null}`), v.Addr().Interface()))
		case reflect.String:
			v.SetString("a")
		case reflect.Bool:
			v.SetBool(true)
		default:
			must(t, json.Unmarshal([]byte("7"), v.Addr().Interface()))
		}
		found := deploy.Redeployment{ServicesBefore: []api.Service{old}, ServicesAfter: []api.Service{s}}
		if !strings.Contains(aboveTheFold(found), "| **web** |") {
			t.Errorf("a change of Service%s is not above the fold", path)
		}
		v.SetZero()
	}
	visit("", reflect.ValueOf(&s).Elem())
}

func TestRefusalIsInTheComment(t *testing.T) {
	t.Parallel()
	head := aboveTheFold(deploy.Redeployment{Obstacles: []string{"<b>web</b> | needs a disk"}})
	wantInOrder(t, head, "[!CAUTION]", `up refuses this: &lt;b&gt;web&lt;/b&gt; \| needs a disk.`)
}

func TestOnlyMainNodeIsReplaced(t *testing.T) {
	t.Parallel()
	group := mapping{"nodes": []any{mapping{"name": "main-1"}}}
	plan := planview.New(planview.Input{Provider: "local", Events: []engine.Event{{
		Kind: engine.KindPlanned, Op: engine.OpUpdate, Type: "devctl:local:NodeGroup", Name: "main", Old: group, New: group,
		Diff: []engine.PropertyChange{{Path: "image", Kind: engine.ChangeUpdate, Old: "a", New: "b"}},
	}}})
	wantInOrder(t, plan.Markdown(""), "main-1 is replaced", "stop until the main node is back")
}

// TestFewerBackups checks a key that only local stacks have.
func TestFewerBackups(t *testing.T) {
	t.Parallel()
	keeping := func(n int) stacks.Values {
		return stacks.DeployedValues(api.Deployment{Backups: api.BackupSpec{Keep: n}})
	}
	head := aboveTheFold(deploy.Redeployment{ValuesBefore: keeping(10), ValuesAfter: keeping(2)})
	wantInOrder(t, head, "keeps 2 instead of 10 backups", "| **backups.keep** | 10 → 2 |")
}

func TestChangeOfTheProjectComesFirst(t *testing.T) {
	t.Parallel()
	project := func(lines string) *stacks.Spec {
		return checkout(t, shop, "Pulumi.yaml", lines+"\nruntime: go\nstackConfigDir: stacks\n")
	}
	base := project("name: shop\ndevctlVersion: 0.5.0")

	for lines, warning := range map[string]string{
		"name: store\ndevctlVersion: 0.5.0": "The project's name changes from shop to store, which selects another state.",
		"name: shop\ndevctlVersion: 0.6.0":  "devctl changes from 0.5.0 to 0.6.0, so up replaces or restarts every machine.",
		"name: shop":                        "Pulumi.yaml no longer has a devctlVersion",
	} {
		found := compare(t, base, project(lines))
		wantInOrder(t, aboveTheFold(found), "[!CAUTION]", warning, "(Pulumi.yaml)")
		if planview.New(planview.Input{Provider: "aws", Deployment: (*planview.Deployment)(&found)}).Empty() {
			t.Errorf("%q counts as no change", lines)
		}
	}
}
