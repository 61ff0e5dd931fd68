package configcmd_test

import (
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/output"
)

func TestDiffOfServices(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.Write("stacks/Pulumi.prod.yaml", clitest.LocalSpec+"  devctl:services: [team.yaml, prod.yaml]\n  devctl:volumeBackups: {fullEveryDays: 3}\n")
	w.Write("stacks/prod.yaml", `services:
  web:
    scale: 3
    command: [serve, `+strings.Repeat("ü", 90)+`]
    environment: {TOKEN: "live-${TOKEN}", A_VERY_LONG_NAME_OF_A_VARIABLE: "${KEY:?}"}
    x-devctl: {host: [shop.example.com, www.shop.example.com, api.shop.example.com]}
  mail: {image: "mail:1"}`)
	out := w.Run("config", "diff", "local", "prod").Want(t, 0, "this machine lacks them: KEY.").Out
	clitest.Golden(t, "config-diff-services.txt", out)
	for line := range strings.SplitSeq(out, "\n") {
		if output.Width(line) > 120 || strings.Contains(line, "geheim") {
			t.Errorf("the line is too long, or shows a secret: %s", line)
		}
	}
}
