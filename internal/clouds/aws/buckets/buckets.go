// Package buckets creates the buckets for states and backups, in S3 or in a service with its protocol.
package buckets

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
)

// Bucket is a private bucket.
type Bucket struct {
	Client aws.Client
	Name   string
	// Located is set on AWS, where the request for a new bucket must name its region. Elsewhere, the endpoint decides.
	Located bool
	// Exposed is set if the key of the main nodes can delete backups. Their bucket then keeps old versions.
	Exposed bool
	// Tags are added to a bucket that devctl has set up.
	Tags map[string]string
}

const (
	oldStateDays     = 30
	brokenUploadDays = 7
)

// ForState plans a bucket that keeps the earlier versions of its files. folder may be empty.
func (b Bucket) ForState(ctx context.Context, folder string) (driver.Step, error) {
	details := fmt.Sprintf("for the state; keeps old versions for %d days", oldStateDays)
	step, err := b.plan(ctx, details, func(ctx context.Context) error {
		if err := b.keepVersions(ctx); err != nil {
			return err
		}
		return b.setRules(ctx, stateRule(""))
	})
	if err != nil || step.Action != driver.Keep {
		return step, err
	}

	prefix := path.Join(folder, ".pulumi") + "/"
	if err := b.checkKeeps(ctx, "s3://"+b.Name+"/"+prefix); err != nil {
		return step, err
	}
	switch has, err := b.hasVersions(ctx); {
	case err != nil: // not every service has this call
		step.Warnings = []string{"bucket " + b.Name + " does not report versioning, so a damaged state may be lost"}
	case !has:
		step.Action = driver.Update
		step.Details = details
		step.Warnings = []string{"bucket " + b.Name + " will also keep old versions of other files, until a rule of yours deletes them"}
		step.Run = func(ctx context.Context) error { return b.addStateVersions(ctx, prefix) }
		return step, nil
	}
	return b.planTags(ctx, step)
}

// stateRule deletes the old versions of the files with a prefix.
func stateRule(prefix string) types.LifecycleRule {
	return ownRule(prefix, types.LifecycleRule{
		NoncurrentVersionExpiration: &types.NoncurrentVersionExpiration{NoncurrentDays: new(int32(oldStateDays))},
		Expiration:                  &types.LifecycleExpiration{ExpiredObjectDeleteMarker: new(true)},
	})
}

// addStateVersions turns on versions in a bucket with files or rules. Its new rule only applies to Pulumi's folder.
func (b Bucket) addStateVersions(ctx context.Context, prefix string) error {
	rules, err := b.rules(ctx)
	if err != nil {
		return err
	}
	rules = append(slices.DeleteFunc(rules, ruleFor(prefix)), stateRule(prefix))
	if err := b.setRules(ctx, rules...); err != nil { // first, because versions mark the step as done
		return aws.Cause(err)
	}
	return aws.Cause(b.keepVersions(ctx))
}

// checkKeeps refuses a bucket whose rules remove the states in Pulumi's folder.
func (b Bucket) checkKeeps(ctx context.Context, folder string) error {
	rules, err := b.Client.Expiries(ctx, folder)
	states := folder + "stacks/" // rules for Pulumi's history do no harm
	for _, rule := range rules {
		if strings.HasPrefix(states, rule.Prefix) || strings.HasPrefix(rule.Prefix, states) {
			return fmt.Errorf("a rule of bucket %s would remove the state after %d days: "+
				"choose another bucket in devctl:state.backend", b.Name, rule.Days)
		}
	}
	return err
}

