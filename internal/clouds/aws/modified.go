package aws

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// ModTimes returns when each object in a folder (s3://bucket/folder/) was written, by its name in the folder.
func (c Client) ModTimes(ctx context.Context, folder string) (map[string]time.Time, error) {
	bucket, prefix, _ := strings.Cut(strings.TrimPrefix(folder, "s3://"), "/")
	times := map[string]time.Time{}
	pages := s3.NewListObjectsV2Paginator(c.S3(), &s3.ListObjectsV2Input{Bucket: &bucket, Prefix: &prefix})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", folder, Cause(err))
		}
		for _, o := range page.Contents {
			if o.LastModified == nil {
				return nil, fmt.Errorf("list %s: %s has no time", folder, aws.ToString(o.Key))
			}
			times[strings.TrimPrefix(aws.ToString(o.Key), prefix)] = *o.LastModified
		}
	}
	return times, nil
}
