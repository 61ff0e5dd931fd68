package cloudcmd_test

import (
	"context"
	"encoding/json"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/engine"
	"devctl/stacks"
	simulated "devctl/test/clouds/account"
	"devctl/test/program"
)

const (
	backups = "  devctl:backups: {bucket: shop-backups}\n"
	shared  = backups + `  devctl:state:
    backend: s3://shop-state/team?region=eu-central-1
    secrets: awskms://alias/shop?region=eu-central-1
`
	elsewhere = `  devctl:state: {backend: "s3://shop-state/team?region=fra1&endpoint=ENDPOINT&s3ForcePathStyle=true"}` + "\n"
)

var roleName = regexp.MustCompile(`devctl-ci-shop-\w{8}`)

func TestSetup(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, shared)
	setup := []string{"cloud", "setup", "--github", "example/shop"}
	asked := w.Terminal("no").Run(setup...).Want(t, cmdutil.ExitCancelled)
	if len(a.things) > 0 {
		t.Fatalf("without a yes, it created %v", a.things)
	}
	setup, a.denied = append(setup, "--yes"), "lifecycle"
	w.Run(setup...).Want(t, 1, "create bucket shop-state: AccessDenied", "run the command again")
	done := w.Run(setup...).Want(t, 0, "update  bucket shop-state")
	again := w.Run(setup...).Want(t, 0)
	clitest.Golden(t, "setup.txt", asked.Err+"\n"+done.Err+done.Out+"\n"+again.Err)

	role := roleName.FindString(done.Out)
	a.has(t, "shop-state", "<LocationConstraint>eu-central-1<")
	a.has(t, "versioning shop-state", "<Status>Enabled<")
	a.has(t, "lifecycle shop-state", "<NoncurrentDays>30<")
	a.has(t, "lifecycle shop-backups", "<Expiration><Days>28<")
	for _, bucket := range []string{"shop-state", "shop-backups"} {
		a.has(t, "policy "+bucket, `"aws:SecureTransport": "false"`, "arn:aws:s3:::"+bucket+"/*")
		a.has(t, "publicAccessBlock "+bucket, "<RestrictPublicBuckets>true<")
	}
	a.has(t, "alias", `"alias/shop"`, `"key-1"`)
	a.has(t, "https://token.actions.githubusercontent.com", "sts.amazonaws.com")
	a.has(t, "attached policy "+role+"-prod", role)
	clitest.Golden(t, "trust.json", a.things["role "+role]+"\n")
	if a.keys != 1 || a.things["deleted versions"] != "v1" || strings.Contains(a.things["lifecycle shop-state"], "<Days>") {
		t.Errorf("the account has %d keys, and %v", a.keys, a.things)
	}
	if printed := w.Run("cloud", "policy", "up").Out; printed != a.things["policy "+role+"-prod"]+"\n" {
		t.Errorf("the role has another policy than %s", printed)
	}

	done = w.Run("cloud", "setup", "--yes", "--gitlab", "https://git.example.com/a/b/shop", "--branch", "live").Want(t, 0)
	a.has(t, "role "+roleName.FindString(done.Out), `"git.example.com:sub": [ "project_path:a/b/shop:ref_type:branch:ref:live" ]`)
	a.has(t, "role "+role, "repo:example/shop:")
	w.Run("cloud", "setup", "--yes", "--github", "example@1/shop@2", "--branch", "live").Want(t, 0)
	a.has(t, "role "+role, `[ "repo:example@1/shop@2:environment:stacks" ]`, `.com:ref": [ "refs/heads/live" ]`)

	w.Write("stacks/Pulumi.prod.yaml", clitest.ExampleSpecs[stacks.ProviderAWS]+"  devctl:state: {backend: s3://shop-backups}\n")
	w.Run("cloud", "setup", "--yes").Want(t, 1, "a rule of bucket shop-backups would remove the state after 28 days")
}

func TestSetupWithTagsAndBoundary(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, shared)
	setup := func(keys string) clitest.Result {
		spec := strings.Replace(clitest.ExampleSpecs[stacks.ProviderAWS], "{region:", "{"+keys+", region:", 1)
		w.Write("stacks/Pulumi.prod.yaml", spec+shared)
		return w.Run("cloud", "setup", "--yes", "--github", "example/shop")
	}
	const boundary = "permissionsBoundary: 'arn:aws:iam::123456789012:policy/limit', "

	setup(boundary+"tags: {team: shop}").Want(t, 0)
	for _, name := range []string{"tagging shop-state", "tagging shop-backups", "key", "CreateRole", "CreatePolicy", "CreateOpenIDConnectProvider"} {
		a.has(t, name, "team", "shop")
	}
	a.has(t, "CreateRole", "policy%2Flimit")
	clitest.WantWords(t, w.Run("cloud", "policy", "up").Out, "iam:PutRolePermissionsBoundary", "s3:PutBucketTagging")

	setup(boundary+"tags: {team: blog, cost: high}").Want(t, 0, "with the tags cost")
	a.has(t, "tagging shop-state", "<Value>shop<", "<Value>high<")
	a.has(t, "tagging shop-backups", "<Value>shop<", "<Value>high<")
	a.has(t, "key tags", "high")
	a.has(t, "TagRole", "high")
	a.has(t, "TagPolicy", "high")
	a.has(t, "PutRolePermissionsBoundary", "policy%2Flimit")
}

