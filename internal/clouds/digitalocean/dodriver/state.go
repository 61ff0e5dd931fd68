package dodriver

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/smithy-go/logging"

	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

// StateKey is the key for a state in Spaces.
type StateKey struct {
	credentials.StaticCredentialsProvider
}

// NeedsStateKey reports whether a backend is in Spaces, and its URL names no profile with the key.
func NeedsStateKey(backend string) bool {
	u, err := url.Parse(backend)
	return err == nil && stacks.State{Backend: backend}.InSpaces() && u.Query().Get("profile") == ""
}

var errNoStateKey = fmt.Errorf("there is no key for the state in Spaces: set the environment variables %s and %s",
	spacesKey.ID.Env, spacesKey.Secret.Env)

// FindStateKey returns the key in the variables for Spaces, or else a Spaces key in the settings for AWS. It cannot
// be an imported one, because reading those needs the state.
func FindStateKey(ctx context.Context) (StateKey, error) {
	return driver.SessionOf(ctx).Once(func() (key StateKey, err error) {
		key.Value = sdk.Credentials{AccessKeyID: os.Getenv(spacesKey.ID.Env), SecretAccessKey: os.Getenv(spacesKey.Secret.Env)}
		// A user with two Spaces keys may have the state in another team than the stack.
		hasSecondKey := strings.HasPrefix(os.Getenv("AWS_ACCESS_KEY_ID"), "DO")
		if !key.Value.HasKeys() || hasSecondKey {
			key.Value, err = keyInAWSSettings(ctx)
		}
		return key, err
	})
}

func keyInAWSSettings(ctx context.Context) (found sdk.Credentials, err error) {
	settings, err := config.LoadDefaultConfig(ctx,
		config.WithEC2IMDSClientEnableState(imds.ClientDisabled), config.WithLogger(logging.Nop{}))
	if err == nil {
		found, err = settings.Credentials.Retrieve(ctx)
	}
	belongsToAWS := found.SessionToken != "" || strings.HasPrefix(found.AccessKeyID, "AKIA")
	if err != nil || belongsToAWS { // the SDK's error only speaks of AWS
		return sdk.Credentials{}, errors.Join(ctx.Err(), errNoStateKey)
	}
	return found, nil
}

// Environment returns the variables that give the key to Pulumi, which only knows their names for AWS.
func (k StateKey) Environment() []string {
	return []string{
		"AWS_ACCESS_KEY_ID=" + k.Value.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + k.Value.SecretAccessKey, "AWS_SESSION_TOKEN=",
	}
}