// plan never configures a bucket with files or rules, because a new rule could delete what the user wants to keep.
func (b Bucket) plan(ctx context.Context, details string, configure func(context.Context) error) (driver.Step, error) {
	step := driver.Step{What: "bucket " + b.Name, Details: details}
	exists, content, err := b.inspect(ctx)
	switch {
	case err != nil:
		return step, fmt.Errorf("look at bucket %s: %w", b.Name, explained(err))
	case content != "":
		step.Action, step.Details = driver.Keep, "it has "+content
		return step, nil
	case exists:
		step.Action = driver.Update
	default:
		step.Action = driver.Create
	}
	step.Run = func(ctx context.Context) error {
		if !exists {
			if err := b.create(ctx); err != nil {
				return explained(err)
			}
		}
		if err := b.restrict(ctx); err != nil { // first, because the rules mark the step as done
			return aws.Cause(err)
		}
		if err := configure(ctx); err != nil {
			return aws.Cause(err)
		}
		return b.addTags(ctx)
	}
	return step, nil
}

// inspect describes the content of a bucket. That of a new one is "".
func (b Bucket) inspect(ctx context.Context) (exists bool, content string, err error) {
	files, err := b.Client.S3().ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &b.Name, MaxKeys: new(int32(1))})
	if aws.Code(err) == "NoSuchBucket" {
		return false, "", nil
	}
	if err != nil {
		return false, "", err
	}
	_, err = b.Client.S3().GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: &b.Name})
	switch {
	case aws.Code(err) != "NoSuchLifecycleConfiguration":
		return true, "rules", err
	case len(files.Contents) > 0:
		return true, "files, and no rule that deletes old ones", nil
	}
	return true, "", nil
}

func explained(err error) error {
	if cause := aws.Cause(err); strings.Contains(cause.Error(), aws.PolicyDenial) { // another name would not help
		return cause
	}
	switch aws.Code(err) {
	case "AccessDenied", "BucketAlreadyExists", "PermanentRedirect":
		return fmt.Errorf("%w; if another account or region has this name, choose another one in the spec of a new stack", aws.Cause(err))
	}
	return aws.Cause(err)
}

func (b Bucket) create(ctx context.Context) error {
	input := &s3.CreateBucketInput{Bucket: &b.Name}
	if b.Located && b.Client.Region != "us-east-1" { // S3 refuses the name of its default region
		region := types.BucketLocationConstraint(b.Client.Region)
		input.CreateBucketConfiguration = &types.CreateBucketConfiguration{LocationConstraint: region}
	}
	_, err := b.Client.S3().CreateBucket(ctx, input)
	return err
}

func (b Bucket) hasVersions(ctx context.Context) (bool, error) {
	versions, err := b.Client.S3().GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: &b.Name})
	return err == nil && versions.Status == types.BucketVersioningStatusEnabled, err
}

func (b Bucket) keepVersions(ctx context.Context) error {
	versions := &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}
	input := &s3.PutBucketVersioningInput{Bucket: &b.Name, VersioningConfiguration: versions}
	_, err := b.Client.S3().PutBucketVersioning(ctx, input, withMD5)
	return err
}

// ruleID is the ID of devctl's rule for a whole bucket. That for one folder also has its prefix.
const ruleID = "devctl"

// ownRule completes a rule for the objects with a prefix, which may be empty.
func ownRule(prefix string, rule types.LifecycleRule) types.LifecycleRule {
	rule.ID, rule.Status = new(idFor(prefix)), types.ExpirationStatusEnabled
	rule.Filter = &types.LifecycleRuleFilter{Prefix: &prefix}
	rule.AbortIncompleteMultipartUpload = &types.AbortIncompleteMultipartUpload{DaysAfterInitiation: new(int32(brokenUploadDays))}
	return rule
}

func idFor(prefix string) string { return strings.TrimSpace(ruleID + " " + prefix) }

func (b Bucket) setRules(ctx context.Context, rules ...types.LifecycleRule) error {
	_, err := b.Client.S3().PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{
		Bucket:                 &b.Name,
		LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: rules},
	}, withMD5)
	return err
}

// withMD5 sends Content-MD5 instead of the SDK's CRC32. These calls need a checksum, and all services know the old one.
var withMD5 = s3.WithAPIOptions(smithyhttp.AddContentChecksumMiddleware, func(stack *middleware.Stack) error {
	_, err := stack.Finalize.Remove("AWSChecksum:ComputeInputPayloadChecksum")
	return err
})