func TestSetupOnDigitalOcean(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderDigitalOcean, backups+elsewhere)
	w.Run("cloud", "setup", "--yes", "--github", "example/shop").Want(t, 1, "DigitalOcean has no roles")
	w.Run("cloud", "policy", "up").Want(t, 2, "has no policies")
	w.Run("cloud", "setup", "--yes").Want(t, 0, "create  bucket shop-state", "create  bucket shop-backups")
	a.has(t, "lifecycle shop-backups", "<Expiration><Days>28<", "<NoncurrentDays>7<")
	a.has(t, "versioning shop-backups", "<Status>Enabled<")
	if regions := a.things["shop-state"] + a.things["shop-backups"]; regions != "" {
		t.Errorf("requests to an endpoint have %s", regions)
	}
	delete(a.things, "versioning shop-state")
	w.Run("cloud", "setup", "--yes").Want(t, 0, "bucket shop-state does not report versioning")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	w.Run("cloud", "setup", "--yes").Want(t, 1, "there is no key for bucket shop-state: set AWS_ACCESS_KEY_ID")
}

func TestSetupPreparesForAnOwnProgram(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderDigitalOcean, backups)
	w.Write("Pulumi.yaml", "name: shop\nruntime: go\nstackConfigDir: stacks\nplugins: {providers: [{name: devctl, path: bin}]}\n")
	spec := strings.Replace(clitest.ExampleSpecs[stacks.ProviderDigitalOcean], "c-2vcpu-4gb", "s-2vcpu-4gb", 1)
	w.Write("stacks/Pulumi.prod.yaml", spec+backups)
	w.Write("main.go", "package main\n")
	w.Run("cloud", "setup", "--yes").Want(t, 1, "DIGITALOCEAN_TOKEN is not set")

	w.Environ["DIGITALOCEAN_TOKEN"] = "token"
	w.Terminal("no").Run("cloud", "setup").Want(t, cmdutil.ExitCancelled, "SSH key", "folder s3://shop-backups/prod")
	if keys := simulated.SSHKeys(a.world); len(keys) > 0 {
		t.Errorf("without a yes, it has added %v", keys)
	}

	for range 2 {
		w.Run("cloud", "setup", "--yes").Want(t, 0)
	}
	if _, err := a.HeadObject("shop-backups", "prod/project"); err != nil || len(simulated.SSHKeys(a.world)) != 1 {
		t.Errorf("the account has the keys %v, and the owner's note: %v", simulated.SSHKeys(a.world), err)
	}

	a.put(t, "shop-backups", "prod/project", "blog\n")
	w.Run("cloud", "setup", "--yes").Want(t, 1, "nothing was changed", `has the backups of project "blog"`)
}

func TestAnUnreadableOwnerStopsANewStack(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, backups)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Run("cloud", "setup", "--yes").Want(t, 0)
	a.denied = "owner"

	const refusal = "check whether another project uses s3://shop-backups/prod"
	w.Run("cloud", "setup", "--yes").Want(t, 1, refusal)
	w.Run("up", "--yes").Want(t, 1, refusal)
	if slices.Contains(w.Env.Calls, "up") {
		t.Error("the update has started")
	}

	w.Env.StateBasis.Key = "of a stack that exists"
	w.Run("up", "--yes").Want(t, 0, "warning: cannot reserve the folder for backups")
}

func TestSetupKeepsData(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, backups)
	a.put(t, "shop-backups", "invoice.pdf", "keep this")
	w.Run("cloud", "setup", "--yes").Want(t, 0, "keep    bucket shop-backups", "it has files, and no rule",
		"Only this machine has the state")
	w.Write("stacks/Pulumi.prod.yaml", clitest.ExampleSpecs[stacks.ProviderAWS]+strings.Replace(shared, "shop-backups", "shop-state", 1))
	w.Run("cloud", "setup", "--yes").Want(t, 1, "the state needs another bucket")
	for _, flags := range []string{
		"--github example/*", "--github a/b --branch *", "--gitlab a/b --branch *", "--gitlab a/b --github a/b",
		"--branch main", "-s local",
	} {
		w.Run(strings.Fields("cloud setup --yes "+flags)...).Want(t, 2)
	}
	if len(a.things) > 0 {
		t.Errorf("it created %v", a.things)
	}
}

