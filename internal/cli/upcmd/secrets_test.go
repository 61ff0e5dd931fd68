package upcmd_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
)

// secretEverywhere uses a secret variable in the keys that accept any text.
const secretEverywhere = `services:
  web: &web
    image: "store:1"
    entrypoint: [sh, -c, "exec app --key '${TOKEN}'"]
    command: ["--token=${TOKEN}"]
    healthcheck: {test: "check --token '${TOKEN}'"}
    labels: {token: "${TOKEN}"}
    environment: {TOKEN: "${TOKEN}", COLOUR: green}
    working_dir: "/srv/${NAME}"
    user: "${NAME}"
    hostname: "${NAME}"
    dns_search: ["${NAME}.example.com"]
    extra_hosts: ["${NAME}.example.com:192.0.2.1"]
    tmpfs: ["/tmp/${NAME}"]
    configs: [{source: settings, target: "/etc/${NAME}"}]
    volumes: ["data:/data/${NAME}"]
  page:
    image: "store:1"
    expose: [80]
    x-devctl: {host: "${NAME}.test", check: {path: "/up?token=${NAME}", expect: "${TOKEN}"}}
  clean:
    image: "store:1"
    command: [clean, "${TOKEN}"]
    x-devctl: {schedule: "0 3 * * *"}
configs: {settings: {content: "token=${TOKEN}"}}
volumes: {data: {}}
`

const withoutSecrets = `services: {web: {image: "store:1", command: [plain]}}`

// marked matches each part of the secrets in these tests.
var marked = regexp.MustCompile(`(?i)zebra|first0|second0`)

type secretsWorld struct{ *clitest.World }

func (w secretsWorld) set(version string) {
	for name, value := range map[string]string{"TOKEN": `Zebra"$%\<&` + version + "0", "NAME": "zebra-" + version + "0"} {
		w.Session.Streams.In = strings.NewReader(value)
		w.Run("secrets", "set", name).Want(w.T, 0)
	}
}

// previews runs each command that shows a change, checks that none has a secret, and returns all their output.
func (w secretsWorld) previews(when string) string {
	w.T.Helper()
	plan := filepath.Join(w.T.TempDir(), "plan")
	var all strings.Builder
	for _, command := range []string{
		"preview --verbose --save-plan " + plan, "preview -o json", "preview -o yaml", "preview -o markdown",
		"deploy --preview --verbose", "deploy --preview -o markdown --as pr1", "render units", "config check",
	} {
		result := w.Run(strings.Fields(command)...).Want(w.T, 0)
		all.WriteString(result.Out + result.Err)
	}
	saved, err := os.ReadFile(plan)
	if err != nil {
		w.T.Fatal(err)
	}
	all.Write(saved)

	for line := range strings.Lines(all.String()) {
		if marked.MatchString(line) {
			w.T.Errorf("%s, the output has a secret: %s", when, line)
		}
	}
	return all.String()
}

func TestNoPreviewHasASecret(t *testing.T) {
	t.Parallel()
	for name, byOlderDevctl := range map[string]bool{"this devctl has deployed": false, "an older devctl has deployed": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			world, _ := clitest.WithServices(t)
			w := secretsWorld{world}
			w.DeployFile(withoutSecrets)
			file := secretEverywhere
			if byOlderDevctl { // without its list, only the keys for the container's program are known to hide secrets
				file = regexp.MustCompile(`(?m)^.*\$\{NAME\}.*\n`).ReplaceAllString(file, "")
			}

			w.set("first")
			w.Write("stacks/team.yaml", file)
			clitest.WantWords(t, w.previews("when it is added"), "command [plain] →", "--token=[secret]")
			w.DeployFile(file)
			record, _ := os.ReadFile(filepath.Join(w.Environ["DEVCTL_HOME"], "deployments", "devctl", "local.json"))
			if command := regexp.MustCompile(`--token=.*first0`).Find(record); len(record) == 0 || command != nil {
				t.Errorf("this machine's record of the deployment is missing, or has %s", command)
			}
			for i := range w.Cluster.Desired.Services {
				if byOlderDevctl {
					w.Cluster.Desired.Services[i].SecretTexts = nil
				}
			}

			w.Write("stacks/team.yaml", strings.Replace(file, "green", "blue", 1))
			clitest.WantWords(t, w.previews("next to another change"), "environment.COLOUR green → blue")

			w.set("second")
			clitest.WantWords(t, w.previews("after a rotation"), "command changed")

			w.Run("secrets", "delete", "TOKEN").Want(t, 0)
			w.Run("secrets", "delete", "NAME").Want(t, 0)
			w.Write("stacks/team.yaml", withoutSecrets)
			clitest.WantWords(t, w.previews("after its removal"), "→ [plain]")
		})
	}
}
