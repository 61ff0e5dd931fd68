package upcmd_test

import (
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
)

func TestDestroyKeepsTheResourcesOfOtherPrograms(t *testing.T) {
	t.Parallel()
	for _, foreign := range []engine.Resource{
		{Type: "aws:rds/instance:Instance", Name: "orders"},
		{Type: "gcp:storage/bucket:Bucket", Name: "invoices"},
		{Type: "aws:ec2/securityGroup:SecurityGroup", Name: "database", Foreign: true},
	} {
		w := clitest.NewWorld(t)
		w.State.Present = true
		w.State.KnownResources = []engine.Resource{{Type: "aws:ec2/vpc:Vpc", Name: "network"}, foreign}

		w.Run("destroy", "--yes", "--no-backup").Want(t, 1, "nothing was changed:\n  "+foreign.Type+" "+foreign.Name+"\n", "`pulumi destroy`")
		if len(w.Env.Calls) > 0 {
			t.Errorf("for %s, the engine has run: %q", foreign.Name, w.Env.Calls)
		}
	}
}
