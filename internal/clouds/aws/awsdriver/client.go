package awsdriver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/smithy-go/logging"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
)

const (
	// globalRegion is the region of requests that belong to none.
	globalRegion = "us-east-1"
	// roleDuration is the AWS CLI's default. The SDK's 15 minutes are too short for an update.
	roleDuration = time.Hour
)

// newClient returns a client with the same credentials as the AWS CLI.
func newClient(ctx context.Context, region string) (aws.Client, error) {
	p, err := profileOf(ctx, region)
	if err != nil {
		return aws.Client{}, err
	}
	return aws.Client{Credentials: p, Region: region, Settings: p.settings}, nil
}

// profile is the user's sign-in. All clients of a command share it.
type profile struct {
	settings sdk.Config
	mfa      bool
	// loginVariables calls serveLogin once.
	loginVariables func() ([]string, error)

	asking sync.Mutex // held while the terminal is in use
	mu     sync.Mutex
	failed error // of a sign-in with MFA, which must not ask again for each call
}

// profileOf reads the user's settings once for each session. It sends no request. region is for the sign-in if they name none.
func profileOf(ctx context.Context, region string) (*profile, error) {
	session := driver.SessionOf(ctx)
	return session.Once(func() (*profile, error) {
		p := &profile{}
		p.loginVariables = sync.OnceValues(p.serveLogin)
		role := func(o *stscreds.AssumeRoleOptions) {
			o.Duration = cmp.Or(o.Duration, roleDuration)
			if device := o.SerialNumber; device != nil {
				p.mfa = true
				o.TokenProvider = func() (string, error) { return p.code(session, *device) }
			}
		}
		var err error
		p.settings, err = config.LoadDefaultConfig(ctx, config.WithDefaultRegion(cmp.Or(region, globalRegion)),
			config.WithAssumeRoleCredentialOptions(role), config.WithLogger(logging.Nop{})) // errors contain everything
		if role, failed := errors.AsType[config.SharedConfigAssumeRoleError](err); failed && role.Err == nil {
			return nil, fmt.Errorf("assume the role %s: its source profile %s has no credentials", role.RoleARN, role.Profile)
		}
		if err != nil {
			return nil, fmt.Errorf("find AWS credentials: %w", err)
		}
		return p, nil
	})
}

// usualRegion returns the region of the user's profile, or "".
func usualRegion(ctx context.Context, getenv func(string) string) string {
	folder := filepath.Join(getenv("HOME"), ".aws")
	name := cmp.Or(getenv("AWS_PROFILE"), getenv("AWS_DEFAULT_PROFILE"), config.DefaultSharedConfigProfile)
	shared, _ := config.LoadSharedConfigProfile(ctx, name, func(o *config.LoadSharedConfigOptions) { // there may be none
		o.ConfigFiles = []string{cmp.Or(getenv("AWS_CONFIG_FILE"), filepath.Join(folder, "config"))}
		o.CredentialsFiles = []string{cmp.Or(getenv("AWS_SHARED_CREDENTIALS_FILE"), filepath.Join(folder, "credentials"))}
	})
	return cmp.Or(getenv("AWS_REGION"), getenv("AWS_DEFAULT_REGION"), shared.Region)
}

var errNoTerminal = errors.New("there is no terminal to ask for the code; run devctl in a terminal, or set AWS_ACCESS_KEY_ID, " +
	"AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN instead of AWS_PROFILE: `aws configure export-credentials --format env` prints them")

// code asks for the code of an MFA device.
func (p *profile) code(session *driver.Session, device string) (string, error) {
	if session.Ask == nil {
		return "", errNoTerminal
	}
	p.asking.Lock()
	defer p.asking.Unlock()
	code, err := session.Ask("MFA code for " + device + ": ")
	return strings.TrimSpace(code), err
}

var errMFA = errors.New("sign in to AWS with MFA")

// Retrieve returns the credentials. The SDK keeps them until they expire.
func (p *profile) Retrieve(ctx context.Context) (sdk.Credentials, error) {
	if !p.mfa {
		return p.settings.Credentials.Retrieve(ctx)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failed != nil {
		return sdk.Credentials{}, p.failed
	}
	found, err := p.settings.Credentials.Retrieve(ctx)
	// The SDK returns at once after Ctrl-C, but devctl must not exit before the terminal shows input again.
	p.asking.Lock()
	defer p.asking.Unlock()
	if err == nil || ctx.Err() != nil {
		return found, err
	}
	if errors.Is(err, errNoTerminal) {
		err = errNoTerminal
	}
	p.failed = fmt.Errorf("%w: %w", errMFA, aws.Cause(err))
	return sdk.Credentials{}, p.failed
}
