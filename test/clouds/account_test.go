package clouds

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/internal/cli/output"
	"devctl/internal/cli/planview"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/engine/fakeprovider"
	"devctl/internal/ops/cloudaccount"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/provision"
	"devctl/stacks"
	"devctl/test/clouds/account"
	"devctl/test/size"
)

// previewer returns what `preview` and `up` use. Each warning fails the test.
func (s *stack) previewer(v setting) provision.Previewer {
	left := s.leftovers(v)
	return provision.Previewer{
		Spec: left.Spec, Engine: s.open(v), Project: s.options.Project, Say: s.t.Errorf,
		Account:    func(ctx context.Context, _ string) (driver.Account, error) { return left.Account(ctx, left.Spec, "") },
		Deployment: func(context.Context) deploy.Redeployment { return deploy.Redeployment{} },
		Step: func(compare func() (engine.Summary, error)) error {
			_, err := compare()
			return err
		},
	}
}

// says checks the words of a preview that the account accepts, and returns its text.
func (s *stack) says(v setting, words ...string) string {
	s.t.Helper()
	found, err := s.previewer(v).Run(s.t.Context())
	check(s.t, err)
	check(s.t, found.CheckAccount())
	in := planview.InputOf(s.spec(v))
	in.Events, in.Secrets, in.Price = found.Events, found.Secrets, found.Price
	text := strings.Join(planview.New(in).Lines(output.Style{}), "\n")
	contains(s.t, text, words...)
	return text
}

// refuses checks why `up --yes` does not start.
func (s *stack) refuses(v setting, words ...string) {
	s.t.Helper()
	s.world.Calls()
	work := provision.Up{Engine: withoutNodes{s.open(v)}, Previewer: s.previewer(v), Leftovers: s.leftovers(v)}
	work.Last.Outputs = func(context.Context) (*stacks.Outputs, error) { return nil, nil }
	_, err := work.Approve(s.t.Context(), provision.Approval{Confirmed: true})
	contains(s.t, fmt.Sprint(err), words...)
	if calls := s.world.Calls(); len(calls) > 0 {
		s.t.Errorf("it has changed the account: %v", calls)
	}
}

type withoutNodes struct{ *engine.Stack }

func (withoutNodes) Made() <-chan *stacks.Outputs    { return nil }
func (withoutNodes) Supervise(context.Context) error { return nil }

func contains(t *testing.T, text string, words ...string) {
	t.Helper()
	for _, want := range words {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("want %q in:\n%s", want, text)
		}
	}
}

// namesake returns the stack with the same name in another project.
func (s *stack) namesake() *stack {
	other := *s
	other.options.Project = "other"
	return &other
}

// fills adds resources of the user until the account has as many as its quota allows.
func (s *stack) fills(token string, inputs map[string]property.Value) {
	for n := s.counts()[shortType(token)]; n < account.Limit; n++ {
		s.world.Add(fakeprovider.Thing{Type: token, ID: fmt.Sprint(100 + n), Inputs: property.NewMap(inputs)})
	}
}