func TestPolicies(t *testing.T) {
	w, _ := newWorld(t, stacks.ProviderAWS, "")
	w.Write("stacks/Pulumi.prod.yaml", strings.Replace(clitest.ExampleSpecs[stacks.ProviderAWS], "region:", "hostedZone: Z0123456789ABC, region:", 1)+shared)
	allows := func(command string) func(string) bool {
		text := w.Run("cloud", "policy", command).Want(t, 0).Out
		clitest.Golden(t, command+".json", text)
		var policy struct{ Statement []struct{ Action []string } }
		const room = 6144 - 1000 // of a managed policy, and for longer names
		if err, size := json.Unmarshal([]byte(text), &policy), len(strings.Join(strings.Fields(text), "")); err != nil || size > room {
			t.Errorf("the policy has %d characters: %v", size, err)
		}
		var patterns []string
		for _, s := range policy.Statement {
			patterns = append(patterns, s.Action...)
		}
		return func(action string) bool {
			return slices.ContainsFunc(patterns, func(pattern string) bool {
				matches, _ := path.Match(pattern, action)
				return matches
			})
		}
	}
	preview, up := allows("preview"), allows("up")
	seen, err := os.ReadFile("testdata/actions.txt")
	if err != nil {
		t.Fatal(err)
	}
	_, actions, _ := strings.Cut(string(seen), "\n")
	reads := regexp.MustCompile(`:(Describe|Get|List|Decrypt)`)
	for action := range strings.FieldsSeq(actions + " iam:PassRole ec2:RunInstances ec2:CreateTags") {
		inPreview := reads.MatchString(action) && action != "route53:GetChange"
		if action != "sts:GetCallerIdentity" && (!up(action) || preview(action) != inPreview) { // that one needs no permission
			t.Errorf("%s: allowed for up: %t, for previews: %t", action, up(action), preview(action))
		}
	}
}

func TestBackupsOfAnotherProject(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, backups)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Run("cloud", "setup", "--yes").Want(t, 0)
	for range 2 {
		w.Run("up", "--yes").Want(t, 0)
	}
	w.Write("Pulumi.yaml", "name: blog\nruntime: go\nstackConfigDir: stacks\n")
	const refusal = `s3://shop-backups/prod has the backups of project "devctl"`
	w.Run("up", "--yes").Want(t, 1, refusal)
	clitest.WantWords(t, w.Run("preview", "-o", "markdown").Want(t, 1, refusal).Out, "up refuses this: "+refusal)

	w.Env.StateBasis.Key = "of a stack that exists"
	w.Run("up", "--yes").Want(t, 0, `warning: project "devctl" uses s3://shop-backups/prod too`)

	if _, err := a.DeleteObject("shop-backups", "prod/project"); err != nil { // as the bucket's rule does
		t.Fatal(err)
	}
	w.Env.StateBasis.Resources = []engine.BasisResource{{Properties: map[string]engine.Output{"caCert": {Value: "PEM"}}}}
	w.Run("destroy", "--yes", "--no-backup").Want(t, 0)
	if _, err := a.HeadObject("shop-backups", "prod/project"); err != nil {
		t.Errorf("destroy has not renewed the note: %v", err)
	}
}

func TestUpSaysWhyALaunchFailed(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, "")
	for cause, remedy := range map[string]string{
		"The specified instance type is not eligible for Free Tier.":              "next: upgrade the account",
		"You have requested more vCPU capacity than your current vCPU limit of 5": `next: raise "Running On-Demand`,
	} {
		a.things["launch devctl-prod-data-1"] = cause
		failure := &engine.FailedError{Op: "up", Failures: []engine.Failure{
			{Type: "aws:autoscaling/group:Group", Name: "data-1", Op: engine.OpCreate, Message: "timeout while waiting"},
		}}
		w.Env.Fail, w.Env.Calls = nil, nil
		w.Env.OnRun = func(context.Context) {
			if slices.Contains(w.Env.Calls, "up") { // the preview passes
				w.Env.Fail = failure
			}
		}
		w.Run("up", "--yes").Want(t, 1, cause, remedy)
	}
}

func TestDoctorFindsALockInABucket(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, elsewhere)
	w.Environ["DEVCTL_BIN_DIR"], w.Fake.List = path.Dir(program.Built(t, "pulumi")), w.Session.ListStacks
	w.Fake.State = w.Session.OpenState
	w.Run("secrets", "ls").Want(t, 1, "the bucket does not exist; `devctl cloud setup -s prod` creates it")
	w.Run("cloud", "setup", "--yes").Want(t, 0)
	a.put(t, "shop-state", "team/.pulumi/stacks/devctl/prod.json", `{"version": 3, "checkpoint": {"stack": "organization/devctl/prod"}}`)
	const lock = `{"pid": 4711, "username": "ann", "hostname": "elsewhere", "timestamp": "2026-01-02T03:04:05Z"}`
	a.put(t, "shop-state", "team/.pulumi/locks/organization/devctl/prod-2/left.json", lock)
	clitest.WantWords(t, w.Check("state").Detail, "none locked")

	a.put(t, "shop-state", "team/.pulumi/locks/organization/devctl/prod/left.json", lock)
	stack, err := w.Session.Engine(t.Context(), engine.Options{Stack: "prod"})
	if err == nil {
		_, err = stack.Up(t.Context(), nil)
	}
	if found := w.Check("state"); err == nil || found.Detail+"; "+found.Fix != err.Error() {
		t.Errorf("doctor finds %+v, but up says: %v", found, err)
	}
}
