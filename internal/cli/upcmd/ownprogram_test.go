package upcmd_test

import (
	"errors"
	"slices"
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
	for _, tc := range []struct{ stack, main, source, want string }{
		{"aws", "", "main.go", "next: pulumi up -s aws"},
		{"local", "", "main.go", "next: devctl "},
		{"aws", "main: ./cmd/stack", "cmd/stack/main.go", "next: devctl "},
		{"aws", "", "README.md", "next: devctl "},
	} {
		w := clitest.NewWorld(t)
		w.Write("stacks/Pulumi.aws.yaml", clitest.ExampleSpecs[stacks.ProviderAWS])
		w.Write("Pulumi.yaml", withPlugin+tc.main)
		w.Write(tc.source, "package main\n")
		w.Env.Outputs = nil
		w.Run("-s", tc.stack, "status").Want(t, 1, "is not up", tc.want)
	}
}

// ownProgram returns a world in which an own program has created a stack.
func ownProgram(t *testing.T, provider string) *clitest.World {
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.prod.yaml", clitest.ExampleSpecs[provider])
	w.Write("Pulumi.yaml", withPlugin)
	w.Write("main.go", "package main\n")
	w.State.Present = true
	w.State.KnownResources = []engine.Resource{{Type: "aws:rds/instance:Instance", Name: "orders"}}
	return w
}

func TestUnprotectNeedsTheLastBackup(t *testing.T) {
	t.Parallel()
	w := ownProgram(t, stacks.ProviderAWS)
	unprotected := func() bool { return slices.Contains(w.State.Calls, "unprotect prod") }
	w.Cluster.Deaf = errors.New("no answer")
	w.State.KnownResources = append(w.State.KnownResources, engine.Resource{Type: "aws:autoscaling/group:Group", Name: "main-1"})

	w.Run("-s", "prod", "destroy", "--unprotect", "--yes").Want(t, 1, "destroy --unprotect --no-backup && pulumi destroy -s prod")
	if unprotected() {
		t.Error("the stack is unprotected without a backup")
	}

	w.Run("-s", "prod", "destroy", "--unprotect", "--yes", "--no-backup").Want(t, 0, "pulumi destroy -s prod")
	if !unprotected() || len(w.Env.Calls) > 0 {
		t.Errorf("the state has got %q, and the engine %q", w.State.Calls, w.Env.Calls)
	}
}

func TestDeployNeedsWhatPulumiProvides(t *testing.T) {
	t.Parallel()
	w := ownProgram(t, stacks.ProviderAWS)
	w.Env.Outputs["provisioned"] = engine.Output{Value: "for other images"}
	w.Run("-s", "prod", "deploy").Want(t, 1, "needs other images", "next: pulumi up -s prod", "&& devctl -s prod")
}

func TestOnlyTheOwnProgramReplacesDroplets(t *testing.T) {
	t.Parallel()
	w := ownProgram(t, stacks.ProviderDigitalOcean)
	w.Run("-s", "prod", "roll", "--yes").Want(t, 1, "cluster.Args.Replace")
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

	w.Write("stacks/Pulumi.aws.yaml", "environment: [shop/login]\n"+clitest.ExampleSpecs[stacks.ProviderAWS]+"  aws:profile: company\n")
	w.Run("-s", "aws", "config", "check").Want(t, cmdutil.ExitUsage, "pulumi env run")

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
