package upcmd_test

import (
	"errors"
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/engine"
	"devctl/stacks"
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

const withPlugin = "name: shop\nruntime: go\nstackConfigDir: stacks\nplugins: {providers: [{name: devctl, path: bin}]}\n"

func TestHintsForAnOwnProgram(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ main, source, want string }{
		{"", "main.go", "next: pulumi up -s local"},
		{"main: ./cmd/stack", "cmd/stack/main.go", "next: devctl "},
		{"", "README.md", "next: devctl "},
	} {
		w := clitest.NewWorld(t)
		w.Write("Pulumi.yaml", withPlugin+tc.main)
		w.Write(tc.source, "package main\n")
		w.Env.Outputs = nil
		w.Run("status").Want(t, 1, "is not up", tc.want)
	}
}

func TestKeysOfProvidersAreRefused(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	spec := clitest.ExampleSpecs[stacks.ProviderAWS] + "  aws:region: eu-central-1\n  shop:color: blue\n"
	w.Write("stacks/Pulumi.aws.yaml", spec)
	w.Run("-s", "aws", "config", "check").Want(t, 0)

	spec = strings.Replace(spec, "aws:region: eu-central-1", "aws:region: us-west-2", 1)
	w.Write("stacks/Pulumi.aws.yaml", spec+"  aws:profile: company\n  aws:assumeRole: {roleArn: x}\n  aws:secretKey: hunter2\n  aws:maxRetries: 1\n")
	for _, command := range []string{"config check", "preview", "up --yes"} {
		r := w.Run(strings.Fields("-s aws "+command)...).Want(t, cmdutil.ExitUsage, "5 problems",
			"set devctl:aws.region", "choose the profile with AWS_PROFILE", "set role_arn", "aws:maxRetries: has no effect")
		if strings.Contains(r.Err, "hunter2") || len(w.Env.Calls) > 0 {
			t.Errorf("%s has run %q, and says:\n%s", command, w.Env.Calls, r.Err)
		}
	}

	w.Write("Pulumi.yaml", withPlugin)
	w.Write("main.go", "package main\n")
	w.Run("-s", "aws", "config", "check").Want(t, 0)
}

func TestDestroyStaysInTheAccount(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.aws.yaml", clitest.ExampleSpecs[stacks.ProviderAWS])
	w.Fake.OtherAccount = errors.New("another account")
	w.Run("-s", "aws", "destroy", "--yes", "--no-backup").Want(t, 1, "another account")
	if len(w.Env.Calls) > 0 {
		t.Errorf("the engine has run: %q", w.Env.Calls)
	}
}
