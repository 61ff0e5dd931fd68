package buckets

import (
	"context"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"devctl/internal/clouds/aws"
)

// tlsOnly is the policy that denies access to a bucket without TLS 1.2. It allows nothing.
const tlsOnly = `{"Version": "2012-10-17", "Statement": [
{"Sid": "TLSOnly", "Effect": "Deny", "Principal": "*", "Action": "s3:*",
 "Resource": ["arn:aws:s3:::%[1]s", "arn:aws:s3:::%[1]s/*"], "Condition": {"Bool": {"aws:SecureTransport": "false"}}},
{"Sid": "NoOldTLS", "Effect": "Deny", "Principal": "*", "Action": "s3:*",
 "Resource": ["arn:aws:s3:::%[1]s", "arn:aws:s3:::%[1]s/*"], "Condition": {"NumericLessThan": {"s3:TlsVersion": "1.2"}}}]}`

// restrict blocks public access to a bucket on AWS, and access without TLS. It leaves a bucket that has a policy.
func (b Bucket) restrict(ctx context.Context) error {
	if !b.Located { // other services lack these settings
		return nil
	}
	client := b.Client.S3()
	if _, err := client.GetBucketPolicy(ctx, &s3.GetBucketPolicyInput{Bucket: &b.Name}); aws.Code(err) != "NoSuchBucketPolicy" {
		return err
	}

	block := &types.PublicAccessBlockConfiguration{
		BlockPublicAcls:       new(true),
		BlockPublicPolicy:     new(true),
		IgnorePublicAcls:      new(true),
		RestrictPublicBuckets: new(true),
	}
	input := &s3.PutPublicAccessBlockInput{Bucket: &b.Name, PublicAccessBlockConfiguration: block}
	if _, err := client.PutPublicAccessBlock(ctx, input, withMD5); err != nil {
		return err
	}

	policy := fmt.Sprintf(tlsOnly, b.Name)
	_, err := client.PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{Bucket: &b.Name, Policy: &policy}, withMD5)
	return err
}
