package upcmd_test

import (
	"regexp"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/stacks"
)

func TestClosedPortIsNamed(t *testing.T) {
	t.Parallel()
	w := onServer(t, "  devctl:services: [mail.yaml]\n", nil)
	w.Write("stacks/mail.yaml", "services: {mail: {image: mail, ports: ['25:25']}}")
	w.Run("config", "check").Want(t, 0, "only your services reach port 25", "`portCidrs: {25: [ADDRESS/32]}`")
}

func TestUpRequiresNoTLSUnasked(t *testing.T) {
	t.Parallel()
	w := onServer(t, "  devctl:endpoint: {portCidrs: {redisServers: [10.0.0.0/8]}}\n", nil)
	w.Env.Outputs["redis"].Value.(map[string]any)["tls"] = "optional"
	w.Run("up", "--yes").Want(t, 2, "devctl:endpoint.tls: is missing", "next: add these keys")
}

func TestUpRefusesTheExamplesKeyForAnExistingStack(t *testing.T) {
	t.Parallel()
	const key = "sshKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIIBz6mO9qHyJTMuiPkPmkyuQVR+hfTBRg2W1KRA0v4nW me]"
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.local.yaml", regexp.MustCompile("sshKeys: .*").ReplaceAllString(clitest.ExampleSpecs[stacks.ProviderAWS], key))
	w.Run("up", "--yes").Want(t, 2, "has the example's key", "next: replace these values")
}