func TestAWSAccount(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami, awsNextImage: ""}, amazon)
	v := shipped(t, "aws").edit(t, "# hostedZone", "hostedZone")
	s.refuses(v.edit(t, release, nextRelease),
		"devctl:aws.coreos.release: find Fedora CoreOS "+nextRelease+" in eu-central-1: AWS has no such image")
	// 730 hours of 5 × 0.01, 3 × 0.02, 5 × 0.001 and 3 × 0.002, and 176 GiB at 0.1.
	s.says(v, "monthly price: $105.93 GiB of disk 0 → 176 +$17.60", "public address 0 → 5", "From AWS's Price List API.")
	s.ups(v)

	s.fills(awsEIP, map[string]property.Value{"domain": property.New("vpc")})
	s.says(v.edit(t, "min: 2", "min: 3"), "monthly price: $115.56 (+$9.63)")
	s.refuses(v.withDisks(t).withEgress(t).edit(t, "domain: aws.example.com", "domain: aws-example.com"),
		"the account has 25 of at most 25 Elastic IPs in eu-central-1, and the stack needs 3 more", "--desired-value 28",
		"devctl:domain aws-example.com is outside the zone example.com")
	s.refuses(v.edit(t, "min: 2", "min: 27", "max: 6", "max: 27", "eu-central-1c]", "eu-central-1c, eu-central-1d]"),
		"has 16 of at most 64 vCPUs in eu-central-1, and the stack needs 50 more", "L-1216C47A --desired-value 68",
		"no zone eu-central-1d: choose devctl:network.zones from [eu-central-1a, eu-central-1b, eu-central-1c]")

	other := s.namesake()
	other.refuses(v.edit(t, "aws.example.com", "blog.example.com"), "owns the IAM role devctl-aws-main: give this stack another name")
	other.options.Stack = "copy"
	other.refuses(v.edit(t, "    region:", "    bucket: devctl-aws-aws-example-com\n    region:"), "owns the bucket")
}

func TestDigitalOceanAccount(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	s := newStack(t, "digitalocean", nil, digitalOcean)
	s.options.Stack = "prod"
	v := shipped(t, "digitalocean").withDisks(t).edit(t, "# manageDroplets", "manageDroplets")
	s.world.Answer("digitalocean:index/project:Project", func() error { return errLost })
	if _, _, err := s.run(up, v); err == nil {
		t.Fatal("the answer was not lost")
	}
	// Its own project is not a namesake. 5 × 10, 6 × 20, 120 GiB at 0.1, and 5 for Spaces.
	s.says(v, "monthly price: $187.00", "From DigitalOcean's API")
	s.adopts(v)
	s.ups(v)

	text := s.says(v.edit(t, "s-1vcpu-2gb", "s-2vcpu-4gb", release, nextRelease),
		"size: s-1vcpu-2gb → s-2vcpu-4gb", "url: https://builds.coreos", "monthly price: $237.00 (+$50.00)")
	if strings.Contains(text, "[secret]") || strings.Contains(text, "Signature") {
		t.Errorf("the preview masks too much or too little:\n%s", text)
	}

	s.fills(typeDroplet, map[string]property.Value{"tags": property.New([]property.Value{property.New("own")})})
	s.fills("digitalocean:index/reservedIp:ReservedIp", nil)
	other, things := s.namesake(), len(s.world.Things())
	other.refuses(v, "owns the DigitalOcean project", "has 25 of at most 25 droplets, and the stack needs 11 more",
		"has 75 of at most 75 reserved IPs, and the stack needs 1 more")
	// The refused update has created no state, but a secret does.
	check(t, other.open(v).SetSecret(t.Context(), stacks.SecretNamespace+":note", "a secret", time.Now()))
	other.adopts(v)
	_, _, err := other.run(other.sweeping(destroy, v), v)
	if err != nil || len(s.world.Things()) != things {
		t.Errorf("destroy of the other stack has left %v: %v", s.counts(), err)
	}
}

func TestSSHKeysAreUploadedOnce(t *testing.T) {
	t.Parallel()
	s := newStack(t, "digitalocean", nil, digitalOcean)
	p := s.previewer(shipped(t, "digitalocean"))
	p.Spec.SSHKeys = append(p.Spec.SSHKeys, p.Spec.SSHKeys[0]+" again")
	opened, err := p.Account(t.Context(), "")
	check(t, err)
	for range 2 {
		check(t, cloudaccount.Update{Spec: p.Spec, Account: opened, Say: t.Logf}.Prepare(t.Context()))
	}
	if keys := account.SSHKeys(s.world); len(keys) != 1 || keys[0].PublicKey+" "+keys[0].Name != p.Spec.SSHKeys[0] {
		t.Errorf("the account has %v", keys)
	}
}
