package buckets

import (
	"context"
	"fmt"
	"slices"
	"strings"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
)

// deletedBackupDays is how long an Exposed bucket keeps the old versions of deleted or overwritten backups.
const deletedBackupDays = 7

// ForBackups plans a bucket that deletes its files after some days.
func (b Bucket) ForBackups(ctx context.Context, days int) (driver.Step, error) {
	details := fmt.Sprintf("for backups; deletes them after %d days", days)
	step, err := b.plan(ctx, details, func(ctx context.Context) error {
		if err := b.setRules(ctx, b.backupRule("", days)); err != nil || !b.Exposed {
			return err
		}
		return b.keepVersions(ctx)
	})
	if err != nil || step.Action != driver.Keep {
		return step, err
	}
	if b.Exposed {
		return b.planVersions(ctx, step)
	}
	return b.planTags(ctx, step)
}

func (b Bucket) backupRule(prefix string, days int) types.LifecycleRule {
	rule := types.LifecycleRule{Expiration: &types.LifecycleExpiration{Days: new(int32(days))}}
	if b.Exposed {
		rule.NoncurrentVersionExpiration = &types.NoncurrentVersionExpiration{NoncurrentDays: new(int32(deletedBackupDays))}
	}
	return ownRule(prefix, rule)
}

// planVersions turns on versions in a bucket that only has devctl's rules. With the user's rules, old versions might
// never be deleted.
func (b Bucket) planVersions(ctx context.Context, keep driver.Step) (driver.Step, error) {
	rules, err := b.rules(ctx)
	if err != nil || len(rules) == 0 || slices.ContainsFunc(rules, isForeign) {
		return keep, err
	}
	if has, err := b.hasVersions(ctx); err != nil || has {
		return keep, aws.Cause(err)
	}

	for i := range rules {
		rules[i].NoncurrentVersionExpiration = b.backupRule("", 0).NoncurrentVersionExpiration
	}
	run := func(ctx context.Context) error {
		if err := b.setRules(ctx, rules...); err != nil { // first, because versions mark the step as done
			return aws.Cause(err)
		}
		return aws.Cause(b.keepVersions(ctx))
	}
	details := fmt.Sprintf("for backups; keeps deleted files for %d days", deletedBackupDays)
	return driver.Step{Action: driver.Update, What: keep.What, Details: details, Run: run}, nil
}

// rules returns none if the bucket does not exist.
func (b Bucket) rules(ctx context.Context) ([]types.LifecycleRule, error) {
	found, err := b.Client.S3().GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: &b.Name})
	if code := aws.Code(err); code == "NoSuchLifecycleConfiguration" || code == "NoSuchBucket" {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the rules of bucket %s: %w", b.Name, aws.Cause(err))
	}
	return found.Rules, nil
}

func isForeign(rule types.LifecycleRule) bool {
	owner, _, _ := strings.Cut(sdk.ToString(rule.ID), " ")
	return owner != ruleID
}

func ruleFor(prefix string) func(types.LifecycleRule) bool {
	return func(rule types.LifecycleRule) bool { return sdk.ToString(rule.ID) == idFor(prefix) }
}

// Expiry returns devctl's rule for the backups of one stack.
func (b Bucket) Expiry(stack string) driver.Expiry { return expiry{bucket: b, prefix: stack + "/"} }

type expiry struct {
	bucket Bucket
	prefix string
}

// Suspend implements driver.Expiry.
func (e expiry) Suspend(ctx context.Context) error {
	rules, err := e.bucket.rules(ctx)
	if err != nil {
		return err
	}
	if rules, err = e.split(ctx, rules); err != nil {
		return err
	}

	own := slices.IndexFunc(rules, ruleFor(e.prefix))
	if own < 0 || rules[own].Status == types.ExpirationStatusDisabled {
		return nil
	}
	rules[own].Status = types.ExpirationStatusDisabled
	return e.write(ctx, rules)
}

// split replaces the rule for the whole bucket with one for each folder, because a rule cannot have exceptions.
func (e expiry) split(ctx context.Context, rules []types.LifecycleRule) ([]types.LifecycleRule, error) {
	i := slices.IndexFunc(rules, ruleFor(""))
	if i < 0 {
		return rules, nil
	}
	whole := rules[i]
	rules = slices.Delete(rules, i, i+1)

	input := &s3.ListObjectsV2Input{Bucket: &e.bucket.Name, Delimiter: new("/")}
	for pages := s3.NewListObjectsV2Paginator(e.bucket.Client.S3(), input); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, fmt.Errorf("list bucket %s: %w", e.bucket.Name, aws.Cause(err))
		}
		for _, folder := range page.CommonPrefixes {
			rule := types.LifecycleRule{Expiration: whole.Expiration, NoncurrentVersionExpiration: whole.NoncurrentVersionExpiration}
			rules = append(rules, ownRule(sdk.ToString(folder.Prefix), rule))
		}
	}
	return rules, nil
}

// Suspended implements driver.Expiry. A stack that joins a bucket with rules for single folders has none yet.
func (e expiry) Suspended(ctx context.Context) (bool, error) {
	rules, err := e.bucket.rules(ctx)
	rules = slices.DeleteFunc(rules, isForeign)
	if err != nil || len(rules) == 0 || slices.ContainsFunc(rules, ruleFor("")) {
		return false, err
	}
	own := slices.IndexFunc(rules, ruleFor(e.prefix))
	return own < 0 || rules[own].Status == types.ExpirationStatusDisabled, nil
}

// Resume implements driver.Expiry.
func (e expiry) Resume(ctx context.Context, days int) error {
	rules, err := e.bucket.rules(ctx)
	if err != nil {
		return err
	}
	rules = slices.DeleteFunc(rules, ruleFor(e.prefix))
	return e.write(ctx, append(rules, e.bucket.backupRule(e.prefix, days)))
}

func (e expiry) write(ctx context.Context, rules []types.LifecycleRule) error {
	if err := e.bucket.setRules(ctx, rules...); err != nil {
		return fmt.Errorf("change the rules of bucket %s: %w", e.bucket.Name, aws.Cause(err))
	}
	return nil
}
