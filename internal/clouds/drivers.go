package clouds

import (
	"context"
	"errors"
	"strings"

	sdk "github.com/aws/aws-sdk-go-v2/aws"

	"devctl/api/facts"
	"devctl/internal/clouds/aws/awsdriver"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/servers/serversdriver"
	"devctl/stacks"
)

// drivers has a driver for each of stacks.Providers.
var drivers = map[string]driver.Driver{
	facts.AWS:          awsdriver.Driver,
	facts.DigitalOcean: dodriver.Driver,
	facts.Servers:      serversdriver.Driver,
	stacks.ProviderLocal: {Traits: driver.Traits{
		Rolls: true, FixedWorkers: true, WorkerVolumes: true, HostImages: true, OpenPorts: true, SpecSuffices: true,
	}},
}

// Driver returns the driver for the provider of a spec. Package localdriver adds the calls that need Docker, so that the
// users of this package do not link it.
func Driver(provider string) driver.Driver { return drivers[provider] }

// StateBucket implements engine.Bucket. On all clouds, buckets for states have the protocol of S3.
type StateBucket struct{}

// ReadFolder returns the small files in a folder of a backend, by their URLs.
func (StateBucket) ReadFolder(ctx context.Context, backend, folder string) (map[string][]byte, error) {
	key, err := stateKey(ctx, backend)
	if err != nil {
		return nil, err
	}
	return awsdriver.ReadStateFolder(ctx, backend, folder, key)
}

// List returns the URLs of the files in a folder of a backend.
func (StateBucket) List(ctx context.Context, backend, folder string) ([]string, error) {
	key, err := stateKey(ctx, backend)
	if err != nil {
		return nil, err
	}
	return awsdriver.ListStateFolder(ctx, backend, folder, key)
}

// Delete deletes a file of a backend.
func (StateBucket) Delete(ctx context.Context, backend, url string) error {
	key, err := stateKey(ctx, backend)
	if err != nil {
		return err
	}
	return awsdriver.DeleteStateFile(ctx, backend, url, key)
}

// PlanState returns the steps that create the bucket and the key for the state of a spec.
func PlanState(ctx context.Context, spec *stacks.Spec) ([]driver.Step, error) {
	key, err := stateKey(ctx, spec.State.Backend)
	if err != nil {
		return nil, err
	}
	return awsdriver.PlanState(ctx, spec, key)
}

// Remnants returns what devctl has created for a stack on a cloud, and destroy leaves. It sends no request.
func Remnants(spec *stacks.Spec) []driver.Remnant {
	own := Driver(spec.Provider).Remnants
	if own == nil {
		return nil
	}
	return append(own(spec), awsdriver.StateRemnants(spec)...)
}

// stateKey returns the key for a backend, or nil if that uses the credentials for AWS.
func stateKey(ctx context.Context, backend string) (sdk.CredentialsProvider, error) {
	if !dodriver.NeedsStateKey(backend) {
		return nil, nil
	}
	return dodriver.FindStateKey(ctx)
}

// SignIn returns the variables that Pulumi needs for one stack. spec is as for Environment.
func SignIn(ctx context.Context, spec *stacks.Spec, state stacks.State) ([]string, error) {
	if !dodriver.NeedsStateKey(state.Backend) {
		return Environment(ctx, spec, state.Backend, state.Secrets)
	}
	if spec.Provider == facts.AWS || strings.HasPrefix(state.Secrets, "awskms:") { // Pulumi has one set of variables
		return nil, errors.New("the stack needs credentials for AWS, and another key for its state in Spaces: " +
			"save that key as a profile in ~/.aws/credentials, and add &profile=NAME to devctl:state.backend")
	}
	key, err := dodriver.FindStateKey(ctx)
	if err != nil {
		return nil, err
	}
	return key.Environment(), nil
}

// ExplainStateError implements engine.Options.Explain.
func ExplainStateError(ctx context.Context, backend string, err error) error {
	return awsdriver.ExplainStateError(ctx, backend, err)
}
