package upcmd_test

import (
	"context"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

// openedAccount has a firewall rule that someone has added.
type openedAccount struct{ driver.Account }

func (openedAccount) ForeignRules(context.Context, string, []driver.Resource) ([]string, error) {
	return []string{"security group data allows tcp 5432"}, nil
}

func TestAddedRuleIsDrift(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.local.yaml", clitest.ExampleSpecs[stacks.ProviderAWS])
	w.DeployFile("services: {}")
	w.Fake.Account = func(context.Context, *stacks.Spec, string) (driver.Account, error) { return openedAccount{}, nil }

	shown := w.Run("preview", "--detailed-exitcode").Want(t, cmdutil.ExitChanges)
	clitest.WantWords(t, shown.Out, "drift: security group data allows tcp 5432.", "No changes")
	clitest.WantWords(t, w.Run("preview", "-o", "markdown").Want(t, 0).Out, "**Drift:** security group data")
}
