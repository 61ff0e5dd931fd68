package configcmd_test

import (
	"path/filepath"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
)

// inWiki returns the repository of an app on the stack local. It has nothing but an operator's access file.
func inWiki(t *testing.T) *clitest.World {
	w, _ := clitest.WithServices(t)
	dir := t.TempDir()
	w.Run("access", "grant", "wiki", "--role", "operator", "--file", filepath.Join(dir, "access.json")).Want(t, 0)
	spec := w.Spec("local")
	w.Cluster.Desired = new(spec.Deployment(api.ServiceImages{}, nil))
	w.Cluster.Desired.Apps = api.Apps{Names: []string{"wiki"}, Spec: "config:\n  devctl:provider: local\n  devctl:apps: [wiki]\n"}
	w.Dir = dir
	return w
}

func TestCheckOfAnApp(t *testing.T) {
	t.Parallel()
	w := inWiki(t)
	w.Write("compose.yaml", "services: {web: {image: web, expose: [80]}}")
	w.Run("config", "check", "--app", "wiki").Want(t, 0, "The files of app wiki on stack local are valid")
	w.Write("compose.yaml", "services: {web: {image: web, privileged: true}}")
	w.Run("config", "check", "--app", "wiki").Want(t, 2, "privileged")
}

func TestAdviceInAnApp(t *testing.T) {
	t.Parallel()
	w := inWiki(t)
	w.Run("secrets", "set", "WIKI_KEY").Want(t, 2, "next: this folder has an access file for stack local: add --app NAME")
	w.Run("deploy", "-s", "prod").Want(t, 2, "add --app NAME")
	w.Write("compose.yaml", `services: {web: {image: web, environment: {KEY: "${WIKI_KEY:?}"}}}`)
	w.Write("devctl.prod.secrets", "")
	w.Run("deploy", "--app", "wiki").Want(t, 2, "devctl.prod.secrets, copy that file to devctl.local.secrets")
	w.Run("postgres", "connect", "--app", "wiki", "--superuser", "shop").Want(t, 1, "--superuser needs the role admin")
}
