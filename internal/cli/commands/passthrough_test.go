package commands_test

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
)

// withProd returns a project with the stacks local and prod. Both run the service web.
func withProd(t *testing.T) (*clitest.World, *clitest.FakeNodes) {
	w, _ := clitest.WithServices(t)
	spec := strings.ReplaceAll(clitest.LocalSpec, "198.18.0.", "198.18.1.")
	w.Write("stacks/Pulumi.prod.yaml", spec+"  devctl:services: [team.yaml]\n")
	w.Cluster.Desired = &api.Deployment{Services: []api.Service{{Name: "web", Image: "web:1"}}}
	w.Cluster.Assigned = []api.Assignment{
		{Node: "worker-1", Unit: "app-web-1.service", Service: "web", Instance: &api.Instance{Number: 1}},
	}
	nodes := &clitest.FakeNodes{}
	w.Local.Exec = nodes.Exec
	return w, nodes
}

func TestFlagsAroundACommand(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ line, stack, end string }{
		{"exec web -s prod -- ls", "prod", "app-web-1 ls"},
		{"exec web --stack=prod ls -l", "prod", "app-web-1 ls -l"},
		{"exec main-1 -u core --stack prod id", "prod", "runuser --user=core -- id"},
		{"run web -s prod -- true", "prod", "web:1 true"},
		{"run web --help", "local", "web:1 --help"},
		{"run web -s -q", "local", "web:1 -s -q"},
		{"exec web ls -s", "local", "app-web-1 ls -s"},
		{"exec web nginx -s reload", "local", "app-web-1 nginx -s reload"},
		{"exec web ln -s prod current", "local", "app-web-1 ln -s prod current"},
		{"exec web -- du -s prod", "local", "app-web-1 du -s prod"},
		{"exec -- web du -s prod", "local", "app-web-1 du -s prod"},
		{"run web -s reload", "local", "web:1 -s reload"},
		{"-s prod run web -s reload", "prod", "web:1 -s reload"},
		{"run web -s prod -s reload", "prod", "web:1 -s reload"},
		{"run web -C config/puma.rb", "local", "web:1 -C config/puma.rb"},
		{"run web -C / ls", "local", "web:1 -C / ls"},
		{"run web --access public", "local", "web:1 --access public"},
		{"-s prod run web -s prod migrate", "prod", "web:1 migrate"},
		{"-s local run web -- -s prod migrate", "local", "web:1 -s prod migrate"},
		{"-s prod exec web du -s local", "prod", "app-web-1 du -s local"},
	} {
		w, nodes := withProd(t)
		w.Run(strings.Fields(tc.line)...).Want(t, 0)
		ran := strings.Join(nodes.Calls, "\n")
		if !strings.HasPrefix(ran, tc.stack+"/") || !strings.HasSuffix(ran, tc.end) {
			t.Errorf("%s ran %q, want %q on %s", tc.line, ran, tc.end, tc.stack)
		}
	}
}

func TestStackAfterAName(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"run cleanup", "postgres connect shop --superuser", "redis connect cache"} {
		w, _ := withProd(t)
		w.Cluster.Refuse = &api.Error{Status: 404, Message: "not found"}
		w.Run(strings.Fields(line + " -s prod")...)
		if got := w.Session.Global.Stack; got != "prod" {
			t.Errorf("%s -s prod used stack %s", line, got)
		}
	}
}

func TestUnclearStackRunsNothing(t *testing.T) {
	t.Parallel()
	const unclear = "may be meant for devctl or for the command"
	for line, message := range map[string]string{
		"exec web rake db:drop -s prod":               unclear,
		"exec web -q -sprod ls":                       unclear,
		"run web rake db:drop --stack=prod --yes":     unclear,
		"run web rake db:drop --access prod-ada.json": unclear,
		"postgres connect shop -c VACUUM -s prod":     unclear,
		"redis connect cache DEL key -s prod":         unclear,
		"redis send DEL key -s prod":                  unclear,
		"redis DEL -s prod key":                       unclear,
		"-s local run web -s prod migrate":            `"-s prod" contradicts "local"`,
		"run -s local web --stack=prod -- migrate":    `"--stack=prod" contradicts "local"`,
		"-s local run web --access prod.json -- ls":   `"--access prod.json" contradicts "local"`,
		"-C . run web -C / -- ls":                     `"-C /" contradicts "."`,
		"exec web -s prdo -- ls":                      "prdo",
		"exec web -s prod":                            "command is missing",
		"exec web --stack= ls":                        "--stack is empty",
	} {
		w, nodes := withProd(t)
		w.Run(strings.Fields(line)...).Want(t, 2, message)
		if len(nodes.Calls) > 0 {
			t.Errorf("%s ran %q", line, nodes.Calls)
		}
	}
}

func TestProjectAfterAName(t *testing.T) {
	t.Parallel()
	other, _ := withProd(t)
	w, nodes := withProd(t)
	w.Dir = t.TempDir() // it has no stack prod
	w.Run("run", "web", "-s", "prod", "-C", other.Dir, "true").Want(t, 0)
	if ran := strings.Join(nodes.Calls, "\n"); !strings.HasPrefix(ran, "prod/") || !strings.HasSuffix(ran, "web:1 true") {
		t.Errorf("it ran %q", ran)
	}
}

func TestMistypedStackIsNamed(t *testing.T) {
	t.Parallel()
	w, _ := withProd(t)
	w.Run("run", "web", "-s", "prdo").Want(t, 0, `no stack "prdo", so the command gets "-s prdo" and runs on stack local`)
}
