package cli

import (
	"strings"
	"testing"

	"devctl/images"
	"devctl/internal/cli/clitest"
	"devctl/test/size"
)

// TestPullRequestOfAnApp previews changes of machines and of the firewall on each cloud, without the app's secret.
func TestPullRequestOfAnApp(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	const app = `services:
  web: {build: ., expose: [80], environment: {KEY: "${KEY}"}, x-devctl: {host: shop.example.com, postgres: shop}}`
	for _, provider := range onClouds {
		spec := strings.Replace(clitest.ExampleSpecs[provider], "data: {", "data: {disk: 20GiB, ", 1)
		checkout := func(changes ...string) *clitest.World {
			change := strings.NewReplacer(changes...).Replace
			w := paperWorld(t, "prod", change(spec)+"  devctl:services: [../compose.yaml]\n", t.TempDir())
			w.Write("compose.yaml", change(app))
			w.Write("Dockerfile", "FROM scratch\nCOPY . .\n")
			w.Fake.Images = func() (*images.Set, error) {
				return w.Session.Services().ForImages(w.Spec("prod")).Images(clitest.PaperImages())
			}
			return w
		}
		w := checkout("adminCidrs: [192.0.2.0/24]", "adminCidrs: [0.0.0.0/0]", "example1 ada", "example2 ada", "build:", "scale: 2, build:")
		out := w.Run("-s", "prod", "preview", "--against", checkout().Dir, "--detailed-exitcode", "-o", "markdown").Want(t, 2).Out
		head, _, _ := strings.Cut(out, "<details>")
		clitest.WantWords(t, head, "The firewall opens 22/tcp (SSH)", "Not compared: KEY.", "| **web** | replicas 1 → 2 |",
			"| **adminCidrs** | [192.0.2.0/24] → [0.0.0.0/0] |", "on PostgreSQL server shop, commits pause")
	}
}
